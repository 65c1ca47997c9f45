package io.quorate.models.core;

import io.quorate.core.argument.Text;
import io.quorate.models.core.TrialTally.Count;
import io.quorate.resilience.serving.Signature;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.stream.IntStream;

/**
 * Decides whether a version is worse than the stable one. Pure.
 *
 * <p>The judge counts only pairs in which the versions differ. Equally good versions each lose half
 * of those pairs, even with an unhealthy replica or an unusual caller. The statistic of this sign
 * test is a mixture of likelihood ratios. By Ville's inequality, the probability that the statistic
 * ever reaches {@code n} for an equally good version is at most {@code 1/n}, however often the
 * statistic is computed.
 */
public final class CanaryJudge {
  /** The odds for all evidence of a trial, which 16 lost pairs in a row reach. */
  public static final double ODDS = 1e4;

  /** The odds for recent evidence, which is tested again and again during a long split. */
  static final double RECENT_ODDS = 1e9;

  /** The alternatives of the test, as fractions of the way from the fair share of losses to all. */
  private static final double[] ALTERNATIVES = {0.2, 0.5, 0.8, 0.999};

  /** Scheduling does not treat two threads alike, so a version may lose this share by latency. */
  private static final double FAIR_SLOWER_SHARE = 2.0 / 3;

  /** Slower answers count once they reach the 99th percentile. */
  private static final double TAIL = 0.01;

  /** Late calls come in bursts, so they count only from this share and number on. */
  private static final double LATE_SHARE = 0.05;

  private static final int FEWEST_LATE = 30;

  private CanaryJudge() {}

  /** The reason to roll the version back; empty if {@code tally} does not reach the odds. */
  public static Optional<String> objection(TrialTally tally, double odds) {
    return failureObjection(tally, odds).or(() -> latencyObjection(tally, odds));
  }

  static Optional<String> failureObjection(TrialTally tally, double odds) {
    if (odds(tally.get(Count.FAILED_ALONE), tally.get(Count.STABLE_FAILED_ALONE), 0.5) >= odds) {
      return Optional.of(failures(tally));
    }
    long failed = tally.get(Count.UNPAIRED_FAILURES);
    return odds(failed, tally.answers(), 0.5) >= odds
        ? Optional.of(failed + " of " + (failed + tally.answers()) + " calls failed")
        : Optional.empty();
  }

  static Optional<String> latencyObjection(TrialTally tally, double odds) {
    long slower = tally.get(Count.SLOWER);
    long faster = tally.get(Count.FASTER);
    if (slower - faster >= TAIL * tally.get(Count.TIMED)
        && odds(slower, faster, FAIR_SLOWER_SHARE) >= odds) {
      return Optional.of(
          "its answers take "
              + tally.get(Count.SLOWER_MICROS) / slower / 1_000
              + " ms, against "
              + tally.get(Count.STABLE_MICROS) / slower / 1_000
              + " ms of the stable version, for "
              + slower
              + " of "
              + tally.get(Count.TIMED)
              + " inputs");
    }
    long late = tally.get(Count.LATE);
    if (late >= Math.max(FEWEST_LATE, LATE_SHARE * tally.get(Count.CALLS))
        && odds(tally.get(Count.COSTLIER), tally.get(Count.CHEAPER), FAIR_SLOWER_SHARE) >= odds) {
      return Optional.of(
          "it computes more slowly than the stable version, and cannot keep up: "
              + late
              + " of "
              + tally.get(Count.CALLS)
              + " calls waited too long");
    }
    return Optional.empty();
  }

  /** Returns whether the version fails more inputs than it answers, and more than one. */
  static boolean failsMostly(TrialTally tally) {
    return tally.get(Count.FAILED_ALONE) + tally.get(Count.UNPAIRED_FAILURES)
        > Math.max(1, tally.answers());
  }

  static String failures(TrialTally tally) {
    long pairs = tally.get(Count.PAIRS);
    return tally.get(Count.FAILED_ALONE)
        + " of "
        + pairs
        + " calls failed, against "
        + tally.get(Count.STABLE_FAILED_ALONE)
        + " of "
        + pairs
        + " of the stable version";
  }

  private static double odds(long lost, long won, double fairShare) {
    double sum = 0;
    for (double alternative : ALTERNATIVES) {
      double share = fairShare + alternative * (1 - fairShare);
      sum += Math.exp(lost * Math.log(share / fairShare) + won * Math.log(1 - alternative));
    }
    return sum / ALTERNATIVES.length;
  }

  /** The first difference that could break a caller of {@code stable}; further outputs cannot. */
  public static Optional<String> difference(Signature stable, Signature next) {
    List<String> before = names(stable.inputs());
    if (!names(next.inputs()).equals(before)) {
      return Optional.of("it has the inputs " + names(next.inputs()) + " instead of " + before);
    }
    if (!names(next.outputs()).containsAll(names(stable.outputs()))) {
      return Optional.of(
          "it has the outputs " + names(next.outputs()) + " instead of " + names(stable.outputs()));
    }
    return difference("input", stable.inputs(), next.inputs())
        .or(() -> difference("output", stable.outputs(), next.outputs()));
  }

  private static Optional<String> difference(
      String kind, List<Signature.Port> stable, List<Signature.Port> next) {
    for (Signature.Port before : stable) {
      for (Signature.Port port : next) {
        if (port.name().equals(before.name()) && !covers(port, before)) {
          return Optional.of(
              "its "
                  + kind
                  + " "
                  + port.name()
                  + " is "
                  + port.type()
                  + " "
                  + port.shape()
                  + " instead of "
                  + before.type()
                  + " "
                  + before.shape());
        } else if (port.name().equals(before.name()) && hasOtherClasses(port, before)) {
          return Optional.of("its " + kind + " " + port.name() + classDifference(port, before));
        }
      }
    }
    return Optional.empty();
  }

  /** Unknown classes prove nothing. */
  private static boolean hasOtherClasses(Signature.Port port, Signature.Port before) {
    return !port.classes().isEmpty()
        && !before.classes().isEmpty()
        && !port.classes().equals(before.classes());
  }

  private static String classDifference(Signature.Port port, Signature.Port before) {
    List<String> next = port.classes();
    List<String> stable = before.classes();
    int column = Arrays.mismatch(next.toArray(), stable.toArray());
    return column == Math.min(next.size(), stable.size())
        ? " has " + next.size() + " classes instead of " + stable.size()
        : " has the class "
            + Text.quote(next.get(column))
            + " instead of "
            + Text.quote(stable.get(column))
            + " in column "
            + column;
  }

  /**
   * A dimension may become dynamic, as when a model is exported for batches. An unknown rank proves
   * nothing.
   */
  private static boolean covers(Signature.Port port, Signature.Port before) {
    if (!port.isRanked() || !before.isRanked()) {
      return port.type() == before.type();
    }
    List<Long> shape = port.shape();
    return port.type() == before.type()
        && shape.size() == before.shape().size()
        && IntStream.range(0, shape.size())
            .allMatch(i -> shape.get(i) == -1 || shape.get(i).equals(before.shape().get(i)));
  }

  private static List<String> names(List<Signature.Port> ports) {
    return ports.stream().map(Signature.Port::name).sorted().toList();
  }
}
