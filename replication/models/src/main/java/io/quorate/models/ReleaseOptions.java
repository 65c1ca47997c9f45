package io.quorate.models;

import java.time.Duration;
import java.util.Arrays;
import java.util.List;

/**
 * The plan of one release. It is stored with the release, so any node can continue it.
 *
 * <p>A version is rolled back if half of a wave fails to load it, once at least three replicas or
 * all of them have tried. It is also rolled back if it crashes beyond the fleet's usual rate, or
 * causes two outages of most replicas.
 *
 * <p>Failures count if the version fails more often than the stable one on the same inputs, at odds
 * of 10,000 to one. With few calls, it suffices that most calls of a wave or step have failed once
 * {@code patience} has passed. An answer with more NaNs or infinities than the other version's is a
 * failure.
 *
 * <p>A version is too slow if it takes over {@code maxSlowdown} times as long as the stable one and
 * 5 ms more, for at least 1 % of all or of the recent inputs. It is saturated if 5 % of the callers
 * wait {@code maxSlowdown} times as long as they would with the stable version.
 *
 * <p>NaNs and infinities are counted in each output, so NaN in the input counts against neither
 * version. Negative infinity counts only if the output has no finite number left, so a version may
 * mask more logits. The same holds for an output whose shape has changed. An output with a new name
 * counts only if the whole answer has no finite number. The caller gets the stable version's answer
 * instead of one with more such values, unless the stable version gives them in over a fifth of its
 * own answers.
 *
 * <p>The search covers tensors and numbers, also within four levels of arrays, collections, maps,
 * optionals and records. If the answer itself is of another class, the search covers its {@code
 * float} and {@code double} fields, boxed or not, and its arrays of them. Such an array may be a
 * table of the model, so it counts only if it has no finite number. The search follows no other
 * field, and skips those that are {@code transient} or that their module hides.
 *
 * <p>A field of a list's items counts only if it has no finite number in any item. Native memory is
 * not searched. To cover other answers, use records, or pass a check of answers to the registry.
 *
 * <p>If the registry's check rejects a tensor whose NaN stems from NaN in the input, that is the
 * caller's error.
 *
 * <p>A model's first version is withdrawn only if replicas crash at least three times before one
 * process has answered 20 calls with it.
 *
 * <p>A signature is incompatible if it has other inputs, lacks an output, or changes a type, a
 * fixed dimension or a classifier's classes. If such a change is allowed, callers may get answers
 * with either signature until the probation ends. A first version that was withdrawn returns only
 * with {@code release}, and not with {@code releaseOnce}.
 *
 * <p>Orderly stops and lost links do not count as crashes, but a stop after a broken device does. A
 * crash counts against the version on probation even if another model in the process has caused it.
 * A version that is as fast on one input, but gains less from batches, is noticed only while it has
 * under half of the users. A wave waits for a quarter of {@code minCalls}, and at most {@code
 * stepTime} for more calls.
 *
 * @param steps the shares of users that the version gets before it gets all, in percent; ascending,
 *     0.01 to 100. Without steps, all users get the version as soon as it is loaded
 * @param stepTime the shortest duration of a step
 * @param minCalls the calls to the version that each step awaits, on all replicas together. A step
 *     ends without them if the model had no call for {@code stepTime}, or after {@code patience}
 * @param maxSlowdown the factor by which the version may be slower than the main version on the
 *     same input; at least 1. Differences of up to 5 ms do not count, and neither does one slow
 *     call in a hundred. The factor also limits the queue of a version that computes more slowly
 * @param patience the longest wait for replicas that are loading, and for the calls of a step
 * @param probationCalls the compared calls that the version must answer after it has got all users.
 *     Until then the previous version stays loaded, and can return by itself
 * @param probationTime the shortest probation. It lasts longer while the outcomes that have arrived
 *     are clearly lower. There is none if this and {@code probationCalls} are 0
 * @param allowsSignatureChange true if inputs and outputs may differ from those of the main version
 */
