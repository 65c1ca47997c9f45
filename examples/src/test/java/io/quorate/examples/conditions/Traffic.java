package io.quorate.examples.conditions;

/**
 * An amount of work, and the bytes that all nodes sent for it.
 *
 * @param operations the number of ordinary operations
 * @param transfer whether the work included the bulk transfer
 * @param nanos the duration, which determines the number of heartbeats
 */
record Traffic(int operations, boolean transfer, long nanos, long bytes) {}
