package io.quorate.core.codec.evolution;

import io.quorate.core.codec.Codec;

/**
 * A codec that can read values with fields that its type does not have.
 *
 * <p>To detect a changed key type, a store examines a sample of its keys, and follows the majority.
 * The check can miss a change on a new disk, in a nearly empty store, or while shards are down, so
 * never change a key type.
 */
public interface EvolvingCodec<T> extends Codec<T> {
  /** The codec with which a component stores values of {@code codec}'s type; never keys. */
  static <T> Codec<T> forValues(Codec<T> codec) {
    return codec instanceof EvolvingCodec<T> evolving ? evolving.withAllFields() : codec;
  }

  /**
   * Returns a codec that also writes absent fields, and can therefore tell a renamed field from a
   * new one. Its bytes change with each new field, so it does not suit keys.
   */
  EvolvingCodec<T> withAllFields();

  /**
   * Returns {@code next} with the unknown fields of {@code former}, which it replaces.
   *
   * @throws IllegalArgumentException if such a field has no certain place in {@code next}
   */
  byte[] keepUnknownFields(byte[] former, byte[] next);

  /** Returns whether this type writes other bytes for the key {@code stored}. */
  boolean hidesKey(byte[] stored);
}
