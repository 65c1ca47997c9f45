package io.quorate.models;

import io.quorate.core.argument.Text;
import io.quorate.core.future.FailureInspector;
import io.quorate.models.core.CanaryJudge;
import io.quorate.models.core.Probation;
import io.quorate.models.core.TrialId;
import io.quorate.models.core.TrialTally;
import io.quorate.models.core.TrialTally.Count;
import io.quorate.resilience.Deadline;
import io.quorate.resilience.Verdict;
import io.quorate.resilience.serving.Split;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.LongAdder;

/**
 * One trial on one replica: divides the users, chooses the calls that both versions compute, and
 * counts their outcomes. Pairs follow each other, so a pause or a failed batch affects only one.
 * Thread-safe.
 *
 * <p>The {@code model_*} metrics do not count the copies that form pairs.
 */
final class ReplicaTrial {
  private static final long LONGEST_NANOS = 10_000_000_000L;

  /** A smaller difference in latency is noise. */
  private static final long FLOOR_NANOS = 5_000_000L;

  /**
   * The pause after a pair, as a multiple of its time: copies run for a fifth of the time at most.
   */
  private static final int PAUSE = 4;

  /** The pause once this replica alone has seen the calls of a probation. */
  private static final int LONG_PAUSE = 49;

  /** A smaller factor between two computing times is noise. */
  private static final double COST_TOLERANCE = 1.2;

  private static final int MAX_FAILURE_LENGTH = 200;

  /**
   * The end of one version's part of a call.
   *
   * @param nanos the latency, with the wait in the queue
   * @param workNanos the computing time alone; empty unless a pair has measured it
   * @param runningNanos the time for each input that the version's running batch has taken
   */
  record Outcome(
      Verdict verdict,
      long nanos,
      OptionalLong workNanos,
      long runningNanos,
      Optional<Throwable> failure) {
    static final Outcome NOT_BEGUN =
        new Outcome(Verdict.CANCELLED, 0, OptionalLong.empty(), 0, Optional.empty());

    boolean isAnswer() {
      return verdict == Verdict.ANSWERED;
    }

    Outcome asFailure(String reason) {
      return new Outcome(
          Verdict.FAILED, nanos, workNanos, 0, Optional.of(new IllegalStateException(reason)));
    }
  }

  final TrialId id;
  final TrialActivityRecorder activity;
  final OutcomeRecorder outcomes;
  private final ReleaseOptions options;
  private final AtomicLong anonymous = new AtomicLong();
  private final LongAdder calls = new LongAdder();
  private volatile Split split;
  private volatile double percent;

  /** True while this replica's own evidence is against the version, which then gets only copies. */
  private volatile boolean isSuspended;

  // Guarded by this.
  private TrialTally tally = TrialTally.NONE;
  private boolean isPairing;
  private long dueNanos;

  // The stable version's answers in pairs, and those among them with each kind of value.
  private long stableAnswers;
  private long stableNans;
  private long stableInfinities;

  private final StableQueueEstimator stableQueue;

  /** The latest failure that counts against the version; empty before the first. */
  private String failure = "";

  /** The latency of the stable version's slowest answer; decays with each pair. */
  private long slowestNanos;

  ReplicaTrial(
      String name,
      TrialId id,
      ReleaseOptions options,
      TrialActivityRecorder activity,
      long nowNanos) {
    this.id = id;
    this.options = options;
    this.activity = activity;
    this.outcomes = new OutcomeRecorder(name, id, options);
    this.dueNanos = nowNanos;
    this.stableQueue = new StableQueueEstimator(LONGEST_NANOS, nowNanos);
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
    isSuspended = CanaryJudge.objection(tally(), CanaryJudge.ODDS).isPresent();
  }

