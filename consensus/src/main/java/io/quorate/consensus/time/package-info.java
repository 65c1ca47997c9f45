/** Converts durations for use as deadlines. Not exported. */
package io.quorate.consensus.time;
