package io.quorate.consensus.store;

import java.util.Map;

/** An event that a watcher receives. */
public sealed interface StoreEvent<K, V> {
  /**
   * Puts the new value into {@code copy}, or removes the deleted key. A gap changes nothing, so a
   * complete copy needs {@link WatchOptions#withPresentValues}.
   *
   * @since 0.4.0
   */
  default void applyTo(Map<? super K, ? super V> copy) {
    if (this instanceof Put<K, V> put) {
      copy.put(put.key(), put.value());
    } else if (this instanceof Deleted<K, V> deleted) {
      copy.remove(deleted.key());
    }
  }

  /** The key has a new value. */
  record Put<K, V>(K key, V value, long version) implements StoreEvent<K, V> {}

  /** The key was deleted, or its time was up. */
  record Deleted<K, V>(K key, long version, boolean expired) implements StoreEvent<K, V> {}

  /**
   * Changes before {@code resumeIndex} that the watcher has not seen are not known here any more:
   * scan, then go on with what follows.
   */
  record Gap<K, V>(long resumeIndex) implements StoreEvent<K, V> {}
}
