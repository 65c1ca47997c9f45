package io.quorate.models;

import io.quorate.models.Tally.Count;
import io.quorate.resilience.Deadline;
import io.quorate.resilience.Verdict;
import io.quorate.resilience.serving.Split;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.LongAdder;

/**
 * One trial on one replica: divides the users, chooses the calls that both versions compute, and
 * counts their outcomes. Pairs follow each other, so a pause or a failed batch affects only one.
 * Thread-safe.
 */
final class Trial {
  private static final long LONGEST_NANOS = 10_000_000_000L;

  /** A smaller difference in latency is noise. */
  private static final long FLOOR_NANOS = 5_000_000L;

  /**
   * The pause after a pair, as a multiple of its time: copies run for a fifth of the time at most.
   */
  private static final int PAUSE = 4;

  /** The pause once this replica alone has seen the calls of a probation. */
  private static final int LONG_PAUSE = 49;

  private static final int MAX_BALANCE = 20;

  /** The end of one version's computation. */
  record Outcome(Verdict verdict, long nanos) {
    boolean isAnswer() {
      return verdict == Verdict.ANSWERED;
    }
  }

  final TrialId id;
  final Activity activity;
  private final ReleaseOptions options;
  private final AtomicLong anonymous = new AtomicLong();
  private final LongAdder calls = new LongAdder();
  private volatile Split split;
  private volatile double percent;

  /** True while this replica's own evidence is against the version, which then gets only copies. */
  private volatile boolean isSuspended;

  // Guarded by this.
  private Tally tally = Tally.NONE;
  private boolean isPairing;
  private long dueNanos;

  /**
   * Positive if the stable version lately answers more than twice as many of the version's users as
   * the version itself.
   */
  private int balance;

  /** The latency of the stable version's slowest answer; decays with each pair. */
  private long slowestNanos;

  Trial(String name, TrialId id, ReleaseOptions options, Activity activity, long nowNanos) {
    this.id = id;
    this.options = options;
    this.activity = activity;
    this.dueNanos = nowNanos;
    // Derived from the entry alone, so that all replicas divide the users alike.
    this.split = Split.all("(stable)").withSalt(name + "/" + id.version());
  }

  /** Call this on the event loop. It takes milliseconds, for which calls must not wait. */
  void share(double next) {
    if (next != percent) {
      if (next < 100) {
        split = split.with(id.version(), next);
      }
      percent = next;
    }
    isSuspended = Judge.objection(tally(), Judge.ODDS).isPresent();
  }

  /** Returns whether a user gets the version on trial. Each empty name is another user. */
  boolean takes(String user) {
    return !isSuspended
        && (percent == 100
            || split
                .versionOf(user.isEmpty() ? "anonymous " + anonymous.getAndIncrement() : user)
                .equals(id.version()));
  }

  /**
   * The time after which the stable version is called too. Half is left for it, unless it is slow.
   */
  synchronized long hedgeNanos(Deadline deadline) {
    return Math.max(Math.min(deadline.remainingNanos() / 2, LONGEST_NANOS), 3 * slowestNanos);
  }

  /** Returns whether this call becomes a pair, which {@link #endPair} must end. */
  synchronized boolean beginPair(long nowNanos) {
    boolean begins = !isPairing && nowNanos - dueNanos >= 0;
    isPairing |= begins;
    return begins;
  }

  /**
   * Returns whether a delay of a call that begins now would be the version's own fault. A version
   * with most users has a queue that the idle stable version lacks.
   */
  synchronized boolean isComparable() {
    return percent <= 50 || balance > 0 || activity.isIdle();
  }

  synchronized void endPair(Outcome own, Outcome stable, boolean isComparable, long nowNanos) {
    isPairing = false;
    boolean isProven = tally.answers() >= Math.max(options.probationCalls(), options.minCalls());
    // A version that hangs must not delay its own verdict.
    dueNanos = nowNanos + (isProven ? LONG_PAUSE : PAUSE) * Math.min(own.nanos, stable.nanos);
    if (stable.isAnswer()) {
      slowestNanos = Math.max(stable.nanos, slowestNanos - slowestNanos / 64);
    }
    boolean isExcused =
        switch (own.verdict) {
          case ANSWERED, FAILED -> false;
          case INVALID -> options.allowsSignatureChange();
          case REFUSED, TIMED_OUT -> !isComparable;
          case CANCELLED -> true;
        };
    if (isExcused) {
      return;
    } else if (stable.verdict == Verdict.INVALID && options.allowsSignatureChange()) {
      countUnpaired(own.verdict);
      return;
    }
    tally = tally.plus(Count.PAIRS, 1);
    if (!own.isAnswer()) {
      tally = tally.plus(stable.isAnswer() ? Count.FAILED_ALONE : Count.FAILED_BOTH, 1);
    } else if (!stable.isAnswer()) {
      tally = tally.plus(Count.STABLE_FAILED_ALONE, 1);
    } else if (isComparable) {
      compareLatencies(own.nanos, stable.nanos);
    }
  }

  private void compareLatencies(long ownNanos, long stableNanos) {
    tally = tally.plus(Count.TIMED, 1);
    if (isSlower(ownNanos, stableNanos)) {
      tally =
          tally
              .plus(Count.SLOWER, 1)
              .plus(Count.SLOWER_MICROS, ownNanos / 1_000)
              .plus(Count.STABLE_MICROS, stableNanos / 1_000);
    } else if (isSlower(stableNanos, ownNanos)) {
      tally = tally.plus(Count.FASTER, 1);
    }
  }

  private boolean isSlower(long nanos, long otherNanos) {
    return nanos > options.maxSlowdown() * otherNanos && nanos - otherNanos > FLOOR_NANOS;
  }

  /** Counts a call of one of the version's users. */
  void countCall() {
    calls.increment();
  }

  /** Records which version has answered such a call. */
  synchronized void answeredBy(boolean isStable) {
    balance = Math.max(-MAX_BALANCE, Math.min(MAX_BALANCE, balance + (isStable ? 1 : -2)));
  }

  /**
   * Counts a call that the stable version cannot compute. Overload explains a delay, unless the
   * version has never answered.
   */
  synchronized void countUnpaired(Verdict verdict) {
    if (verdict == Verdict.ANSWERED
        || verdict == Verdict.FAILED
        || (verdict.isAgainstTarget() && tally.answers() == 0)) {
      tally =
          tally.plus(
              verdict == Verdict.ANSWERED ? Count.UNPAIRED_ANSWERS : Count.UNPAIRED_FAILURES, 1);
    }
  }

  synchronized Tally tally() {
    return tally.plus(Count.CALLS, calls.sum());
  }
}
