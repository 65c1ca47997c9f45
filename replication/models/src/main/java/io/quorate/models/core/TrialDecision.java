package io.quorate.models.core;

/** The next action in the trial of a model version. */
public sealed interface TrialDecision {
  /** Changes nothing. */
  record Wait(String progress) implements TrialDecision {}

  /** Lets other replicas load the candidate. */
  record Widen(RolloutWave wave) implements TrialDecision {}

  /** Gives the candidate its next share of the users. */
  record Advance() implements TrialDecision {}

  /** Records that a version on probation has answered calls. */
  record Tried() implements TrialDecision {}

  /** Ends the probation. */
  record Pass() implements TrialDecision {}

  /** Takes all users away from the version. */
  record RollBack(String reason) implements TrialDecision {}
}
