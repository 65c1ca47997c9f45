package io.quorate.replication.data;

import java.util.LinkedHashMap;
import java.util.Map;
import java.util.function.Consumer;

/** A map that evicts the least recently used entry. Not thread-safe. */
final class RecentEntryCache<K, V> extends LinkedHashMap<K, V> {
  private final int capacity;
  private final Consumer<V> onEviction;

  RecentEntryCache(int capacity, Consumer<V> onEviction) {
    super(16, 0.75f, true);
    this.capacity = capacity;
    this.onEviction = onEviction;
  }

  @Override
  protected boolean removeEldestEntry(Map.Entry<K, V> eldest) {
    if (size() <= capacity) {
      return false;
    }
    onEviction.accept(eldest.getValue());
    return true;
  }
}
