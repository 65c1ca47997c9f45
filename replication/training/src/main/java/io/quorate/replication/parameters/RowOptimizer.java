package io.quorate.replication.parameters;

/**
 * Computes the new values of a row from its gradients. The gradients of all examples of a step are
 * summed first, and divided by their weight. Immutable.
 */
public abstract sealed class RowOptimizer permits RowSgd, RowAdagrad, RowAdam {
  final double rate;

  RowOptimizer(double rate) {
    if (!(rate > 0) || Double.isInfinite(rate)) {
      throw new IllegalArgumentException("rate must be more than 0 and finite, was " + rate);
    }
    this.rate = rate;
  }

  /**
   * Stochastic gradient descent, without state.
   *
   * @param rate finite, above 0
   * @throws IllegalArgumentException if the rate is invalid
   */
  public static RowOptimizer sgd(double rate) {
    return new RowSgd(rate);
  }

  /**
   * Adagrad with one sum for the whole row, the mean of its squares: one float of state per row.
   *
   * @param rate finite, above 0
   * @throws IllegalArgumentException if the rate is invalid
   * @see <a href="https://jmlr.org/papers/v12/duchi11a.html">Duchi et al. 2011</a>
   */
  public static RowOptimizer adagrad(double rate) {
    return new RowAdagrad(rate);
  }

  /**
   * Adam with the usual decay rates 0.9 and 0.999. A row without a gradient for some steps moves as
   * it would if all rows were updated in each step. Two floats of state for each float of the row.
   *
   * @param rate finite, above 0
   * @throws IllegalArgumentException if the rate is invalid
   * @see <a href="https://arxiv.org/abs/1412.6980">Kingma and Ba 2015, algorithm 1</a>
   */
  public static RowOptimizer adam(double rate) {
    return new RowAdam(rate);
  }

  /** Equal for the same rule and rate, so that two descriptions of one table are equal. */
  @Override
  public final boolean equals(Object other) {
    return other instanceof RowOptimizer that && getClass() == that.getClass() && rate == that.rate;
  }

  @Override
  public final int hashCode() {
    return toString().hashCode();
  }
}
