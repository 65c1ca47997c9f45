package io.quorate.models.core;

import io.quorate.models.core.OutcomeTally.Sum;
import java.math.BigDecimal;
import java.math.MathContext;
import java.util.ArrayList;
import java.util.DoubleSummaryStatistics;
import java.util.List;
import java.util.Optional;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Decides from reported outcomes whether a version is worse than the stable one. Pure.
 *
 * <p>Answers are compared only with those of the same step, which have the same age and the same
 * time of day. The variance is a jackknife over groups of users, so repeated outcomes of one user
 * add no certainty. The threshold is that of a normal mixture of likelihood ratios, which allows
 * for a test after each outcome. It is approximate, since the variance is estimated.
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

  /** Outcomes with a shorter mean delay than this fraction of the past ones are incomplete. */
  private static final double MATURITY = 0.8;

  /** Student's quantile for 95 % and {@link #FEWEST_GROUPS}. */
  private static final double QUANTILE = 2.13;

  /**
   * The outcomes of one version.
   *
   * @param margin half of the 95 % confidence interval of the mean; absent with too few users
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

  /** The reason to roll the version back; empty unless its outcomes are clearly lower. */
  public static Optional<String> objection(OutcomeTally tally) {
    return concurrentObjection(tally).or(() -> historicalObjection(tally));
  }

  private static Optional<String> concurrentObjection(OutcomeTally tally) {
    List<List<Sum>> own = new ArrayList<>();
    List<List<Sum>> stable = new ArrayList<>();
    List<Double> weights = new ArrayList<>();
    for (int step = 0; step < OutcomeTally.LAST_STEP; step++) {
      List<Sum> first = tally.groups(step, true);
      List<Sum> second = tally.groups(step, false);
      if (Math.min(usedGroups(first), usedGroups(second)) >= FEWEST_GROUPS) {
        own.add(first);
        stable.add(second);
        weights.add(1 / (1.0 / sum(first).count() + 1.0 / sum(second).count()));
      }
    }
    return weights.isEmpty()
        ? Optional.empty()
        : compare(Estimate.of(own, weights), Estimate.of(stable, weights), 0);
  }

  /** Once the version has all users, only the stable version's past remains for comparison. */
  private static Optional<String> historicalObjection(OutcomeTally tally) {
    List<Sum> own = tally.groups(OutcomeTally.LAST_STEP, true);
    List<Sum> stable = pooled(tally, false, OutcomeTally.LAST_STEP);
    if (Math.min(usedGroups(own), usedGroups(stable)) < FEWEST_GROUPS
        || meanDelay(own) + 1 < MATURITY * meanDelay(stable)) {
      return Optional.empty();
    }
    Estimate past = Estimate.of(stable);
    // Outcomes of both signs cancel, so their mean says nothing about their scale.
    double deviation = hasBothSigns(tally) ? Math.sqrt(past.variance * past.size) : 0;
    double scale = Math.max(Math.abs(past.mean), deviation);
    return compare(Estimate.of(own), past, LEAST_HISTORICAL_LOSS * scale)
        .map(reason -> reason + " during the steps");
  }

  private static boolean hasBothSigns(OutcomeTally tally) {
    DoubleSummaryStatistics means =
        IntStream.rangeClosed(0, OutcomeTally.LAST_STEP)
            .boxed()
            .flatMap(step -> Stream.of(tally.groups(step, true), tally.groups(step, false)))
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

  /** All outcomes of one version; empty if it has none. */
  public static Optional<Summary> summary(OutcomeTally tally, boolean isOnTrial) {
    List<Sum> groups = pooled(tally, isOnTrial, OutcomeTally.LAST_STEP + 1);
    Sum all = sum(groups);
    Optional<Double> margin =
        usedGroups(groups) < FEWEST_GROUPS
            ? Optional.empty()
            : Optional.of(QUANTILE * Math.sqrt(Estimate.of(groups).variance));
    return all.count() == 0
        ? Optional.empty()
        : Optional.of(new Summary(all.count(), all.mean(), margin));
  }

  /** Four significant digits. */
  public static String text(double value) {
    return BigDecimal.valueOf(value).round(new MathContext(4)).stripTrailingZeros().toPlainString();
  }

  private static List<Sum> pooled(OutcomeTally tally, boolean isOnTrial, int steps) {
    List<List<Sum>> all =
        IntStream.range(0, steps).mapToObj(step -> tally.groups(step, isOnTrial)).toList();
    return IntStream.range(0, OutcomeTally.GROUPS)
        .mapToObj(group -> sum(all.stream().map(step -> step.get(group)).toList()))
        .toList();
  }

  private static Sum sum(List<Sum> parts) {
    return parts.stream().reduce(Sum.ZERO, Sum::plus);
  }

  private static long usedGroups(List<Sum> groups) {
    return groups.stream().filter(group -> group.count() > 0).count();
  }

  private static double meanDelay(List<Sum> groups) {
    return (double) sum(groups).delaySeconds() / sum(groups).count();
  }
}
