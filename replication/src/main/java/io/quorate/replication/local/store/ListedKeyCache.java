package io.quorate.replication.local.store;

import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;

/**
 * The locations from the last listings of a {@link DiskIndex}. A scan or a move reads the listed
 * keys next, and would otherwise read the index again for each key. Filled by one thread, then
 * owned by the loop.
 */
final class ListedKeyCache {
  private static final int MAX_BYTES = 2 << 20;

  /** An estimate of the heap for an entry, without its key. */
  private static final int ENTRY_BYTES = 200;

  /** The number of flushes of the index when the listings began. */
  private final long flushes;

  /** In the order of the listings. */
  private Map<Key, LogRecordLocation> locations = new LinkedHashMap<>();

  private long bytes;
  private boolean wasUsed = true;

  ListedKeyCache(long flushes) {
    this.flushes = flushes;
  }

  private static int bytesOf(Key key) {
    return ENTRY_BYTES + key.bytes().length;
  }

  /** Adds a key, unless the cache is full. */
  void add(Key key, LogRecordLocation location) {
    if (bytes + bytesOf(key) <= MAX_BYTES) {
      putLast(key, location);
    }
  }

  private void putLast(Key key, LogRecordLocation location) {
    if (locations.remove(key) == null) {
      bytes += bytesOf(key);
    }
    locations.put(key, location);
  }

  /**
   * Returns a cache with the keys of {@code later}, and the newest of these keys that still fit.
   */
  ListedKeyCache merge(ListedKeyCache later) {
    if (later.flushes != flushes) {
      return later;
    }
    later.locations.forEach(this::putLast);
    Iterator<Key> oldest = locations.keySet().iterator();
    while (bytes > MAX_BYTES) {
      bytes -= bytesOf(oldest.next());
      oldest.remove();
    }
    wasUsed = true;
    return this;
  }

  /**
   * Finds a key that has no recent change in the index. Finds nothing after a flush, which may have
   * moved such a change to a file.
   */
  Optional<LogRecordLocation> find(Key key, long flushesNow) {
    LogRecordLocation location = locations.get(key);
    if (location == null || flushesNow != flushes) {
      return Optional.empty();
    }
    wasUsed = true;
    return Optional.of(location);
  }

  /** Removes all keys, unless a key was listed or found since the previous call. */
  void clearIfIdle() {
    if (!wasUsed) {
      locations = new LinkedHashMap<>();
      bytes = 0;
    }
    wasUsed = false;
  }
}
