package io.quorate.models.core;

import io.quorate.models.core.OutcomeTally.Sum;
import java.math.BigDecimal;
import java.math.MathContext;
import java.util.ArrayList;
import java.util.DoubleSummaryStatistics;
import java.util.List;
import java.util.Optional;
import java.util.function.ToDoubleBiFunction;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Decides from reported outcomes whether a version is worse than the stable one. Pure.
 *
 * <p>Answers are compared only with those of the same step, which have the same age and the same
 * time of day. The variance is a jackknife over groups of users, so repeated outcomes of one user
 * add no certainty. The threshold is that of a normal mixture of likelihood ratios, which allows
 * for a test after each outcome. It is approximate, since the variance is estimated.
 *
 * <p>Early outcomes may differ from late ones, so answers count only once they are older than the
 * usual delay of both versions. A delay shows only when its outcomes arrive. Until then, they are
 * missing from the version's share of reported answers, and are assumed to be in its favour. The
 * wait ends early if even the most favourable outcomes of all unreported answers would leave a
 * loss, since delays with a long tail would otherwise outlast a probation. If outcomes come at once
 * or not at all in both versions, as ratings do, the missing ones are not awaited.
 */
public final class OutcomeJudge {
  private static final double ODDS = 1_000;

  /** The count at which the mixture is most sensitive is a small multiple of this one. */
  private static final double MIXTURE_COUNT = 100;

  /** The groups of users that each version needs in a step. */
  private static final int FEWEST_GROUPS = 16;

  private static final int FEWEST_OUTCOMES = 50;

  /** A smaller loss, as a fraction of the stable mean, is no reason for a rollback. */
  private static final double LEAST_LOSS = 0.01;

  /** The same against the stable version's past, which the time of day alone can explain. */
  private static final double LEAST_HISTORICAL_LOSS = 0.5;

  /** The time that a reported outcome may take from its replica to the judge. */
  private static final long UPLOAD_SECONDS = 7;

  /** Outcomes that are missing after this time, and this many usual delays, will never come. */
  private static final long LAST_SECONDS = 3_600;

  private static final int LAST_DELAYS = 20;

  /** The part of an interval's margin by which missing outcomes may be able to move its mean. */
  private static final double MISSING_MARGIN = 0.25;

  /** Student's quantile for 95 % and {@link #FEWEST_GROUPS}. */
  private static final double QUANTILE = 2.13;

  /**
   * The outcomes of one version.
   *
   * @param count all its outcomes
   * @param mean that of the answers that the judge compares; of all outcomes if there are none
   * @param margin half of the 95 % confidence interval of the mean; absent if it would not hold
   */
  public record Summary(long count, double mean, Optional<Double> margin) {}

  /**
   * A weighted mean of the means of some steps.
   *
   * @param size the number of equally weighted outcomes that would give the same precision
   */
  private record Estimate(double mean, double variance, double size, long groups) {
    static Estimate of(List<List<Sum>> steps, List<Double> weights) {
      double all = weights.stream().mapToDouble(weight -> weight).sum();
      double mean = 0;
      double inverseSize = 0;
      double[] shifts = new double[OutcomeTally.GROUPS];
      for (int step = 0; step < steps.size(); step++) {
        double weight = weights.get(step) / all;
        Sum whole = sum(steps.get(step));
        mean += weight * whole.mean();
        inverseSize += weight * weight / whole.count();
        for (int group = 0; group < shifts.length; group++) {
          Sum others = whole.plus(steps.get(step).get(group).negated());
          shifts[group] += weight * (others.mean() - whole.mean());
        }
      }
      double variance = 0;
      for (double shift : shifts) {
        variance += shift * shift;
      }
      long groups = steps.stream().mapToLong(OutcomeJudge::usedGroups).max().orElseThrow();
      return new Estimate(mean, variance * (groups - 1) / groups, 1 / inverseSize, groups);
    }

    static Estimate of(List<Sum> groups) {
      return of(List.of(groups), List.of(1.0));
    }
  }

