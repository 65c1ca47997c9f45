package io.quorate.replication.local;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Optional;

/**
 * The locations from one listing of a {@link DiskIndex}. A scan reads the listed keys next, and
 * would otherwise read the index again for each key. Filled by one thread, then owned by the loop.
 */
final class ListedKeyCache {
  private static final int MAX_BYTES = 2 << 20;

  /** An estimate of the heap for an entry, without its key. */
  private static final int ENTRY_BYTES = 200;

  /** The number of flushes of the index when the listing began. */
  private final long flushes;

  private final List<byte[]> treeKeys = new ArrayList<>();
  private final List<LogRecordLocation> locations = new ArrayList<>();
  private long offeredBytes;
  private boolean wasUsed = true;

  ListedKeyCache(long flushes) {
    this.flushes = flushes;
  }

  /** Adds the next key in ascending order, unless the cache is full. */
  void add(byte[] treeKey, LogRecordLocation location) {
    offeredBytes += ENTRY_BYTES + treeKey.length;
    if (offeredBytes <= MAX_BYTES) {
      treeKeys.add(treeKey);
      locations.add(location);
    }
  }

  /**
   * Finds a key that has no recent change in the index. Finds nothing after a flush, which may have
   * moved such a change to a file.
   */
  Optional<LogRecordLocation> find(byte[] treeKey, long flushesNow) {
    int at = Collections.binarySearch(treeKeys, treeKey, Arrays::compareUnsigned);
    if (at < 0 || flushesNow != flushes) {
      return Optional.empty();
    }
    wasUsed = true;
    return Optional.of(locations.get(at));
  }

  /** Removes all keys, unless a key was found since the previous call. */
  void clearIfIdle() {
    if (!wasUsed) {
      treeKeys.clear();
      locations.clear();
    }
    wasUsed = false;
  }
}
