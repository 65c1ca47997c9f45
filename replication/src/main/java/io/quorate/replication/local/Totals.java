package io.quorate.replication.local;

/**
 * Statistics over all entries of an index. Immutable.
 *
 * @param keys their number, tombstones included
 * @param liveBytes the length of their records in the log
 * @param newestTime the time of the newest version that has ever been in the index, see {@link
 *     io.quorate.replication.Tag}
 */
record Totals(long keys, long liveBytes, long newestTime) {
  static final Totals NONE = new Totals(0, 0, 0);

  Totals with(Entry entry) {
    return new Totals(keys + 1, liveBytes + entry.length, Math.max(newestTime, entry.tag().time()));
  }

  Totals without(Entry entry) {
    return new Totals(keys - 1, liveBytes - entry.length, newestTime);
  }
}