  private OutcomeJudge() {}

  /** The steps in which both versions have enough users, and the weight of each. */
  private record Comparison(List<List<Sum>> own, List<List<Sum>> stable, List<Double> weights) {
    static Comparison of(OutcomeSample sample) {
      Comparison found = new Comparison(new ArrayList<>(), new ArrayList<>(), new ArrayList<>());
      for (int step = 0; step < OutcomeTally.LAST_STEP; step++) {
        List<Sum> first = sample.groups(step, true);
        List<Sum> second = sample.groups(step, false);
        if (Math.min(usedGroups(first), usedGroups(second)) >= FEWEST_GROUPS) {
          found.own.add(first);
          found.stable.add(second);
          found.weights.add(1 / (1.0 / sum(first).count() + 1.0 / sum(second).count()));
        }
      }
      return found;
    }

    /** The weighted mean of a function of the sums of both versions, the one on trial first. */
    double mean(ToDoubleBiFunction<Sum, Sum> function) {
      double total = 0;
      for (int i = 0; i < weights.size(); i++) {
        total += weights.get(i) * function.applyAsDouble(sum(own.get(i)), sum(stable.get(i)));
      }
      return total / weights.stream().mapToDouble(weight -> weight).sum();
    }
  }

  /** The reason to roll the version back; empty unless its outcomes are clearly lower. */
  public static Optional<String> objection(OutcomeTally tally, long nowSeconds) {
    long delaySeconds = usualDelaySeconds(tally);
    OutcomeSample mature = new OutcomeSample(tally, nowSeconds - delaySeconds);
    if (delaySeconds == 0 && mature.hasOptionalOutcomes()) {
      return objection(mature, (_, _) -> 0);
    }
    OutcomeSample old =
        new OutcomeSample(tally, nowSeconds - Math.max(LAST_SECONDS, LAST_DELAYS * delaySeconds));
    OutcomeSample young = new OutcomeSample(tally, nowSeconds - delaySeconds / 2);
    return objection(mature, mature::explainedLoss)
        .or(() -> objection(old, (_, _) -> 0))
        .or(() -> objection(young, young::largestExplainedLoss));
  }

  /**
   * The objection if no further outcome arrives. Late outcomes may still refute it; otherwise it
   * becomes an {@link #objection} when the wait for them ends.
   */
  static Optional<String> provisionalObjection(OutcomeTally tally) {
    return objection(new OutcomeSample(tally, Long.MAX_VALUE), (_, _) -> 0);
  }

  private static long usualDelaySeconds(OutcomeTally tally) {
    long seconds =
        Math.max(tally.stable().usualDelaySeconds(), tally.onTrial().usualDelaySeconds());
    // Whole seconds make some immediate outcomes seem a second late.
    return seconds <= 1 ? 0 : seconds + UPLOAD_SECONDS;
  }

  private static Optional<String> objection(
      OutcomeSample sample, ToDoubleBiFunction<Sum, Sum> explainedLoss) {
    if (sample.isEmpty()) {
      return Optional.empty();
    }
    Comparison steps = Comparison.of(sample);
    Optional<String> concurrent =
        steps.weights.isEmpty()
            ? Optional.empty()
            : compare(
                Estimate.of(steps.own, steps.weights),
                Estimate.of(steps.stable, steps.weights),
                steps.mean(explainedLoss));
    return concurrent.or(() -> historicalObjection(sample, explainedLoss));
  }

