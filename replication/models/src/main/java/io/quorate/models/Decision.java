package io.quorate.models;

/** The next action in the trial of a model version. */
sealed interface Decision {
  /** Changes nothing. */
  record Wait(String progress) implements Decision {}

  /** Lets other replicas load the candidate. */
  record Widen(Wave wave) implements Decision {}

  /** Gives the candidate its next share of the users. */
  record Advance() implements Decision {}

  /** Records that a version on probation has answered calls. */
  record Tried() implements Decision {}

  /** Ends the probation. */
  record Pass() implements Decision {}

  /** Takes all users away from the version. */
  record RollBack(String reason) implements Decision {}
}
