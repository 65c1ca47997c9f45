package io.quorate.resilience.judge;

/**
 * Compares the failures of a candidate, such as a canary or a redeployed replica, with those of its
 * peers. Not thread-safe.
 *
 * <p>The statistic is the likelihood ratio of two failure rates against one (the G-test). It
 * assumes independent failures, but pauses, resets and batches fail calls together. So a short run
 * of the candidate's failures is one event, and the evidence is divided by the number of events
 * that usually fall into the same second. The peers' failures count in full, in favour of the
 * candidate.
 */
public final class FailureRateComparison {
  /** The result of a comparison. */
  public enum Result {
    WORSE,
    GOOD,
    NOT_ENOUGH_EVIDENCE
  }

  /** The logarithm of odds of a million to one. */
  public static final double DECISIVE = Math.log(1_000_000);

  private static final long SECOND_NANOS = 1_000_000_000;

  /** A run of failures is one event for up to this time. Each later failure is an event. */
  private static final long OUTAGE_NANOS = 5 * SECOND_NANOS;

  /** The most failures in one second's group, and in the run of a candidate without answers. */
  private static final int BURST = 64;

  /** Each answer adds this number of failures to the longest run that may be an outage. */
  private static final int CREDIT = 16;

  /** Scattered failures pass for one burst only after this many answers for each of them. */
  private static final int ANSWERS_PER_EVENT = 32;

  private static final int MIN_INDEPENDENT_EVENTS = 4;

  /** A good candidate has shown, at these odds, that it does not lose this share of the calls. */
  private static final double GOOD_ODDS = Math.log(1_000);

  private static final double BAD_SHARE = 0.2;
  private static final double USUAL_FAILURE_RATE = 0.01;

  /** All counts are halved after this many calls of the candidate, at most once a minute. */
  private static final int REMEMBERED_CALLS = 2_000;

  private double answers;
  private double failures;

  /** {@code events <= failures}. */
  private double events;

  /** The sum of the squared sizes of the groups of events. */
  private double squares;

  private double peerCalls;
  private double peerFailures;

  /** The candidate's failures since its last answer. */
  private long run;

  private long runNanos;
  private int group;
  private long groupNanos;
  private long halvedNanos;

  /** Begins a comparison at a reading of the monotonic clock. */
  public FailureRateComparison(long nowNanos) {
    halvedNanos = nowNanos;
  }

  /**
   * The evidence that a candidate fails more often than its peers, as the logarithm of a likelihood
   * ratio; 0 if it does not.
   */
  public static double evidence(
      double failures, double calls, double peerFailures, double peerCalls) {
    if (failures * peerCalls <= peerFailures * calls) {
      return 0;
    }
    return likelihood(failures, calls)
        + likelihood(peerFailures, peerCalls)
        - likelihood(failures + peerFailures, calls + peerCalls);
  }

  private static double likelihood(double failures, double calls) {
    double answers = calls - failures;
    return (failures > 0 ? failures * Math.log(failures / calls) : 0)
        + (answers > 0 ? answers * Math.log(answers / calls) : 0);
  }

  /** Records a valid call of a peer. */
  public void addPeer(boolean failed) {
    peerCalls++;
    peerFailures += failed ? 1 : 0;
  }

  /** Records a valid call of the candidate. */
  public void addCandidate(boolean failed, long nowNanos) {
    if (answers + failures >= REMEMBERED_CALLS && nowNanos - halvedNanos >= 60 * SECOND_NANOS) {
      halve(nowNanos);
    }
    if (!failed) {
      answers++;
      run = 0;
      return;
    }
    failures++;
    if (run++ == 0) {
      runNanos = nowNanos;
    } else if (nowNanos - runNanos < OUTAGE_NANOS && run <= BURST + CREDIT * answers) {
      return;
    }
    // A clock that stands still shows no closeness in time.
    long sinceNanos = nowNanos - groupNanos;
    double largestGroup = run > 1 ? BURST : Math.min(BURST, 1 + answers / ANSWERS_PER_EVENT);
    if (group >= largestGroup || sinceNanos <= 0 || sinceNanos >= SECOND_NANOS) {
      group = 0;
      groupNanos = nowNanos;
    }
    events++;
    squares += 2 * group++ + 1;
  }

  private void halve(long nowNanos) {
    halvedNanos = nowNanos;
    answers /= 2;
    failures /= 2;
    events /= 2;
    squares /= 2;
    peerCalls /= 2;
    peerFailures /= 2;
  }

  /** The result of the recent calls. */
  public Result result() {
    double dispersion = events > 0 ? squares / events : 1;
    if (events >= MIN_INDEPENDENT_EVENTS * dispersion
        && evidence(events, events + answers, peerFailures, peerCalls) >= DECISIVE * dispersion) {
      return Result.WORSE;
    }
    double usual = Math.max(USUAL_FAILURE_RATE, peerFailures / Math.max(1, peerCalls));
    double bad = usual + BAD_SHARE * (1 - usual);
    double odds = failures * Math.log(usual / bad) - answers * Math.log(1 - BAD_SHARE);
    return run == 0 && odds >= GOOD_ODDS ? Result.GOOD : Result.NOT_ENOUGH_EVIDENCE;
  }

  @Override
  public String toString() {
    return Math.round(failures)
        + " of "
        + Math.round(failures + answers)
        + " calls failed, against "
        + Math.round(peerFailures)
        + " of "
        + Math.round(peerCalls)
        + " elsewhere";
  }
}
