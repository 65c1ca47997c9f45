package io.quorate.consensus.store.state;

/**
 * A change of one key in a transaction.
 *
 * @param value the new value, or null to delete
 * @param ttlMillis log time after which the value expires; 0 for never
 */
public record StoreMutation(byte[] key, byte[] value, long ttlMillis) {}
