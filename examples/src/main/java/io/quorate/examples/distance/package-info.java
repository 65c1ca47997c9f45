/** Long and narrow links between real sockets on the loopback address. */
package io.quorate.examples.distance;
