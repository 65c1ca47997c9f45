package io.quorate.resilience.serving;

/**
 * Decides from failures alone whether a version on trial is worse than the main one. Not
 * thread-safe.
 *
 * <p>If both are equally good, the probability that a failure comes from the version on trial
 * equals its recent share of the calls. Each failure adds the logarithm of how much more likely it
 * is if the version fails twice, or ten times, as often. The sum never falls below 0 and decides at
 * ln 1,000,000 (Page's cumulative sum test). So a good version stays, however many calls there are,
 * and a bad one is detected within few of its calls.
 *
 * <p>Failures enter the sum in the order in which they happen. Otherwise an outage of both versions
 * would end with a run of failures of one. A failure on trial decides nothing until it is
 * confirmed, since the request may be invalid.
 */
final class FailureComparison {
  private static final double DECISION = Math.log(1_000_000);
  private static final double[] FACTORS = {2, 10};

  /** The weight of the configured share, in calls, until enough calls have been seen. */
  private static final double PRIOR_CALLS = 100;

  /** The share is measured over as many calls as contain this number for the smaller version. */
  private static final double RECENT_CALLS = 20;

  /** A failure on trial that has been added to the sums, but is not confirmed yet. */
  final class Suspicion {
    private final double[] weights = weights(true);

    /** Ends the suspicion, once; returns true if the version on trial is worse. */
    boolean end(boolean isConfirmed) {
      for (int i = 0; i < FACTORS.length; i++) {
        unconfirmed[i] -= weights[i];
        evidence[i] = Math.max(0, evidence[i] - (isConfirmed ? 0 : weights[i]));
      }
      return isConfirmed && isWorse();
    }
  }

  private final double[] evidence = new double[FACTORS.length];
  private final double[] unconfirmed = new double[FACTORS.length];
  private double trialCalls;
  private double allCalls;
  private double mostCalls;

  /**
   * @param share expected share of the calls for the version on trial, 0 to 1
   */
  FailureComparison(double share) {
    expect(share);
  }

  /** Continues with another share of the calls. Evidence against the version remains. */
  void expect(double share) {
    trialCalls = share * PRIOR_CALLS;
    allCalls = PRIOR_CALLS;
    double smaller = Math.max(1.0 / Split.PARTS, Math.min(share, 1 - share));
    mostCalls = Math.max(PRIOR_CALLS, RECENT_CALLS / smaller);
  }

  /** Records a call; returns true if the version on trial is worse. */
  boolean add(boolean onTrial, boolean failed) {
    count(onTrial);
    if (!failed) {
      return false;
    }
    double[] weights = weights(onTrial);
    for (int i = 0; i < FACTORS.length; i++) {
      evidence[i] = Math.max(0, evidence[i] + weights[i]);
    }
    return onTrial && isWorse();
  }

  /** Records a failed call on trial, which the main version is asked to answer. */
  Suspicion suspect() {
    count(true);
    Suspicion suspicion = new Suspicion();
    for (int i = 0; i < FACTORS.length; i++) {
      evidence[i] += suspicion.weights[i];
      unconfirmed[i] += suspicion.weights[i];
    }
    return suspicion;
  }

  private void count(boolean onTrial) {
    double kept = Math.min(1, mostCalls / allCalls);
    trialCalls = kept * trialCalls + (onTrial ? 1 : 0);
    allCalls = kept * allCalls + 1;
  }

  /** The logarithm of the likelihood ratio of one failure, for each factor. */
  private double[] weights(boolean onTrial) {
    double share = trialCalls / allCalls;
    double[] weights = new double[FACTORS.length];
    for (int i = 0; i < FACTORS.length; i++) {
      weights[i] = Math.log((onTrial ? FACTORS[i] : 1) / (FACTORS[i] * share + 1 - share));
    }
    return weights;
  }

  private boolean isWorse() {
    for (int i = 0; i < FACTORS.length; i++) {
      if (evidence[i] - unconfirmed[i] >= DECISION) {
        return true;
      }
    }
    return false;
  }
}
