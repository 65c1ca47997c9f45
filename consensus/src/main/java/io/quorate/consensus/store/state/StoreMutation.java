package io.quorate.consensus.store.state;

/**
 * A change of one key in a transaction.
 *
 * @param value the new value, or null to delete
 * @param ttlMillis log time after which the value expires; 0 for never
 * @param adds whether {@code value} is a {@link CounterAddition} instead of the new value
 */
public record StoreMutation(byte[] key, byte[] value, long ttlMillis, boolean adds) {
  public StoreMutation(byte[] key, byte[] value, long ttlMillis) {
    this(key, value, ttlMillis, false);
  }
}
