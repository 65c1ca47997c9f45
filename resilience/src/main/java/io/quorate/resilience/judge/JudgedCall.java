package io.quorate.resilience.judge;

/**
 * A future whose source rates the call's target by the outcome. A guard whose time is up fails such
 * a future with the time-out, because a cancellation would hide that the target was too slow.
 */
public interface JudgedCall {
  /** The number of dependent stages that the source itself has attached. */
  int ownDependents();
}
