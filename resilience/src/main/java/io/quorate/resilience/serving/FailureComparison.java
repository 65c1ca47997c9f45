package io.quorate.resilience.serving;

/**
 * Decides from failures alone whether a version on trial is worse than the main one. Not
 * thread-safe.
 *
 * <p>If both are equally good, the probability that a failure comes from the version on trial
 * equals its share of the calls. Each failure adds the logarithm of how much more likely it is if
 * the version fails twice, or ten times, as often. The sum never falls below 0 and decides at ln
 * 1,000,000 (Page's cumulative sum test). So a good version stays, however many calls there are,
 * and a bad one is detected within few of its calls.
 */
final class FailureComparison {
  private static final double DECISION = Math.log(1_000_000);
  private static final double[] FACTORS = {2, 10};

  /** The weight of the configured share, in calls, until enough calls have been seen. */
  private static final double PRIOR_CALLS = 100;

  private final double[] evidence = new double[FACTORS.length];
  private double trialCalls;
  private double allCalls;

  /**
   * @param share expected share of the calls for the version on trial, 0 to 1
   */
  FailureComparison(double share) {
    this.trialCalls = share * PRIOR_CALLS;
    this.allCalls = PRIOR_CALLS;
  }

  /** Continues with another share of the calls. Evidence against the version remains. */
  FailureComparison withShare(double share) {
    FailureComparison next = new FailureComparison(share);
    System.arraycopy(evidence, 0, next.evidence, 0, evidence.length);
    return next;
  }

  /** Records a call; returns true if the version on trial is worse. */
  boolean add(boolean onTrial, boolean failed) {
    trialCalls += onTrial ? 1 : 0;
    allCalls++;
    if (!failed) {
      return false;
    }
    double share = trialCalls / allCalls;
    boolean worse = false;
    for (int i = 0; i < FACTORS.length; i++) {
      double ifWorse = FACTORS[i] * share / (FACTORS[i] * share + 1 - share);
      double ratio = onTrial ? ifWorse / share : (1 - ifWorse) / (1 - share);
      evidence[i] = Math.max(0, evidence[i] + Math.log(ratio));
      worse |= evidence[i] >= DECISION;
    }
    return worse;
  }
}
