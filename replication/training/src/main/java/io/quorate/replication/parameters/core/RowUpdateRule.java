package io.quorate.replication.parameters.core;

import io.quorate.replication.parameters.RowOptimizer;

/**
 * The update rule behind a {@link RowOptimizer}, called by the code that stores the rows. This
 * interface is separate because users should not see its methods, and the sealed class and its
 * subclasses must share a package.
 */
public interface RowUpdateRule {
  /** The number of floats of state for a row of {@code width}; initially all zero. */
  int stateFloats(int width);

  /**
   * Updates a row.
   *
   * @param row contains the values from {@code at} on, followed by the state
   * @param sum contains the sum of the gradients from {@code sumAt} on
   * @param scale the factor that turns the sum into the mean
   * @param step the step of the gradient, from 0 on
   * @param rested the number of steps without a gradient before it
   */
  void apply(
      float[] row, int at, int width, float[] sum, int sumAt, float scale, long step, long rested);

  /** Returns whether the values of a row keep changing while it has no gradient. */
  default boolean movesOn() {
    return false;
  }

  /** Writes the values after {@code rested} steps without a gradient, up to {@code step}. */
  default void look(
      float[] row, int at, int width, float[] out, int outAt, long step, long rested) {
    System.arraycopy(row, at, out, outAt, width);
  }
}