public record ReleaseOptions(
    List<Double> steps,
    Duration stepTime,
    int minCalls,
    double maxSlowdown,
    Duration patience,
    int probationCalls,
    Duration probationTime,
    boolean allowsSignatureChange) {
  private static final Duration LONGEST = Duration.ofDays(365);

  public ReleaseOptions {
    steps = List.copyOf(steps);
    double last = 0;
    for (double step : steps) {
      if (!(step > last && step >= 0.01 && step <= 100)) {
        throw new IllegalArgumentException(
            "steps must be ascending percentages of 0.01 to 100, were " + steps);
      }
      last = step;
    }
    requireSpan("stepTime", stepTime);
    requireSpan("patience", patience);
    if (minCalls < 0) {
      throw new IllegalArgumentException("minCalls must be at least 0, was " + minCalls);
    }
    if (!(maxSlowdown >= 1)) {
      throw new IllegalArgumentException("maxSlowdown must be at least 1, was " + maxSlowdown);
    }
    if (probationCalls < 0) {
      throw new IllegalArgumentException(
          "probationCalls must be at least 0, was " + probationCalls);
    }
    if (!probationTime.isZero()) {
      requireSpan("probationTime", probationTime);
    }
  }

  static void requireSpan(String name, Duration span) {
    if (span.isNegative() || span.isZero() || span.compareTo(LONGEST) > 0) {
      throw new IllegalArgumentException(
          name + " must be positive and at most a year, was " + span);
    }
  }

  /** 5, 25 and 50 %, each for 10 s and 200 calls; twice the latency; ten minutes of patience. */
  public static ReleaseOptions defaults() {
    return new ReleaseOptions(
        List.of(5.0, 25.0, 50.0),
        Duration.ofSeconds(10),
        200,
        2,
        Duration.ofMinutes(10),
        10_000,
        Duration.ofMinutes(10),
        false);
  }

  public ReleaseOptions withSteps(double... percents) {
    List<Double> next = Arrays.stream(percents).boxed().toList();
    return new ReleaseOptions(
        next,
        stepTime,
        minCalls,
        maxSlowdown,
        patience,
        probationCalls,
        probationTime,
        allowsSignatureChange);
  }

  public ReleaseOptions withStepTime(Duration stepTime) {
    return new ReleaseOptions(
        steps,
        stepTime,
        minCalls,
        maxSlowdown,
        patience,
        probationCalls,
        probationTime,
        allowsSignatureChange);
  }

  public ReleaseOptions withMinCalls(int minCalls) {
    return new ReleaseOptions(
        steps,
        stepTime,
        minCalls,
        maxSlowdown,
        patience,
        probationCalls,
        probationTime,
        allowsSignatureChange);
  }

  public ReleaseOptions withMaxSlowdown(double maxSlowdown) {
    return new ReleaseOptions(
        steps,
        stepTime,
        minCalls,
        maxSlowdown,
        patience,
        probationCalls,
        probationTime,
        allowsSignatureChange);
  }

  public ReleaseOptions withPatience(Duration patience) {
    return new ReleaseOptions(
        steps,
        stepTime,
        minCalls,
        maxSlowdown,
        patience,
        probationCalls,
        probationTime,
        allowsSignatureChange);
  }

  /**
   * Sets the calls and the time that end the probation together.
   *
   * @since 0.2.0
   */
  public ReleaseOptions withProbation(int calls, Duration time) {
    return new ReleaseOptions(
        steps, stepTime, minCalls, maxSlowdown, patience, calls, time, allowsSignatureChange);
  }

  /**
   * Allows or refuses a version whose signature would break callers of the main version.
   *
   * @since 0.2.0
   */
  public ReleaseOptions withSignatureChange(boolean allowed) {
    return new ReleaseOptions(
        steps, stepTime, minCalls, maxSlowdown, patience, probationCalls, probationTime, allowed);
  }
}
