package io.quorate.consensus.store;

import java.util.Objects;
import java.util.Optional;
import java.util.OptionalLong;

/**
 * Selects the changes for a watcher; by default those from now on.
 *
 * <pre>{@code
 * store.watch(WatchOptions.prefix("models/"), event -> reload(event));
 * }</pre>
 *
 * @param key the key, or a prefix of keys; empty for all keys
 * @param prefix whether {@code key} is a prefix of keys, compared by bytes
 * @param fromIndex the first change wanted; empty to start with the present
 * @param logId the identity of the log to which {@code fromIndex} belongs, if known
 */
public record WatchOptions<K>(
    Optional<K> key, boolean prefix, OptionalLong fromIndex, OptionalLong logId) {
  public WatchOptions {
    Objects.requireNonNull(key, "key");
    if (fromIndex.isPresent() && fromIndex.getAsLong() < 0) {
      throw new IllegalArgumentException(
          "fromIndex must not be negative, was " + fromIndex.getAsLong());
    }
  }

  /** Selects changes of every key. */
  public static <K> WatchOptions<K> all() {
    return new WatchOptions<>(Optional.empty(), true, OptionalLong.empty(), OptionalLong.empty());
  }

  /** Selects changes of one key. */
  public static <K> WatchOptions<K> key(K key) {
    return new WatchOptions<>(Optional.of(key), false, OptionalLong.empty(), OptionalLong.empty());
  }

  /** Selects changes of the keys whose bytes begin with those of {@code prefix}. */
  public static <K> WatchOptions<K> prefix(K prefix) {
    return new WatchOptions<>(
        Optional.of(prefix), true, OptionalLong.empty(), OptionalLong.empty());
  }

  /**
   * Starts with the change at {@code index}. To continue after a {@link Scan}, use its index plus
   * 1.
   */
  public WatchOptions<K> from(long index) {
    return new WatchOptions<>(key, prefix, OptionalLong.of(index), logId);
  }

  /**
   * Specifies the log of an index that was stored with the log's identity: if the store has been
   * restored into another log since, the watcher first receives a {@link StoreEvent.Gap}.
   *
   * @param id the result of {@link ConsistentStore#logId}
   */
  public WatchOptions<K> inLog(long id) {
    return new WatchOptions<>(key, prefix, fromIndex, OptionalLong.of(id));
  }
}
