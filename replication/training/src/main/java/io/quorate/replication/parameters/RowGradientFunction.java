package io.quorate.replication.parameters;

import io.quorate.replication.training.BatchSource;
import io.quorate.replication.training.GradientFunction;
import io.quorate.replication.training.Loss;
import io.quorate.replication.training.StepContext;

/**
 * A model with tables: names the rows that a batch needs, and computes their gradients together
 * with those of the other parameters. Pure, like a {@link GradientFunction}, and called in the same
 * way.
 *
 * @param <B> the type of batches from {@link BatchSource}
 */
public interface RowGradientFunction<B> {
  /** Names the rows that {@link #compute} will use. */
  void keys(B batch, RowKeys keys);

  /**
   * Adds the sums of the gradients of the batch's examples to {@code gradientSum} and to {@link
   * Rows#gradientSums}.
   *
   * @param parameters the parameters that all workers have in full, as for {@link
   *     GradientFunction#compute}
   * @return the sums of the losses and of the weights of all examples
   * @throws Exception as for {@link GradientFunction#compute}
   */
  Loss compute(float[] parameters, B batch, Rows rows, float[] gradientSum, StepContext context)
      throws Exception;
}
