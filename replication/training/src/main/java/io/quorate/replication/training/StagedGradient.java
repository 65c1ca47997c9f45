package io.quorate.replication.training;

import java.util.concurrent.CompletableFuture;

/**
 * A model whose gradients need more than the parameters: data is fetched before the computation, or
 * sent to other nodes before the result counts. No thread waits meanwhile.
 *
 * <p>The other requirements are those of {@link GradientFunction}: pure, sometimes computed twice,
 * and called by the threads of a worker's lanes.
 *
 * @param <B> the type of batches from {@link BatchSource}
 */
public interface StagedGradient<B> {
  /** A computation whose data has been fetched. */
  interface Stage {
    /**
     * Computes the gradients.
     *
     * @param parameters as for {@link GradientFunction#compute}
     * @param gradientSum as for {@link GradientFunction#compute}
     * @return the sums of the losses and of the weights of all examples
     * @throws Exception as for {@link GradientFunction#compute}
     */
    Loss compute(float[] parameters, float[] gradientSum) throws Exception;

    /**
     * Sends data to other nodes. Called once after {@link #compute}. The result counts from the
     * moment the future completes; if the future fails, the work fails.
     */
    CompletableFuture<Void> settle();
  }

  /**
   * Starts to fetch the data for {@code batch}.
   *
   * @param context check {@link StepContext#cancelled} to stop long work
   * @return fails if the data is not available, in which case the work fails; or with {@link
   *     java.util.concurrent.CancellationException} if another worker has completed the work
   *     meanwhile
   * @throws Exception as for {@link GradientFunction#compute}
   */
  CompletableFuture<Stage> begin(B batch, StepContext context) throws Exception;
}
