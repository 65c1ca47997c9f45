package io.quorate.replication.training;

import java.util.List;

/**
 * The model, as training sees it: computes gradients of the loss over one batch.
 *
 * <p>Must be a pure function of its arguments: equal arguments give equal bits. All chance comes
 * from {@link StepContext#random}. It may be computed twice, on two machines; one answer counts.
 *
 * <p>Called by as many threads of a worker at once as it has lanes ({@link
 * WorkerBuilder#parallelism}), each with arrays of its own but for the parameters.
 *
 * @param <B> a batch, as {@link BatchSource} makes it
 */
@FunctionalInterface
public interface GradientFunction<B> {
  /**
   * Adds the sum, not the mean, of the gradients of the batch's examples to {@code gradientSum}.
   *
   * @param parameters all of them, shared by the worker's lanes: not to be modified, and not to be
   *     read after the call
   * @param batch of {@link StepContext#shard}; without examples, nothing is added
   * @param gradientSum as long as {@code parameters}; all zeros at first. An entry that is NaN or
   *     infinite at the end is a failure. Not to be used after the call
   * @param context where in the training this is, and whether it is still wanted
   * @return the sums of the examples' losses and of their weights; {@link Loss#NONE} if there are
   *     no examples
   * @throws Exception if this work has failed and had no effect. The master assigns it again, to
   *     another worker if there is one, until it has failed {@link
   *     TrainingOptions.Limits#maxFailures} times. An {@link Error} counts as well
   */
  Loss compute(float[] parameters, B batch, float[] gradientSum, StepContext context)
      throws Exception;

  /**
   * A digest of the values on which the gradients depend, and which neither training changes nor
   * the model's name covers. The master refuses a worker whose digest differs from the run's. A
   * function that wraps another should forward the call.
   *
   * @return at most 64 letters and digits; empty if nothing is compared
   * @since 0.4.0
   */
  default String frozenDigest() {
    return "";
  }

  /**
   * Returns whether the parameters contain a tensor twice. A new run then refuses clipping and
   * groups of parameters. A function that wraps another should forward the call.
   *
   * @since 0.4.0
   */
  default boolean repeatsParameters() {
    return false;
  }

  /**
   * The lengths of the tensors, in the order of the parameters. The built-in optimizers then skip a
   * tensor in each step in which its gradient has only zeros, so that it does not decay. To mark a
   * gradient of zeros as present, add {@link Float#MIN_VALUE} to one entry. A function that wraps
   * another should forward the call.
   *
   * @return positive lengths that add up to the number of parameters; empty to skip nothing
   * @since 0.5.0
   */
  default List<Integer> tensorLengths() {
    return List.of();
  }
}
