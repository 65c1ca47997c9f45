package io.quorate.replication;

import java.time.Duration;
import java.util.Optional;

/**
 * A value of a store and its version.
 *
 * @param value empty if the key is absent: never written, deleted or expired
 * @param tag the version; {@link Tag#NONE} if nothing is known of the key, the deletion's if the key
 *     was deleted
 * @param timeToLive what was left of it when the value was read; empty if it does not expire
 */
public record Versioned<V>(Optional<V> value, Tag tag, Optional<Duration> timeToLive) {
  /** One that does not expire. */
  public Versioned(Optional<V> value, Tag tag) {
    this(value, tag, Optional.empty());
  }

  /**
   * Returns the value, or {@code other} if the key is absent.
   *
   * @since 0.5.0
   */
  public V orElse(V other) {
    return value.orElse(other);
  }

  /**
   * Returns the value.
   *
   * @throws java.util.NoSuchElementException if the key is absent
   * @since 0.5.0
   */
  public V orElseThrow() {
    return value.orElseThrow();
  }

  /** The result of reading a key that was never written. */
  public static <V> Versioned<V> absent() {
    return new Versioned<>(Optional.empty(), Tag.NONE);
  }
}
