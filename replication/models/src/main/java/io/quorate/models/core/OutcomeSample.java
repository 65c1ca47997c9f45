package io.quorate.models.core;

import io.quorate.models.core.OutcomeTally.Sum;
import java.util.Arrays;
import java.util.List;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** The sums of a trial's answers from before some time. Immutable. */
final class OutcomeSample {
  /** Standard errors beyond which two shares of reported answers differ. */
  private static final double DIFFERENT = 2;

  /** A larger share of answers without an outcome is more than a few lost reports. */
  private static final double OPTIONAL = 0.1;

  private final OutcomeTally tally;

  /** By the number of the cell. */
  private final Sum[] sums = new Sum[OutcomeTally.CELLS];

  OutcomeSample(OutcomeTally tally, long beforeSeconds) {
    this.tally = tally;
    Arrays.fill(sums, Sum.ZERO);
    tally
        .cells()
        .forEach((cell, sum) -> {
          if (cell.endSeconds() <= beforeSeconds) {
            sums[cell.number()] = sums[cell.number()].plus(sum);
          }
        });
  }

  boolean isEmpty() {
    return Arrays.stream(sums).allMatch(sum -> sum.count() == 0);
  }

  /** Returns whether both versions have many answers without an outcome. */
  boolean hasOptionalOutcomes() {
    return Stream.of(true, false)
        .map(isOnTrial -> pooled(OutcomeTally.LAST_STEP + 1, isOnTrial))
        .map(groups -> groups.stream().reduce(Sum.ZERO, Sum::plus))
        .allMatch(all -> all.answers() > 0 && unreportedShare(all) > OPTIONAL);
  }

  /** The sums of all groups in one step of one version. */
  List<Sum> groups(int step, boolean isOnTrial) {
    int first = OutcomeTally.cellOf(step, isOnTrial, 0);
    return List.of(Arrays.copyOfRange(sums, first, first + OutcomeTally.GROUPS));
  }

  /** The sums of all groups over the first {@code steps} steps of one version. */
  List<Sum> pooled(int steps, boolean isOnTrial) {
    return IntStream.range(0, OutcomeTally.GROUPS)
        .mapToObj(group ->
            IntStream.range(0, steps)
                .mapToObj(step -> sums[OutcomeTally.cellOf(step, isOnTrial, group)])
                .reduce(Sum.ZERO, Sum::plus))
        .toList();
  }

  /**
   * The largest loss that missing outcomes could explain. A version with a smaller share of
   * reported answers may be waiting for outcomes with a delay that no outcome has shown yet.
   */
  double explainedLoss(Sum own, Sum stable) {
    return explainedLoss(own, missingShare(own, stable), stable, missingShare(stable, own));
  }

  /** The same if every answer is yet to get an outcome; infinite unless the answers are known. */
  double largestExplainedLoss(Sum own, Sum stable) {
    return own.count() > own.answers() || stable.count() > stable.answers()
        ? Double.POSITIVE_INFINITY
        : explainedLoss(own, unreportedShare(own), stable, unreportedShare(stable));
  }

  private static double unreportedShare(Sum sum) {
    return 1 - (double) sum.count() / sum.answers();
  }

  private double explainedLoss(Sum own, double ownMissing, Sum stable, double stableMissing) {
    double max = Math.max(tally.onTrial().max(), tally.stable().max());
    double min = Math.min(tally.onTrial().min(), tally.stable().min());
    return ownMissing * (max - own.mean()) + stableMissing * (stable.mean() - min);
  }

  /**
   * The share of its outcomes that {@code one} lacks beside {@code other}; 0 if chance suffices.
   */
  static double missingShare(Sum one, Sum other) {
    if (one.answers() == 0 || other.answers() == 0) {
      return 0;
    }
    double share = (double) one.count() / one.answers();
    double otherShare = (double) other.count() / other.answers();
    double variance =
        Math.max(0, share * (1 - share)) / one.answers()
            + Math.max(0, otherShare * (1 - otherShare)) / other.answers();
    return otherShare - share > DIFFERENT * Math.sqrt(variance) ? 1 - share / otherShare : 0;
  }
}
