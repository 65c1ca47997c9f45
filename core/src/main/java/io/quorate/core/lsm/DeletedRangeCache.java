package io.quorate.core.lsm;

import java.util.Arrays;
import java.util.Map;
import java.util.TreeMap;

/**
 * Remembers ranges in which all keys have been deleted, as at the beginning of a queue. A scan that
 * begins there need not read the same deletions every time. Belongs to one thread at a time.
 */
final class DeletedRangeCache {
  static final int MIN_DELETIONS = 64;
  private static final int MAX_RANGES = 64;

  /** The first key of each range, and the first key after it or null. Ranges do not overlap. */
  private final TreeMap<byte[], byte[]> ranges = new TreeMap<>(Arrays::compareUnsigned);

  private Map.Entry<byte[], byte[]> containing(byte[] key) {
    Map.Entry<byte[], byte[]> range = ranges.floorEntry(key);
    return range == null || !isAfter(range.getValue(), key) ? null : range;
  }

  /** Returns the first key from {@code key} on that may have a value; null if there is none. */
  byte[] skip(byte[] key) {
    Map.Entry<byte[], byte[]> range = containing(key);
    return range == null ? key : range.getValue();
  }

  /**
   * Notes that a scan has found no value but {@code deletions} in {@code [from, to)}; a null {@code
   * to} is no end.
   */
  void add(byte[] from, byte[] to, int deletions) {
    Map.Entry<byte[], byte[]> former = containing(from);
    if (former == null ? deletions >= MIN_DELETIONS : isAfter(to, former.getValue())) {
      byte[] first = former == null ? from : former.getKey();
      (to == null ? ranges.tailMap(first) : ranges.subMap(first, to)).clear();
      ranges.put(first, to);
      if (ranges.size() > MAX_RANGES) {
        ranges.pollFirstEntry();
      }
    }
  }

  /** Compares two bounds; null follows all keys. */
  private static boolean isAfter(byte[] key, byte[] other) {
    return other != null && (key == null || Arrays.compareUnsigned(key, other) > 0);
  }

  /** Notes that {@code key} gets a value. */
  void put(byte[] key) {
    Map.Entry<byte[], byte[]> range = containing(key);
    if (range != null) {
      ranges.remove(range.getKey());
      if (isAfter(key, range.getKey())) {
        ranges.put(range.getKey(), key);
      }
    }
  }
}
