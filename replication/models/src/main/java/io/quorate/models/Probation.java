package io.quorate.models;

import java.util.Optional;
import java.util.Set;

/**
 * The trial of a version that has all users.
 *
 * @param tried true once the version has answered calls
 */
record Probation(TrialId trial, ReleaseOptions options, boolean tried) {
  boolean appliesTo(Optional<String> main, Set<String> versions) {
    return main.equals(Optional.of(trial.version()))
        && !trial.version().equals(trial.stable())
        && versions.contains(trial.stable());
  }

  Probation asTried() {
    return new Probation(trial, options, true);
  }

  /** The probation of an untried version that becomes the main one again. */
  Probation resumedBy(String version) {
    return new Probation(new TrialId(trial.release(), version, trial.stable()), options, false);
  }
}
