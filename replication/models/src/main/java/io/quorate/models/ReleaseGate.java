package io.quorate.models;

import io.quorate.resilience.serving.Model;
import java.time.Duration;
import java.util.Objects;

/**
 * A comparison on held-out data that a version must pass before any user gets it.
 *
 * <p>A score that is NaN or infinite fails even a model's first version. If the main version
 * rejects the scorer's inputs with an {@link IllegalArgumentException}, the release is refused,
 * unless its plan allows a change of signature. {@link ModelRegistry#results} has both scores.
 *
 * <p>A refused version gets no users, even from a call without a gate, until it passes a gate or
 * {@link ModelRegistry#overrideGate} is called. A rollback may still return to it.
 *
 * @param scorer scores the new version, and then the main one
 * @param tolerance the fraction of the main version's score that the new one may lose; at least 0
 * @param timeout the time for loading and scoring both versions; at most a year
 * @since 0.4.0
 */
public record ReleaseGate<I, O>(Scorer<I, O> scorer, double tolerance, Duration timeout) {
  /** Scores a loaded model. Higher is better, so negate a loss. May block and throw. */
  @FunctionalInterface
  public interface Scorer<I, O> {
    /**
     * Receives the object that the loader has returned. It serves no user, and is closed after this
     * call. No server runs it, so call {@link Model#checkAnswer} if the model relies on that check.
     */
    double score(Model<I, O> model) throws Exception;
  }

  public ReleaseGate {
    Objects.requireNonNull(scorer, "scorer");
    if (!(tolerance >= 0 && Double.isFinite(tolerance))) {
      throw new IllegalArgumentException("tolerance must be at least 0, was " + tolerance);
    }
    ReleaseOptions.requireSpan("timeout", Objects.requireNonNull(timeout, "timeout"));
  }

  /** Creates a gate with a tolerance of 1 % and a timeout of an hour. */
  public static <I, O> ReleaseGate<I, O> of(Scorer<I, O> scorer) {
    return new ReleaseGate<>(scorer, 0.01, Duration.ofHours(1));
  }

  public ReleaseGate<I, O> withTolerance(double tolerance) {
    return new ReleaseGate<>(scorer, tolerance, timeout);
  }

  public ReleaseGate<I, O> withTimeout(Duration timeout) {
    return new ReleaseGate<>(scorer, tolerance, timeout);
  }

  /** Returns whether a version passes. A main version without a finite score sets no standard. */
  boolean admits(double score, double mainScore) {
    return Double.isFinite(score)
        && (!Double.isFinite(mainScore) || score >= mainScore - tolerance * Math.abs(mainScore));
  }
}
