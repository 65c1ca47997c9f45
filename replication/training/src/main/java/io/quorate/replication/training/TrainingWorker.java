package io.quorate.replication.training;

import io.quorate.core.Environment;
import io.quorate.core.Lifecycle;
import io.quorate.replication.training.node.WorkerDriver;
import java.util.concurrent.CompletableFuture;

/**
 * A node that computes gradients for a job. It may start before the master, stop at any time, and
 * be many; a new master is found by asking who it is. Safe for use by many threads.
 *
 * <p>Needs memory for the parameters, and for each lane for a gradient and an encoded result; with
 * local steps for two vectors more, and with a stateful codec for a residual of each of its shards.
 * If the workers add the gradients, it also holds the sums of its shards and the optimizer's state,
 * as far as the node's memory budget allows.
 */
public final class TrainingWorker implements Lifecycle {
  private final WorkerDriver driver;

  TrainingWorker(WorkerDriver driver) {
    this.driver = driver;
  }

  /**
   * Returns a builder for a worker.
   *
   * @param environment of this node; on one node there is one master or worker of a job
   * @param options the same as the master's, else it refuses this worker
   * @param function computes gradients
   * @param batches the data
   */
  public static <B> WorkerBuilder<B> builder(
      Environment environment,
      TrainingOptions options,
      GradientFunction<B> function,
      BatchSource<B> batches) {
    return new WorkerBuilder<>(environment, options, function, batches);
  }

  /**
   * Returns a builder for a worker that keeps the model's state in {@code replica}. Pass it to
   * {@link TrainingJob#open}, with a master that has no {@linkplain MasterBuilder#initial initial
   * parameters}. Close the replica after the job has {@linkplain TrainingJob#ended ended}.
   *
   * @since 0.5.0
   */
  public static <B> WorkerBuilder<B> builder(
      Environment environment,
      TrainingOptions options,
      Replica<B> replica,
      BatchSource<B> batches) {
    return new WorkerBuilder<>(environment, options, replica, batches);
  }

  /**
   * Makes a worker whose gradients need more than the parameters.
   *
   * @param environment of this node; on one node there is one master or worker of a job
   * @param options the same as the master's, else it refuses this worker; not with {@link
   *     SyncPolicy.LocalSgd}
   * @param gradient computes gradients
   * @param batches the data
   * @throws IllegalArgumentException if the policy is {@link SyncPolicy.LocalSgd}
   */
  public static <B> WorkerBuilder<B> staged(
      Environment environment,
      TrainingOptions options,
      StagedGradient<B> gradient,
      BatchSource<B> batches) {
    return new WorkerBuilder<>(environment, options, gradient, batches);
  }

  /**
   * Completes when the master says that the job is over, even if it failed, or after {@link
   * #close}, also that of the environment. Dependent actions may block. Fails with {@link
   * TrainingException} if the master refuses this worker. To cancel the future changes nothing.
   */
  @Override
  public CompletableFuture<Void> ended() {
    return driver.finished();
  }

  /**
   * Completes once a master has accepted this worker. Fails as {@link #ended} does, or with {@link
   * io.quorate.core.RefusedException} if the worker ends first.
   */
  @Override
  public CompletableFuture<Void> ready() {
    return driver.ready();
  }

  /**
   * Closes this worker, and completes once the master has been informed or did not answer.
   *
   * <p>Wait for the result to remove a worker without repeating a step.
   */
  @Override
  public CompletableFuture<Void> shutdown() {
    return driver.close();
  }

  /**
   * Stops working, soon after it returns; the master gives what was under way to others. A gradient
   * that is being computed is not interrupted, but told by {@link StepContext#cancelled}. May be
   * called twice, from any thread. With a stateful codec, the worker first hands its residuals to
   * the master, so that no step is repeated: wait for {@link #ended} before the process exits.
   */
  @Override
  public void close() {
    driver.close();
  }
}