  /** Once the version has all users, only the stable version's past remains for comparison. */
  private static Optional<String> historicalObjection(
      OutcomeSample sample, ToDoubleBiFunction<Sum, Sum> explainedLoss) {
    List<Sum> own = sample.groups(OutcomeTally.LAST_STEP, true);
    List<Sum> stable = sample.pooled(OutcomeTally.LAST_STEP, false);
    if (Math.min(usedGroups(own), usedGroups(stable)) < FEWEST_GROUPS) {
      return Optional.empty();
    }
    Estimate past = Estimate.of(stable);
    // Outcomes of both signs cancel, so their mean says nothing about their scale.
    double deviation = hasBothSigns(sample) ? Math.sqrt(past.variance * past.size) : 0;
    double scale = Math.max(Math.abs(past.mean), deviation);
    double allowed =
        LEAST_HISTORICAL_LOSS * scale + explainedLoss.applyAsDouble(sum(own), sum(stable));
    return compare(Estimate.of(own), past, allowed).map(reason -> reason + " during the steps");
  }

  private static boolean hasBothSigns(OutcomeSample sample) {
    DoubleSummaryStatistics means =
        IntStream.rangeClosed(0, OutcomeTally.LAST_STEP)
            .boxed()
            .flatMap(step -> Stream.of(sample.groups(step, true), sample.groups(step, false)))
            .flatMap(List::stream)
            .filter(group -> group.count() > 0)
            .mapToDouble(Sum::mean)
            .summaryStatistics();
    return means.getMin() < 0 && means.getMax() > 0;
  }

  /** Tests whether the loss exceeds {@code allowed}. */
  private static Optional<String> compare(Estimate own, Estimate stable, double allowed) {
    double loss = stable.mean - own.mean - allowed;
    double size = Math.min(own.size, stable.size);
    if (size < FEWEST_OUTCOMES || loss <= LEAST_LOSS * Math.abs(stable.mean)) {
      return Optional.empty();
    }
    // The smaller sample may lack the rare, large outcomes that the other one shows.
    double variance =
        Math.max(own.variance, stable.variance * stable.size / own.size)
            + Math.max(stable.variance, own.variance * own.size / stable.size);
    long freedom = Math.min(own.groups, stable.groups) - 1;
    double evidence = freedom * Math.log1p(loss * loss / variance / freedom);
    double ratio = size / MIXTURE_COUNT;
    if (evidence < (1 + 1 / ratio) * (2 * Math.log(ODDS) + Math.log1p(ratio))) {
      return Optional.empty();
    }
    return Optional.of(
        "its outcomes average "
            + text(own.mean)
            + ", against "
            + text(stable.mean)
            + " of the stable version");
  }

  /**
   * The outcomes of one version; empty if it has none. The steps have the same weights for both
   * versions, so that a trend over time favours neither.
   */
  public static Optional<Summary> summary(OutcomeTally tally, boolean isOnTrial, long nowSeconds) {
    OutcomeSpread all = tally.spread(isOnTrial);
    if (all.count() == 0) {
      return Optional.empty();
    }
    Comparison steps =
        Comparison.of(new OutcomeSample(tally, nowSeconds - usualDelaySeconds(tally)));
    if (steps.weights.isEmpty()) {
      return Optional.of(new Summary(all.count(), all.mean(), Optional.empty()));
    }
    Estimate estimate = Estimate.of(isOnTrial ? steps.own : steps.stable, steps.weights);
    double margin = QUANTILE * Math.sqrt(estimate.variance);
    double missing =
        steps.mean((own, stable) ->
            isOnTrial
                ? OutcomeSample.missingShare(own, stable)
                : OutcomeSample.missingShare(stable, own));
    boolean holds =
        all.hasNormalMean(Math.round(estimate.size))
            && missing * (all.max() - all.min()) <= MISSING_MARGIN * margin;
    return Optional.of(
        new Summary(all.count(), estimate.mean, holds ? Optional.of(margin) : Optional.empty()));
  }

  /** Four significant digits. */
  public static String text(double value) {
    return BigDecimal.valueOf(value).round(new MathContext(4)).stripTrailingZeros().toPlainString();
  }

  private static Sum sum(List<Sum> parts) {
    Sum all = Sum.ZERO;
    for (Sum part : parts) {
      all = all.plus(part);
    }
    return all;
  }

  private static long usedGroups(List<Sum> groups) {
    return groups.stream().filter(group -> group.count() > 0).count();
  }
}
