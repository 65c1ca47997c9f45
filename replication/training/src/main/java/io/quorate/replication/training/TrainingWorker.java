package io.quorate.replication.training;

import io.quorate.core.Environment;
import io.quorate.core.Lifecycle;
import io.quorate.core.NodeId;
import io.quorate.replication.training.node.WorkerDriver;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;

/**
 * A node that computes gradients for a job. It may start before the master, stop at any time, and
 * be many; a new master is found by asking who it is. Safe for use by many threads.
 *
 * <p>Needs memory for the parameters, and for each lane for a gradient and an encoded result; with
 * local steps for two vectors more, and with a stateful codec for a residual of each of its shards.
 * If the workers add the gradients, it also holds the results of its shards until the step ends.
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
   * Starts to work. Returns at once. Closing {@code environment} stops it too, without a good-bye.
   *
   * @param environment of this node; on one node there is one master or worker of a job
   * @param options the same as the master's, else it refuses this worker
   * @param parameters how many there are; at least 1, and as many as the master has
   * @param function computes gradients; called by {@code parallelism} threads at once
   * @param batches the data; called by the same threads
   * @param master who leads the job now, as far as is known here; asked again and again, one call
   *     at a time, on a thread of its own. If it throws or returns null, that is as if nobody led
   * @param parallelism shards computed at once, each in a lane with a thread of its own; 1 to 256
   * @throws IllegalArgumentException if {@code parameters} or {@code parallelism} is out of its
   *     range
   * @throws IllegalStateException if this node has another master or worker of the job
   * @deprecated use {@link #builder}
   */
  @Deprecated
  public static <B> TrainingWorker start(
      Environment environment,
      TrainingOptions options,
      int parameters,
      GradientFunction<B> function,
      BatchSource<B> batches,
      Supplier<Optional<NodeId>> master,
      int parallelism) {
    return new TrainingWorker(
        WorkerDriver.start(
            environment,
            options,
            parameters,
            new WorkerDriver.Lanes<>(batches, data -> WorkerDriver.Lane.of(function, data)),
            master,
            parallelism));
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

  /** Closes this worker, and completes once the master has been informed or did not answer. */
  @Override
  public CompletableFuture<Void> shutdown() {
    return driver.close();
  }

  /**
   * The former name of {@link #ended}.
   *
   * @deprecated use {@link #ended}
   */
  @Deprecated
  public CompletableFuture<Void> finished() {
    return ended();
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
