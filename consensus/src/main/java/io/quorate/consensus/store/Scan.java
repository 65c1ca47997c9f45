package io.quorate.consensus.store;

import java.util.List;

/**
 * Part of a store at one moment.
 *
 * <p>A scan whose result would take more than a quarter of the {@code MemoryBudget}, and more than
 * 12 MiB, is refused. {@code ConsistentStore.scanAfter} reads such data in pages.
 *
 * @param index the last change it holds: {@link ConsistentStore#watch} from {@code index + 1}
 *     misses nothing
 * @param items in the order of their keys' bytes
 */
public record Scan<K, V>(long index, List<Item<K, V>> items) {
  public Scan {
    items = List.copyOf(items);
  }

  /** A key, its value and its version. */
  public record Item<K, V>(K key, V value, long version) {}
}
