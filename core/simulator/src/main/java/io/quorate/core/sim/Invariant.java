package io.quorate.core.sim;

/** A condition that must hold at every moment of a simulation. */
@FunctionalInterface
public interface Invariant {
  /**
   * Throws an {@link AssertionError}, or any other exception, if it does not hold. Must not change
   * anything.
   */
  void verify();
}