  /** The share of the users that the version has on this replica now. */
  double percent() {
    return isSuspended ? 0 : percent;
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

  /** Records the stable version's part of a pair. */
  synchronized void learn(NonFiniteCount stable) {
    stableAnswers++;
    stableNans += stable.hasNan() ? 1 : 0;
    stableInfinities += stable.hasInfinity() ? 1 : 0;
  }

  /**
   * Returns whether the stable version should check an answer. It does not if over a fifth of its
   * own answers have such values, as with masked logits, since most calls would be computed twice.
   */
  synchronized boolean isUnusual(NonFiniteCount own) {
    return (own.hasNan() && 5 * stableNans <= stableAnswers)
        || (own.hasInfinity() && 5 * stableInfinities <= stableAnswers);
  }

  synchronized void endPair(Outcome own, Outcome stable, long nowNanos) {
    isPairing = false;
    boolean isProven = tally.answers() >= Math.max(options.probationCalls(), options.minCalls());
    // A version that hangs must not delay its own verdict.
    dueNanos = nowNanos + (isProven ? LONG_PAUSE : PAUSE) * Math.min(own.nanos, stable.nanos);
    if (stable.isAnswer()) {
      slowestNanos = Math.max(stable.nanos, slowestNanos - slowestNanos / 64);
    }
    // A version with fewer users than the stable one cannot blame its queue on the traffic.
    boolean hasFewerUsers = percent < 50;
    boolean isExcused =
        switch (own.verdict) {
          case ANSWERED, FAILED -> false;
          case INVALID -> options.allowsSignatureChange();
          case REFUSED, TIMED_OUT -> !hasFewerUsers && !isSlower(own.runningNanos, slowestNanos);
          case CANCELLED -> true;
        };
    if (isExcused) {
      return;
    } else if (stable.verdict == Verdict.INVALID && options.allowsSignatureChange()) {
      countUnpaired(own);
      return;
    }
    tally = tally.plus(Count.PAIRS, 1);
    if (!own.isAnswer()) {
      tally = tally.plus(stable.isAnswer() ? Count.FAILED_ALONE : Count.FAILED_BOTH, 1);
      if (stable.isAnswer()) {
        remember(own);
      }
    } else if (!stable.isAnswer()) {
      tally = tally.plus(Count.STABLE_FAILED_ALONE, 1);
    } else if (own.workNanos.isPresent() && stable.workNanos.isPresent()) {
      long ownNanos = own.workNanos.getAsLong();
      long stableNanos = stable.workNanos.getAsLong();
      compareCosts(ownNanos, stableNanos);
      compareLatencies(
          hasFewerUsers ? own.nanos : ownNanos, hasFewerUsers ? stable.nanos : stableNanos);
    }
  }

  private void compareCosts(long ownNanos, long stableNanos) {
    stableQueue.compare(ownNanos, stableNanos);
    if (ownNanos > COST_TOLERANCE * stableNanos) {
      tally = tally.plus(Count.COSTLIER, 1);
    } else if (stableNanos > COST_TOLERANCE * ownNanos) {
      tally = tally.plus(Count.CHEAPER, 1);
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

  /** Counts a call of one of the version's users, and estimates it for the stable version. */
  synchronized StableQueueEstimator.Estimate beginCall(BatchTimeTracker own, long nowNanos) {
    calls.increment();
    return stableQueue.add(own, nowNanos);
  }

  /**
   * Counts such a call as late if the stable version would have spared its caller the wait.
   *
   * @param missedNanos the time that the version had, if it has refused the call or missed that
   *     time
   */
  synchronized void endCall(
      StableQueueEstimator.Estimate stable, long nanos, OptionalLong missedNanos) {
    if (isSlower(nanos, stable.latencyNanos() + slowestNanos)
        || (missedNanos.isPresent() && 2 * stable.backlogNanos() < missedNanos.getAsLong())) {
      tally = tally.plus(Count.LATE, 1);
    }
  }

  /**
   * Counts a call that the stable version cannot compute. Overload explains a delay, unless the
   * version has never answered.
   */
  synchronized void countUnpaired(Outcome own) {
    Verdict verdict = own.verdict;
    if (verdict == Verdict.ANSWERED
        || verdict == Verdict.FAILED
        || (verdict.isAgainstTarget() && tally.answers() == 0)) {
      tally =
          tally.plus(
              verdict == Verdict.ANSWERED ? Count.UNPAIRED_ANSWERS : Count.UNPAIRED_FAILURES, 1);
      remember(own);
      // The process may end before its next heartbeat is due.
      if (id.stable().isEmpty() && own.isAnswer() && tally.answers() == Probation.FIRST_ANSWERS) {
        activity.reportNow();
      }
    }
  }

  private void remember(Outcome own) {
    own.failure.ifPresent(
        cause -> failure = Text.excerpt(FailureInspector.reason(cause), MAX_FAILURE_LENGTH));
  }

  synchronized String failure() {
    return failure;
  }

  synchronized TrialTally tally() {
    return tally.plus(Count.CALLS, calls.sum());
  }
}
