/**
 * Flow control for the library's own requests: time-outs that follow the measured round trip, and
 * windows that follow the measured throughput.
 */
package io.quorate.core.flow;
