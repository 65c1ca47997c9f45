package io.quorate.resilience.limits;

/**
 * Decides the changes of an adaptive limit. A pure state machine: one step for each window of
 * calls. Not thread-safe: owned by the thread that ends the window.
 *
 * <p>Latencies vary without load, often by factors of ten and more, so single windows prove
 * nothing. The excess over the tolerated latency is summed up instead, and counts as a rise when
 * the sum is far above what the measured variance explains (see {@code LatencyCusum}). The number
 * of calls needed depends on the variance: about ten for constant latencies, some hundred if one
 * call in ten takes twenty times as long as the others.
 *
 * <p>A rise of the latency shrinks the limit only while the latency falls with the limit. If half
 * the load leaves the latency unchanged, load is not the cause: the latency becomes the new
 * baseline, and the limit rises until it admits the usual rate of calls again.
 *
 * <p>One of many clients of an overloaded callee cannot see its own influence on the latency. So a
 * raised baseline is a trial: if the higher limit is soon used up and the latency grows further,
 * the callee has a queue. The baseline then returns to its usual value, and the next trial has to
 * wait (see {@code BaselineRaisePolicy}). A larger reduction is needed before a raise while there
 * are more calls than the callee has served quickly (see {@code DemandRate}).
 */
public final class AdaptiveLimitCore {
  /** Windows with fewer calls change nothing. */
  public static final int MIN_SAMPLES = 10;

  /** The share of the latency that has to remain when the limit is halved and load is no cause. */
  private static final double SAME = 0.98;

  /** The largest factor by which the limit rises at once if the callee is slower. */
  private static final double MAX_STEP = 4;

  /** The smallest number of calls for the first baseline. */
  private static final int MIN_BASELINE_SAMPLES = 30;

  /** The number of calls after which older ones have little weight. */
  private static final double MEMORY = 2000;

  private static final int WINDOWS_PER_BASELINE = 100;

  /** The latency over a raised baseline that is tolerated while the limit refuses many calls. */
  private static final double TRIAL_TOLERANCE = 1.2;

  /** A raised baseline falls when the latency is below this share of it. */
  private static final double LOWER = 0.8;

  /** Random variation leads to a false proof of a rise about once in {@code e^20} cases. */
  private static final double CERTAINTY = 20;

  /**
   * The calls of one window.
   *
   * @param startNanos start of the window
   * @param nowNanos end of the window
   * @param samples answers, and failures that took longer than successful answers do
   * @param sum sum of the latencies of the samples
   * @param squares sum of the squared latencies
   * @param slowFailures failures among the samples
   * @param mostInUse the highest number of concurrent calls
   * @param refused calls that the limit has refused
   */
  public record Window(
      long startNanos,
      long nowNanos,
      int samples,
      double sum,
      double squares,
      int slowFailures,
      int mostInUse,
      long refused) {}

  /** The options of the limit, already validated. */
  public record Settings(int initial, int min, int max, double tolerance, long windowNanos) {}

  private final Settings options;
  private final long windowNanos;

  /** Between {@code min} and {@code max}. */
  private double limit;

  /** Mean latency at low load; 0 while unknown. */
  private double baseline;

  private double baselineSamples;

  /** True if the baseline is a latency that did not fall when the load did. */
  private boolean isRaised;

  /** The last baseline that was measured at low load. */
  private double usualBaseline;

  private final DemandRate rate = new DemandRate();
  private final BaselineRaisePolicy raises;

  // Decayed moments of all latencies, for the variance.
  private double count;
  private double sum;
  private double squares;

  /** Evidence that the latency is above the tolerated one. */
  private final LatencyCusum slow = new LatencyCusum();

  /** Evidence that the latency is below a raised baseline. */
  private final LatencyCusum lower = new LatencyCusum();

  /** Evidence that the latency is tolerable. */
  private double calm;

  /** The limit before the first of several consecutive reductions; 0 if the last one helped. */
  private double limitBefore;

  private double latencyBefore;

  /** The limit before it was halved to measure the baseline; 0 if it was not. */
  private double limitBeforeProbe;

  /**
   * The limit before most calls began to fail late. The limit doubles until it reaches half of it.
   */
  private double limitBeforeOutage;

  private int failingWindows;

  /**
   * Time of the next comparison of the baseline with the latency at low load. Slow answers make it
   * rare, since a comparison takes longer than an answer.
   */
  private long probeNanos;

  /** Windows that begin earlier contain calls sent under another limit. */
  private long settledNanos;

