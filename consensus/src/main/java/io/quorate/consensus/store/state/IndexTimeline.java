package io.quorate.consensus.store.state;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;

/**
 * The log times of some indexes of a replica, densest for the newest ones. A watch uses their ages
 * to begin at the moment of its call. Not part of the replicated state, but guarded as that is.
 *
 * <p>Log time never advances faster than a leader's clock. A write is therefore at least as old as
 * the log time from its entry to the newest entry, plus the time since that entry was applied. This
 * holds even while a replica replays its log. Log time stands still without a leader, so the
 * entries of an earlier process may be far older.
 */
final class IndexTimeline {
  private static final int MAX_MARKS = 48;

  /** The part of an age that is deducted for clocks that run at different speeds. */
  private static final int SPARE_PART = 10;

  /** No change up to {@code indexes[i]} has a log time after {@code millis[i]}. Both ascend. */
  private final long[] indexes = new long[MAX_MARKS];

  private final long[] millis = new long[MAX_MARKS];
  private int count;

  /** The log time of the newest entry. */
  private long latestMillis;

  /** The time at which the newest entry was applied. */
  private long latestNanos;

  /** The newest change that an earlier process has stored; 0 if there is none. */
  private long inheritedIndex;

  /** Records that an earlier process has stored all changes up to {@code index}. */
  void inherited(long index) {
    inheritedIndex = index;
  }

  /** Records an entry, after which {@code index} is the index of the newest change. */
  void applied(long index, long timeMillis, long nowNanos) {
    latestMillis = timeMillis;
    latestNanos = nowNanos;
    if (count > 0 && indexes[count - 1] == index) {
      return;
    }
    if (count == 0 || millis[count - 1] != timeMillis) {
      if (count == MAX_MARKS) {
        thin();
      }
      millis[count++] = timeMillis;
    }
    indexes[count - 1] = index;
  }

  /** Removes the mark that leaves the smallest interval, relative to the age of that interval. */
  private void thin() {
    int best = 1;
    double leastLoss = lossOf(best);
    for (int i = 2; i < count - 1; i++) {
      double loss = lossOf(i);
      if (loss < leastLoss) {
        best = i;
        leastLoss = loss;
      }
    }
    count--;
    System.arraycopy(indexes, best + 1, indexes, best, count - best);
    System.arraycopy(millis, best + 1, millis, best, count - best);
  }

  private double lossOf(int mark) {
    return (millis[mark + 1] - millis[mark - 1]) / (latestMillis - millis[mark + 1] + 1.0);
  }

  /** Discards all marks, since the state is replaced. */
  void clear() {
    count = 0;
    inheritedIndex = 0;
  }

  IndexAges ages(long nowNanos) {
    List<IndexAges.Age> ages = new ArrayList<>(count);
    for (int i = 0; i < count; i++) {
      // Log times are rounded.
      long logMillis = Math.max(0, latestMillis - millis[i] - 1);
      long nanos = nowNanos - latestNanos + TimeUnit.MILLISECONDS.toNanos(logMillis);
      ages.add(new IndexAges.Age(indexes[i], nanos - nanos / SPARE_PART));
    }
    return new IndexAges(inheritedIndex, ages);
  }
}
