package io.quorate.models.core;

import java.util.Arrays;
import java.util.List;
import java.util.function.IntToLongFunction;

/**
 * The evidence of one trial. A <i>pair</i> is one input that both versions have computed at the
 * same time on one replica. Tallies of several replicas add up. Immutable.
 */
public final class TrialTally {
  /** The order is sent. Replicas of 0.4.0 send further numbers after the last count. */
  public enum Count {
    /** Calls of the users that the version has. */
    CALLS,
    /** All pairs. */
    PAIRS,
    /** Pairs that only the version on trial has failed. */
    FAILED_ALONE,
    /** Pairs that only the stable version has failed. */
    STABLE_FAILED_ALONE,
    /** Pairs that both have failed. The input or the replica is at fault. */
    FAILED_BOTH,
    /** Pairs that both versions have answered after their warm-up. */
    TIMED,
    /** Timed pairs in which the version was slower than the plan allows. */
    SLOWER,
    /** Timed pairs in which the stable version was slower by the same factor. */
    FASTER,
    /** The version's total time in the slower pairs. */
    SLOWER_MICROS,
    /** The stable version's total time in those pairs. */
    STABLE_MICROS,
    /** Answers for which the stable version was not loaded, or had another signature. */
    UNPAIRED_ANSWERS,
    /** Failures of such calls. */
    UNPAIRED_FAILURES,
    /** Timed pairs whose input cost the version clearly more computing time. */
    COSTLIER,
    /** Timed pairs whose input cost the stable version more by the same factor. */
    CHEAPER,
    /** Calls that the version's queue has delayed far longer than that of the stable one would. */
    LATE
  }

  private static final int SIZE = Count.values().length;
  public static final TrialTally NONE = new TrialTally(new long[SIZE]);

  private final long[] counts;

  private final boolean hasUnreadOutcomes;

  private TrialTally(long[] counts) {
    this(counts, false);
  }

  private TrialTally(long[] counts, boolean hasUnreadOutcomes) {
    this.counts = counts;
    this.hasUnreadOutcomes = hasUnreadOutcomes;
  }

  private static TrialTally of(IntToLongFunction count) {
    long[] counts = new long[SIZE];
    Arrays.setAll(counts, count);
    return new TrialTally(counts);
  }

  public long get(Count count) {
    return counts[count.ordinal()];
  }

  public TrialTally plus(Count count, long amount) {
    long[] next = counts.clone();
    next[count.ordinal()] += amount;
    return new TrialTally(next);
  }

  public TrialTally plus(TrialTally other) {
    return of(i -> counts[i] + other.counts[i]);
  }

  TrialTally since(TrialTally earlier) {
    return of(i -> Math.max(0, counts[i] - earlier.counts[i]));
  }

  /** The answers that prove the version: those of pairs, and those that had no stable version. */
  public long answers() {
    return get(Count.PAIRS)
        - get(Count.FAILED_ALONE)
        - get(Count.FAILED_BOTH)
        + get(Count.UNPAIRED_ANSWERS);
  }

  /** The counts in their order. */
  public List<Long> toNumbers() {
    return Arrays.stream(counts).boxed().toList();
  }

  /** Reads the first numbers; missing counts are 0. */
  public static TrialTally ofNumbers(List<Long> sent) {
    return new TrialTally(of(i -> i < sent.size() ? sent.get(i) : 0).counts, sent.size() > SIZE);
  }

  /** True if a replica of 0.4.0 has sent outcomes after the counts. They cannot be judged. */
  boolean hasUnreadOutcomes() {
    return hasUnreadOutcomes;
  }

  @Override
  public boolean equals(Object other) {
    return other instanceof TrialTally tally && Arrays.equals(counts, tally.counts);
  }

  @Override
  public int hashCode() {
    return Arrays.hashCode(counts);
  }
}