  public AdaptiveLimitCore(Settings options, long nowNanos) {
    this.options = options;
    this.windowNanos = options.windowNanos();
    this.limit = options.initial();
    this.settledNanos = nowNanos;
    this.raises = new BaselineRaisePolicy(nowNanos);
    this.probeNanos = nowNanos + WINDOWS_PER_BASELINE * windowNanos;
  }

  public int limit() {
    return (int) limit;
  }

  public double baseline() {
    return baseline;
  }

  /** The latency above which a call is slow; infinite while the baseline is unknown. */
  double tolerated() {
    return baseline == 0 ? Double.POSITIVE_INFINITY : baseline * options.tolerance();
  }

  /** The latency above which a failure is slow. A raised baseline may contain time-outs. */
  public double usuallyTolerated() {
    return isRaised ? usualBaseline * options.tolerance() : tolerated();
  }

  /**
   * The latency up to which the limit grows: halfway to the tolerated latency, or the baseline if
   * that has risen. Otherwise each of several clients would use the capacity that another one
   * frees.
   */
  private double room() {
    return isRaised ? baseline : (baseline + tolerated()) / 2;
  }

  /** Adapts to a clock that was set back to {@code nowNanos}. */
  public void setBack(long nowNanos) {
    settledNanos = nowNanos;
    probeNanos = nowNanos;
    raises.setBack(nowNanos);
  }

  public void step(Window window) {
    if (window.samples < MIN_SAMPLES || window.startNanos - settledNanos < 0) {
      return;
    }
    learnVariance(window);
    if (baselineSamples < neededForBaseline()) {
      learnBaseline(window);
      if (baselineSamples >= MIN_BASELINE_SAMPLES) {
        growIfInUse(window);
      }
    } else if (window.slowFailures * 2 > window.samples) {
      failing(window);
    } else if (limitBeforeProbe > 0) {
      checkBaseline(window);
      move(limitBeforeProbe, window);
      limitBeforeProbe = 0;
    } else {
      judge(window);
    }
  }

  /** Handles a window in which most calls fail late. Time-outs hide their true latency. */
  private void failing(Window window) {
    if (failingWindows++ % 10 == 0) {
      limitBeforeOutage = limitBeforeProbe > 0 ? limitBeforeProbe : limit;
    }
    limitBeforeProbe = 0;
    limitBefore = 0;
    move(Math.max(limit / 2, limitBeforeOutage / 8), window);
  }

  private void judge(Window window) {
    failingWindows = 0;
    double above = window.sum - window.samples * toleratedBy(window);
    rate.learn(window, windowNanos, above <= 0);
    boolean isAdmitted = !isFull(window) && limitBefore == 0 && rate.isUsual();
    if (above > 0 && isAdmitted && raises.isAllowed(window.nowNanos)) {
      // Slow answers to the usual calls, which the limit admits: nothing to decide yet.
      above = 0;
    }
    double proof = CERTAINTY * Math.max(0.25, variation()) * baseline;
    if (isRaised && isLower(window, proof)) {
      return;
    }
    slow.add(above, window);
    calm = Math.max(0, calm - above);
    if (slow.isProof(proof)) {
      tooSlow(slow.latency(), window);
      return;
    }
    if (calm > proof) {
      calm = proof;
      if (isRaised && limitBefore > 0) {
        returnToUsual(window);
      }
      limitBefore = 0;
    }
    if (window.nowNanos - probeNanos >= 0 && limitBefore == 0) {
      probeNanos =
          window.nowNanos
              + Math.max(WINDOWS_PER_BASELINE * windowNanos, 20 * settlingNanos(window));
      if (isFull(window)) {
        limitBeforeProbe = limit;
        move(limit / 2, window);
      } else {
        checkBaseline(window);
      }
    } else if (limitBefore == 0) {
      growIfInUse(window);
    }
  }

  private double toleratedBy(Window window) {
    boolean isTrial = isRaised && limitBefore == 0 && window.refused * 4 > window.samples;
    return isTrial ? Math.min(TRIAL_TOLERANCE * baseline, tolerated()) : tolerated();
  }

  /** Lowers a raised baseline to the latency if that has fallen. */
  private boolean isLower(Window window, double proof) {
    lower.add(LOWER * window.samples * baseline - window.sum, window);
    if (!lower.isProof(proof)) {
      return false;
    }
    isRaised = lower.latency() > usualBaseline * options.tolerance();
    baseline = isRaised ? lower.latency() : usualBaseline;
    lower.clear();
    return true;
  }

