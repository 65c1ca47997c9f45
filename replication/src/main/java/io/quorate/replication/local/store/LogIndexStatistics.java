package io.quorate.replication.local.store;

/**
 * Statistics over all entries of an index. Immutable.
 *
 * @param keys their number, tombstones included
 * @param liveBytes the length of their records in the log
 * @param newestTime the time of the newest version that has ever been in the index, see {@link
 *     io.quorate.replication.Tag}
 */
record LogIndexStatistics(long keys, long liveBytes, long newestTime) {
  static final LogIndexStatistics NONE = new LogIndexStatistics(0, 0, 0);

  LogIndexStatistics with(Entry entry) {
    return new LogIndexStatistics(
        keys + 1, liveBytes + entry.length, Math.max(newestTime, entry.tag().time()));
  }

  LogIndexStatistics without(Entry entry) {
    return new LogIndexStatistics(keys - 1, liveBytes - entry.length, newestTime);
  }
}
