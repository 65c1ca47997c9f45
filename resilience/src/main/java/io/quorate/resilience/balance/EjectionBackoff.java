package io.quorate.resilience.balance;

/**
 * The time for which an ejected replica gets no calls. The pause doubles while the replica keeps
 * failing, up to {@link EjectionOptions#longestEjection} or {@link #MAX_CALLS}, whichever comes
 * first. So a dead replica fails few calls, and a busy balancer soon notices a recovery.
 *
 * <p>Calls that are repeated at another replica if they fail may try the replica earlier. They wait
 * for the failure, so the time between two trials grows with the time that a failure takes.
 *
 * <p>Not thread-safe: guarded by the balancer's lock.
 */
final class EjectionBackoff {
  /** Calls to all replicas after which a pause ends. A dead replica then fails 1 in 20,000. */
  private static final long MAX_CALLS = 20_000;

  /**
   * Calls to all replicas that a pause lasts for if there are few. Otherwise a client with rare
   * calls would try a dead replica with each of them.
   */
  private static final long MIN_CALLS = 50;

  /** A repeated ejection within this multiple of the first pause lasts longer than the first. */
  private static final long FIRST_EJECTIONS = 8;

  /** The shortest time between two trials. */
  private static final long TRIAL_NANOS = 5_000_000_000L;

  /** The time until the next trial is at least this multiple of the duration of a failed trial. */
  private static final long TRIAL_PARTS = 1_000;

  private final long firstNanos;
  private final long longestNanos;

  /** The length of the last pause; 0 before the first. */
  private long nanos;

  private long untilNanos;
  private long callsBefore;
  private long leastCalls;

  /** The shortest time between trials. Doubles if the replica fails soon after a return. */
  private long betweenTrialsNanos;

  private long trialNanos;

  EjectionBackoff(EjectionOptions options) {
    firstNanos = options.firstEjection().toNanos();
    longestNanos = options.longestEjection().toNanos();
  }

  /**
   * Begins a pause and returns its longest duration.
   *
   * @param failedAgain whether the replica has not answered a single call since its last pause
   * @param tookNanos the time that the last call took to fail; 0 if unknown
   * @param calls calls to all replicas so far, modulo 2^40
   */
  long begin(boolean failedAgain, long tookNanos, long calls, long nowNanos) {
    // A replica that has worked for longer than that starts over.
    long soonNanos = Math.max(FIRST_EJECTIONS * firstNanos, 2 * nanos);
    boolean again = failedAgain || nanos > 0 && nowNanos - untilNanos < soonNanos;
    nanos = again ? Math.min(Math.max(firstNanos, 2 * nanos), longestNanos) : firstNanos;
    untilNanos = nowNanos + nanos;
    callsBefore = calls;
    leastCalls = again ? Math.min(Math.max(1, 2 * leastCalls), MIN_CALLS) : 0;
    if (!again) {
      betweenTrialsNanos = Math.max(firstNanos, TRIAL_NANOS);
    } else if (!failedAgain) {
      betweenTrialsNanos = Math.min(2 * betweenTrialsNanos, longestNanos);
    }
    trialFailed(tookNanos, nowNanos);
    return nanos;
  }

  /** Returns whether a call that is repeated if it fails may try the replica. */
  boolean isTrialDue(long timeNanos) {
    return timeNanos - trialNanos >= 0;
  }

  /** Returns whether a call shows if the replica has recovered, which an old answer does not. */
  boolean isJudgedBy(long startNanos, boolean ejected) {
    return ejected ? isTrialDue(startNanos) : isOver(startNanos);
  }

  /** Plans the next trial after a call that took {@code tookNanos} to fail. */
  void trialFailed(long tookNanos, long nowNanos) {
    trialNanos = nowNanos + Math.max(betweenTrialsNanos, TRIAL_PARTS * tookNanos);
  }

  /** Returns whether the pause has lasted as long as a first one. */
  boolean mayEnd(long nowNanos) {
    return nanos - (untilNanos - nowNanos) >= firstNanos;
  }

  /** Ends the pause early. */
  void end(long nowNanos) {
    nanos -= untilNanos - nowNanos;
    untilNanos = nowNanos;
  }

  /** Ends the pause, so that the next one is a first one. */
  void clear(long nowNanos) {
    nanos = 0;
    untilNanos = nowNanos;
  }

  /** Ends the pause as soon as it has lasted as long as a first one. */
  void cutShort(long nowNanos) {
    leastCalls = 0;
    end(mayEnd(nowNanos) ? nowNanos : untilNanos - nanos + firstNanos);
  }

  /**
   * Returns whether the last pause took a minute or more, so that a needless next one is costly.
   */
  boolean isLong() {
    return nanos >= 60_000_000_000L;
  }

  /** Returns whether there was a pause that ended after {@code timeNanos}. */
  boolean hasLastedUntil(long timeNanos) {
    return nanos > 0 && !isOver(timeNanos);
  }

  /** Returns whether {@code timeNanos} is after the last pause. */
  boolean isOver(long timeNanos) {
    return timeNanos - untilNanos >= 0;
  }

  /** Returns whether the pause has lasted for its time and for enough calls. */
  boolean isOver(long calls, long nowNanos) {
    return isOver(nowNanos) && (calls - callsBefore & Member.COUNT_MASK) >= leastCalls;
  }

  /** Ends the pause if it has lasted for {@link #MAX_CALLS} and as long as a first one. */
  void endAfterManyCalls(long calls, long nowNanos) {
    if ((calls - callsBefore & Member.COUNT_MASK) >= MAX_CALLS && mayEnd(nowNanos)) {
      end(nowNanos);
    }
  }

  /** Adapts to a clock that has stepped back. */
  void stepBack(long backNanos) {
    untilNanos -= backNanos;
    trialNanos -= backNanos;
  }
}