  /** Handles a proof that load is the cause of a latency which had raised the baseline. */
  private void returnToUsual(Window window) {
    baseline = usualBaseline;
    isRaised = false;
    raises.fail(window.nowNanos);
  }

  private boolean isFull(Window window) {
    return window.mostInUse >= limit();
  }

  private boolean isInUse(Window window) {
    return window.mostInUse * 2 >= limit();
  }

  private void growIfInUse(Window window) {
    if (isRaised && rate.isUsual()) {
      if (isFull(window) && window.sum <= window.samples * baseline * 1.02) {
        move(enough(limit), window);
      }
      return;
    }
    if (isInUse(window) && window.sum <= window.samples * room()) {
      boolean isRecovering = limit < limitBeforeOutage / 2;
      double more = isRecovering ? limit : Math.max(1, Math.sqrt(limit));
      limit = Math.min(options.max(), limit + more);
    }
  }

  /** The limit that the usual calls need at the present baseline, in steps from {@code before}. */
  private double enough(double before) {
    double needed = 2 * rate.perNano() * baseline * 1024;
    return Math.max(before + 1, Math.min(MAX_STEP * before, needed));
  }

  /** Handles a proven rise of the latency to {@code latency}. */
  private void tooSlow(double latency, Window window) {
    limitBeforeOutage = 0;
    if (isRaised
        && limitBefore == 0
        && raises.isOnTrial(window.nowNanos, windowNanos, 1024 * latency)) {
      returnToUsual(window);
      move(limit * Math.max(0.125, tolerated() / latency), window);
      return;
    }
    boolean isUsual = rate.isUsual() && raises.isAllowed(window.nowNanos);
    double reduced = Math.max(options.min(), limitBefore / (isUsual ? 2 : raises.divisor()));
    boolean isReduced = limitBefore > 0 && limit <= reduced;
    if (isReduced && latency > latencyBefore * (isUsual ? SAME : 0.75)) {
      usualBaseline = isRaised ? usualBaseline : baseline;
      baseline = latency;
      isRaised = true;
      raises.begin(window.nowNanos);
      lower.clear();
      move(isUsual ? enough(limitBefore) : limitBefore, window);
      limitBefore = 0;
      return;
    }
    if (limitBefore == 0 || isReduced) {
      limitBefore = limit;
      latencyBefore = latency;
    }
    move(limit * (isUsual ? 0.5 : Math.max(0.5, tolerated() / latency)), window);
  }

  /** Changes the limit, and excludes calls under way from the next measurement. */
  private void move(double changed, Window window) {
    limit = Math.max(options.min(), Math.min(options.max(), changed));
    slow.clear();
    calm = 0;
    settledNanos = window.nowNanos + settlingNanos(window);
  }

  /** The time until all answers are to calls that were sent after a change. */
  private long settlingNanos(Window window) {
    double latencyNanos = 1024 * window.sum / window.samples;
    return Math.max(windowNanos, (long) (2 * latencyNanos));
  }

  /** Adds a window to the first baseline. */
  private void learnBaseline(Window window) {
    double samples = baselineSamples + window.samples;
    baseline += (window.sum / window.samples - baseline) * window.samples / samples;
    baselineSamples = samples;
  }

  /**
   * Compares a window at low load with the baseline. Only a lower latency counts: a higher one may
   * come from the load of other clients, which {@link #tooSlow} determines.
   */
  private void checkBaseline(Window window) {
    double mean = window.sum / window.samples;
    double error = Math.max(0.05, Math.sqrt(variation() / window.samples)) * baseline;
    if (mean + 2 * error < baseline) {
      baseline = mean + 2 * error;
      isRaised = false;
    }
  }

  /** The number of calls needed to know the mean to 10 %, by the variance so far. */
  private double neededForBaseline() {
    boolean isEarly = count < MEMORY / 2;
    return isEarly ? Math.max(100, variation() / (0.1 * 0.1)) : 0;
  }

  private void learnVariance(Window window) {
    double kept = Math.max(0, 1 - window.samples / MEMORY);
    count = count * kept + window.samples;
    sum = sum * kept + window.sum;
    squares = squares * kept + window.squares;
  }

  /** The squared coefficient of variation: the variance divided by the squared mean. */
  private double variation() {
    return Math.max(0, squares * count / (sum * sum) - 1);
  }
}
