package io.quorate.core.codec.evolution;

import io.quorate.core.codec.Codec;

/** A codec that can read values with fields that its type does not have. */
public interface EvolvingCodec<T> extends Codec<T> {
  /**
   * Returns {@code next} with the unknown fields of {@code former}, which it replaces.
   *
   * @throws IllegalArgumentException if such a field has no certain place in {@code next}
   */
  byte[] keepUnknownFields(byte[] former, byte[] next);
}
