package io.quorate.models.core;

import io.quorate.models.ReleaseOptions;
import java.util.Optional;
import java.util.Set;

/**
 * The trial of a version that has all users. A first version has no stable one, and only crashes
 * withdraw it. Its probation ends once one process has given {@link #FIRST_ANSWERS} answers.
 *
 * @param tried true once the version has answered calls, and has not failed most of them
 * @param proven the last main version that was not on probation when it was replaced; empty if
 *     there is none
 */
public record Probation(TrialId trial, ReleaseOptions options, boolean tried, String proven) {
  public static final int FIRST_ANSWERS = 20;

  static boolean isRequiredBy(ReleaseOptions options) {
    return options.probationCalls() > 0 || !options.probationTime().isZero();
  }

  boolean appliesTo(Optional<String> main, Set<String> versions) {
    return main.equals(Optional.of(trial.version()))
        && !trial.version().equals(trial.stable())
        && (trial.stable().isEmpty() || versions.contains(trial.stable()));
  }

  public Probation asTried() {
    return new Probation(trial, options, true, proven);
  }

  /**
   * The probation of a version that was replaced during its own, and becomes the main one again.
   */
  Probation resumedBy(String version) {
    String stable = version.equals(trial.stable()) ? proven : trial.stable();
    return new Probation(new TrialId(trial.release(), version, stable), options, false, proven);
  }
}
