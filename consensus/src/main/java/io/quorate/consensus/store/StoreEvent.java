package io.quorate.consensus.store;

import java.util.Map;

/**
 * An event that a watcher receives.
 *
 * <p>All events of one transaction have the same version.
 */
public sealed interface StoreEvent<K, V> {
  /**
   * Puts the new value into {@code copy}, or removes a deleted or unreadable one. A gap changes
   * nothing, so a complete copy needs {@link WatchOptions#withPresentValues}.
   *
   * @since 0.4.0
   */
  default void applyTo(Map<? super K, ? super V> copy) {
    switch (this) {
      case Put<K, V> put -> copy.put(put.key(), put.value());
      case Deleted<K, V> deleted -> copy.remove(deleted.key());
      case Unreadable<K, V> unreadable -> copy.remove(unreadable.key());
      case Gap<K, V> _ -> {}
    }
  }

  /** The key has a new value. */
  record Put<K, V>(K key, V value, long version) implements StoreEvent<K, V> {}

  /**
   * The key has a new value that this process cannot decode, such as one that a newer program has
   * written. The former value no longer holds.
   *
   * @param failure the exception of the codec
   * @since 0.5.0
   */
  record Unreadable<K, V>(K key, long version, Throwable failure) implements StoreEvent<K, V> {}

  /** The key was deleted, or its time was up. */
  record Deleted<K, V>(K key, long version, boolean expired) implements StoreEvent<K, V> {}

  /**
   * Changes before {@code resumeIndex} that the watcher has not seen are not known here any more:
   * scan, then go on with what follows.
   */
  record Gap<K, V>(long resumeIndex) implements StoreEvent<K, V> {}
}
