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
 * @param presentValues see {@link #withPresentValues}
 */
public record WatchOptions<K>(
    Optional<K> key,
    boolean prefix,
    OptionalLong fromIndex,
    OptionalLong logId,
    boolean presentValues) {
  public WatchOptions {
    Objects.requireNonNull(key, "key");
    if (fromIndex.isPresent() && fromIndex.getAsLong() < 0) {
      throw new IllegalArgumentException(
          "fromIndex must not be negative, was " + fromIndex.getAsLong());
    }
    if (presentValues && fromIndex.isPresent()) {
      throw new IllegalArgumentException(
          "a watch with the present values takes no fromIndex, was " + fromIndex.getAsLong());
    }
  }

  /** Selects changes of every key. */
  public static <K> WatchOptions<K> all() {
    return new WatchOptions<>(
        Optional.empty(), true, OptionalLong.empty(), OptionalLong.empty(), false);
  }

  /** Selects changes of one key. */
  public static <K> WatchOptions<K> key(K key) {
    return new WatchOptions<>(
        Optional.of(key), false, OptionalLong.empty(), OptionalLong.empty(), false);
  }

  /** Selects changes of the keys whose bytes begin with those of {@code prefix}. */
  public static <K> WatchOptions<K> prefix(K prefix) {
    return new WatchOptions<>(
        Optional.of(prefix), true, OptionalLong.empty(), OptionalLong.empty(), false);
  }

  /**
   * Starts with the change at {@code index}. To continue after a {@link Scan}, use its index plus
   * 1.
   */
  public WatchOptions<K> from(long index) {
    return new WatchOptions<>(key, prefix, OptionalLong.of(index), logId, presentValues);
  }

  /**
   * Specifies the log of an index that was stored with the log's identity: if the store has been
   * restored into another log since, the watcher first receives a {@link StoreEvent.Gap}.
   *
   * @param id the result of {@link ConsistentStore#logId}
   */
  public WatchOptions<K> inLog(long id) {
    return new WatchOptions<>(key, prefix, fromIndex, OptionalLong.of(id), presentValues);
  }

  /**
   * Starts with a {@link StoreEvent.Put} for each present value; {@link StoreWatch#ready} completes
   * after these events. Each {@link StoreEvent.Gap} is followed by a {@link StoreEvent.Deleted} for
   * each key that has vanished, and by the present values again. The values must fit into the
   * result of one scan, or the watch fails.
   *
   * <p>The watch keeps the keys in memory.
   *
   * @since 0.4.0
   */
  public WatchOptions<K> withPresentValues() {
    return new WatchOptions<>(key, prefix, fromIndex, logId, true);
  }
}
