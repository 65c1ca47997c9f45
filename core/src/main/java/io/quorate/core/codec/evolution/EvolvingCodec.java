package io.quorate.core.codec.evolution;

import io.quorate.core.codec.Codec;

/**
 * A codec that can read values with fields that its type does not have.
 *
 * <p>To detect a changed key type, a store examines a sample of its keys, and follows the majority.
 */
public interface EvolvingCodec<T> extends Codec<T> {
  /**
   * Returns {@code next} with the unknown fields of {@code former}, which it replaces.
   *
   * @throws IllegalArgumentException if such a field has no certain place in {@code next}
   */
  byte[] keepUnknownFields(byte[] former, byte[] next);

  /**
   * Returns whether {@code stored} is a key of an earlier form of this type, which now gives that
   * key other bytes. The keys of a later form with further optional fields do not count.
   */
  boolean hidesKey(byte[] stored);
}
