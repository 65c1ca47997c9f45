package io.quorate.resilience.balance;

import io.quorate.resilience.Verdict;

/**
 * Detects from one router's calls that a region lacks room: its answers have become slow, or many
 * calls fail. Lock-free. Concurrent updates may lose a sample, which only delays a decision.
 *
 * <p>A region is congested after 16 slow answers in a row, or after 24 failures in 64 calls. Among
 * 64 calls, 12 timeouts and refusals also suffice, or 4 if the last is a refusal.
 */
final class RegionLoadMonitor {
  /** A refusal shows congestion once this many of the last 64 calls timed out or were refused. */
  private static final int SHED_CALLS = 4;

  /** The same for all failures: many clients report an overload as an ordinary error. */
  private static final int FAILED_CALLS = 24;

  /** Timeouts and refusals among the last 64 calls that show a lack of capacity. */
  private static final int MANY_SHED_CALLS = 12;

  /** The age at which a region's last latency no longer counts, so that it is measured again. */
  private static final long STALE_NANOS = 30_000_000_000L;

  /** The answers in the mean latency, and the slow answers in a row that show a standing queue. */
  private static final int WINDOW = 16;

  private static final float SLOW_FACTOR = 1.25f;
  private static final float SLOW_MARGIN_NANOS = 50e6f;

  /** The time in which a lasting rise of the latency becomes the baseline. */
  private static final double BASELINE_NANOS = 600e9;

  /** Congestion ends after this time and {@link #CALM_ANSWERS} answers without a sign of it. */
  private static final long CALM_NANOS = 10_000_000_000L;

  private static final int CALM_ANSWERS = 128;
  private static final long OVERLOAD_NANOS = 60_000_000_000L;

  private final OutcomeRegister shed = new OutcomeRegister();
  private final OutcomeRegister failed = new OutcomeRegister();

  private int samples;
  private int slowInARow;
  private int calmAnswers;
  private float meanNanos;

  /** The lowest recent {@link #meanNanos}: the latency without a queue. */
  private volatile double baselineNanos;

  private volatile long sampledNanos;
  private volatile long congestedNanos;
  private volatile boolean isCongested;
  private volatile long lastLatencyNanos;

  /** True if the present congestion has cost calls, and not only time. */
  private volatile boolean hasLostCalls;

  boolean isCongested() {
    return isCongested;
  }

  /**
   * Returns whether a farther region could relieve this congested one. Slow answers alone may come
   * from longer requests, which would take even longer there.
   */
  boolean gainsFrom(RegionLoadMonitor farther, long nowNanos) {
    return hasLostCalls
        || lastLatencyNanos > farther.lastLatencyNanos
        || Math.abs(nowNanos - farther.sampledNanos) > STALE_NANOS;
  }

  /** Returns whether many calls have timed out or were refused within about the last minute. */
  boolean isOverloaded(long nowNanos) {
    return shed.failures() >= SHED_CALLS && Math.abs(nowNanos - congestedNanos) < OVERLOAD_NANOS;
  }

  /** Returns whether none of the last 64 calls has failed or was refused. */
  boolean answersAll() {
    return failed.failures() == 0;
  }

  /** Records the end of a call. Returns true if it is one of many recent calls that have failed. */
  boolean record(Verdict verdict, long nowNanos) {
    boolean isAnswered = verdict == Verdict.ANSWERED;
    if (!isAnswered && !verdict.isAgainstTarget()) {
      return false;
    }
    int shedCalls = shed.record(isAnswered || verdict == Verdict.FAILED);
    boolean isFailing = failed.record(isAnswered) >= FAILED_CALLS || shedCalls >= MANY_SHED_CALLS;
    // A few timeouts may come from the requests themselves, which would time out in any region.
    boolean isRefusing = verdict == Verdict.REFUSED && shedCalls >= SHED_CALLS;
    if (!isAnswered && (isRefusing || isFailing)) {
      hasLostCalls = true;
      congested(nowNanos);
      return isFailing;
    }
    // The absolute value allows for a clock that has stepped back.
    if (isCongested
        && ++calmAnswers >= CALM_ANSWERS
        && Math.abs(nowNanos - congestedNanos) >= CALM_NANOS) {
      isCongested = false;
      hasLostCalls = false;
    }
    return false;
  }

  /** Records the latency of an answer. */
  void recordLatency(long latencyNanos, long nowNanos) {
    int count = Math.min(WINDOW, samples + 1);
    samples = count;
    float mean = meanNanos + (latencyNanos - meanNanos) / count;
    meanNanos = mean;
    double weight =
        count < WINDOW ? 1 : Math.min(1, Math.max(0, nowNanos - sampledNanos) / BASELINE_NANOS);
    double baseline = Math.min(mean, (1 - weight) * baselineNanos + weight * mean);
    baselineNanos = baseline;
    sampledNanos = nowNanos;
    lastLatencyNanos = latencyNanos;
    slowInARow = latencyNanos > SLOW_FACTOR * baseline + SLOW_MARGIN_NANOS ? slowInARow + 1 : 0;
    if (slowInARow >= WINDOW) {
      congested(nowNanos);
    }
  }

  private void congested(long nowNanos) {
    calmAnswers = 0;
    congestedNanos = nowNanos;
    isCongested = true;
  }
}
