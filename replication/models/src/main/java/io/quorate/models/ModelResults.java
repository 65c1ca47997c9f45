package io.quorate.models;

import java.time.Instant;
import java.util.List;
import java.util.OptionalDouble;

/**
 * The stored evidence about the versions of a model.
 *
 * @param outcomes two rows for each of the last 20 or more trials with outcomes: the oldest trial
 *     first, and its stable version first. A version without outcomes has no row
 * @param gates the last decision of a gate or an operator, for each kept version that has one
 * @since 0.5.0
 */
public record ModelResults(List<Outcomes> outcomes, List<Gate> gates) {
  /**
   * The outcomes of one version in one trial.
   *
   * @param release the number of the release or split
   * @param isRunning false if the figures are final
   * @param count all reported outcomes
   * @param mean the mean of the answers that can be compared: their outcomes have had time to
   *     arrive, and both versions had users. Until there are enough, the mean of all outcomes
   * @param margin half of the 95 % confidence interval of the mean; empty while the outcomes are
   *     too few, too skewed or too incomplete for it to hold
   */
  public record Outcomes(
      long release,
      boolean isRunning,
      String version,
      long count,
      double mean,
      OptionalDouble margin) {}

  /** The state of a version at its gate. The order is stored. */
  public enum Decision {
    PASSED,
    REFUSED,
    OVERRIDDEN
  }

  /**
   * The last decision about one version at a gate.
   *
   * @param detail a sentence with the scores, or with the origin of an override
   * @param score empty if no gate has scored the version since Quorate 0.5.0
   * @param mainScore the score of the main version then; empty if there was none
   */
  public record Gate(
      String version,
      Decision decision,
      Instant time,
      String detail,
      OptionalDouble score,
      OptionalDouble mainScore) {}

  public ModelResults {
    outcomes = List.copyOf(outcomes);
    gates = List.copyOf(gates);
  }
}
