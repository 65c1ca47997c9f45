package io.quorate.replication.calls;

import io.quorate.core.RefusedException;
import io.quorate.core.callback.QuickCodecs;
import io.quorate.core.codec.Codec;
import io.quorate.core.codec.evolution.EvolvingCodec;
import io.quorate.replication.Versioned;
import io.quorate.replication.local.store.Cell;
import io.quorate.replication.local.store.Key;
import java.time.Duration;
import java.util.Optional;

/**
 * Encodes and decodes users' keys and values. If a codec throws, even an error, or returns null,
 * only that operation fails, with a message that names the key. Immutable.
 *
 * @param <K> the type of keys
 * @param <V> the type of values
 */
public final class KeyValueConverter<K, V> {
  /** The most that a frame, a record and a message add to a key and its value. */
  public static final int OVERHEAD_BYTES = 256;

  private final Codec<K> keys;
  private final Codec<V> values;
  private final int maxValueBytes;
  private final int maxFrameBytes;

  /**
   * Creates a converter with these codecs.
   *
   * @param maxValueBytes limit for a value, from the options
   * @param maxFrameBytes limit for a message to another node
   */
  public KeyValueConverter(Codec<K> keys, Codec<V> values, int maxValueBytes, int maxFrameBytes) {
    this.keys = required("keys", keys);
    this.values = EvolvingCodec.forValues(required("values", values));
    this.maxValueBytes = maxValueBytes;
    this.maxFrameBytes = maxFrameBytes;
  }

  /** The same converter with another limit for a message. */
  public KeyValueConverter<K, V> within(int maxFrameBytes) {
    return new KeyValueConverter<>(keys, values, maxValueBytes, maxFrameBytes);
  }

  /**
   * Returns {@code value}, unless it is null.
   *
   * @throws NullPointerException if {@code value} is null; names the argument
   */
  public static <T> T required(String argument, T value) {
    if (value == null) {
      throw new NullPointerException(argument + " must not be null");
    }
    return value;
  }

  /**
   * Encodes a key.
   *
   * @throws IllegalArgumentException if the encoded key is empty, or too long for a message
   */
  public Key keyOf(K key) {
    byte[] bytes = keys.encode(required("key", key));
    if (bytes == null || bytes.length == 0) {
      throw new IllegalArgumentException("key must have at least one byte, was " + key);
    }
    int most = maxFrameBytes - OVERHEAD_BYTES;
    if (bytes.length > most) {
      throw new IllegalArgumentException(
          "key must be at most " + most + " bytes, was " + bytes.length);
    }
    return new Key(bytes);
  }

  /**
   * Encodes a value.
   *
   * @throws IllegalArgumentException if the encoded value is longer than the options allow
   */
  public byte[] bytesOf(V value) {
    byte[] bytes = anyBytesOf(value);
    if (bytes.length > maxValueBytes) {
      throw new IllegalArgumentException(
          "value must be at most " + maxValueBytes + " bytes, was " + bytes.length);
    }
    return bytes;
  }

  /** Encodes a value of any length. */
  public byte[] anyBytesOf(V value) {
    byte[] bytes = values.encode(required("value", value));
    if (bytes == null) {
      throw new IllegalArgumentException("codec returned null for value " + value);
    }
    return bytes;
  }

  /**
   * Rejects a value that is too large for a message to another node.
   *
   * @throws RefusedException if the value is too large; the message says what to do
   */
  public void requireCarried(Key key, byte[] value) {
    int most = maxFrameBytes - OVERHEAD_BYTES - key.bytes().length;
    if (value.length > most) {
      throw new RefusedException(
          "the value of key "
              + key
              + " has "
              + value.length
              + " bytes, and messages to other nodes"
              + " carry "
              + most
              + ": see TransportLimits.withMaxPayloadBytes");
    }
  }

  /**
   * Decodes a key.
   *
   * @throws RefusedException if the key cannot be decoded
   */
  public K read(Key key) {
    return read(keys, key.bytes(), "key ", key);
  }

  /**
   * Decodes a value. Runs the user's code: on an event loop only if {@link #isReadAtOnce}.
   *
   * @throws RefusedException if the value cannot be decoded
   */
  public V read(Key key, byte[] bytes) {
    return read(values, bytes, "value of key ", key);
  }

  /**
   * Decodes the value of {@code cell} as it is visible at wall time {@code nowMillis}.
   *
   * @throws RefusedException if the value cannot be decoded
   */
  public Versioned<V> versioned(Key key, Cell cell, long nowMillis) {
    if (cell.isAbsentAt(nowMillis)) {
      return new Versioned<>(Optional.empty(), cell.tag());
    }
    Optional<Duration> left =
        cell.expiryMillis() == 0
            ? Optional.empty()
            : Optional.of(Duration.ofMillis(cell.expiryMillis() - nowMillis));
    return new Versioned<>(Optional.of(read(key, cell.value())), cell.tag(), left);
  }

  private static <T> T read(Codec<T> codec, byte[] bytes, String what, Key key) {
    T value;
    try {
      value = codec.decode(bytes);
    } catch (Throwable e) {
      // Catches errors of users' code too: only this value is affected.
      throw new RefusedException("the " + what + key + " cannot be read: " + e, e);
    }
    if (value == null) {
      throw new RefusedException("the " + what + key + " cannot be read: its codec returned null");
    }
    return value;
  }

  /**
   * Returns whether the library's own codec decodes the values, which neither blocks nor takes
   * long.
   */
  public boolean isReadAtOnce() {
    return QuickCodecs.contains(values);
  }
}
