package io.quorate.core.lsm;

import java.util.List;
import java.util.Optional;

/**
 * Chooses the runs to merge: neighbours of similar size, so that each entry is rewritten only a few
 * times, while the number of runs grows only with the logarithm of their total size. If many keys
 * have been deleted, all runs are merged: that frees the disk, and scans need not skip these keys.
 */
final class MergePolicy {
  private static final int MIN_RUNS = 4;

  /** All runs are merged when so many deletions are known for each key of the oldest run. */
  private static final double MAX_DELETIONS = 0.3;

  /** With more runs than this, merges have fallen behind. */
  private static final int USUAL_RUNS = 8;

  /** Limits the wait of a flush for a merge, since writes stop once the memory is full. */
  private static final long MAX_OWED_BYTES = 64L << 20;

  /** The runs with the numbers {@code [from, to)}. */
  record Window(int from, int to) {}

  /**
   * The size of a run.
   *
   * @param keys the number of keys, deleted ones included
   */
  record Size(long bytes, long keys, long deletions) {}

  private MergePolicy() {}

  /**
   * Returns all runs if there are too many deletions, or else {@linkplain #similar similar} ones.
   *
   * @param sizes the newest run first
   */
  static Optional<Window> choose(List<Size> sizes) {
    if (sizes.size() > 1) {
      long deletions = sizes.stream().mapToLong(Size::deletions).sum();
      if (deletions > MAX_DELETIONS * sizes.get(sizes.size() - 1).keys()) {
        return Optional.of(new Window(0, sizes.size()));
      }
    }
    return similar(sizes);
  }

  /**
   * Returns the bytes to merge before the next flush, after the newest run was flushed. An entry is
   * merged several times, so runs would pile up if flushes always came first.
   */
  static long owedBytes(List<Size> sizes) {
    int excess = Math.max(0, sizes.size() - USUAL_RUNS);
    return Math.min(excess * sizes.get(0).bytes(), MAX_OWED_BYTES);
  }

  /**
   * Returns the newest window of at least four runs none of which is more than twice as large as
   * the average of the newer ones in the window.
   */
  static Optional<Window> similar(List<Size> sizes) {
    for (int from = 0; from <= sizes.size() - MIN_RUNS; from++) {
      long sum = sizes.get(from).bytes();
      int to = from + 1;
      while (to < sizes.size() && sizes.get(to).bytes() <= 2 * sum / (to - from)) {
        sum += sizes.get(to).bytes();
        to++;
      }
      if (to - from >= MIN_RUNS) {
        return Optional.of(new Window(from, to));
      }
    }
    return Optional.empty();
  }
}
