package io.quorate.models.core;

import java.util.Arrays;
import java.util.List;

/**
 * The distribution of one version's outcomes, and of their delays. Spreads add up. Immutable.
 *
 * @param squares the sum of the squared distances from the mean
 * @param delays the outcomes, at the index of the number of bits of their delay in seconds
 */
public record OutcomeSpread(
    long count, double mean, double squares, double min, double max, List<Delayed> delays) {
  public static final OutcomeSpread NONE = new OutcomeSpread(0, 0, 0, 0, 0, List.of());

  /** Fewer late outcomes are stragglers, however large they are. */
  private static final int FEWEST_LATE = 5;

  /** So are late outcomes with at most this share of both the count and the weight. */
  private static final double STRAGGLERS = 0.01;

  /** With outcomes of 0 and 1, this requires about 33 of the rarer value. */
  private static final double LARGEST_SQUARE = 0.03;

  /**
   * Outcomes with similar delays.
   *
   * @param weight the sum of their absolute values
   */
  public record Delayed(long count, double weight, long longestSeconds) {
    private static final Delayed NONE = new Delayed(0, 0, 0);

    Delayed plus(Delayed other) {
      return new Delayed(
          count + other.count,
          weight + other.weight,
          Math.max(longestSeconds, other.longestSeconds));
    }
  }

  public OutcomeSpread {
    delays = List.copyOf(delays);
  }

  /** The spread of one outcome. */
  public static OutcomeSpread of(double outcome, long delaySeconds) {
    int bits = Long.SIZE - Long.numberOfLeadingZeros(delaySeconds);
    Delayed[] delays = new Delayed[bits + 1];
    Arrays.fill(delays, Delayed.NONE);
    delays[bits] = new Delayed(1, Math.abs(outcome), delaySeconds);
    return new OutcomeSpread(1, outcome, 0, outcome, outcome, List.of(delays));
  }

  public OutcomeSpread plus(OutcomeSpread other) {
    if (count == 0 || other.count == 0) {
      return count == 0 ? other : this;
    }
    Delayed[] both = new Delayed[Math.max(delays.size(), other.delays.size())];
    Arrays.setAll(both, bits -> delayed(bits).plus(other.delayed(bits)));
    long all = count + other.count;
    double distance = other.mean - mean;
    return new OutcomeSpread(
        all,
        mean + distance * other.count / all,
        squares + other.squares + distance * distance * count / all * other.count,
        Math.min(min, other.min),
        Math.max(max, other.max),
        List.of(both));
  }

  private Delayed delayed(int bits) {
    return bits < delays.size() ? delays.get(bits) : Delayed.NONE;
  }

  /** The time within which all outcomes have arrived, apart from stragglers. */
  long usualDelaySeconds() {
    Delayed all = delays.stream().reduce(Delayed.NONE, Delayed::plus);
    Delayed late = Delayed.NONE;
    for (Delayed each : delays.reversed()) {
      late = late.plus(each);
      if (late.count >= FEWEST_LATE
          && (late.count > STRAGGLERS * all.count || late.weight > STRAGGLERS * all.weight)) {
        return each.longestSeconds;
      }
    }
    return 0;
  }

  /**
   * Returns whether the mean of a sample is close to normal. It is not while a few outcomes make up
   * the variance, since the sample then often lacks such outcomes.
   *
   * @param sampled the number of these outcomes that are in the sample
   */
  boolean hasNormalMean(long sampled) {
    double farthest = Math.max(max - mean, mean - min);
    return farthest * farthest < LARGEST_SQUARE * squares * sampled / count;
  }
}
