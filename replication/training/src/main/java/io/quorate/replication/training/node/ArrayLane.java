package io.quorate.replication.training.node;

import io.quorate.core.Environment;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.lifecycle.Scope;
import io.quorate.replication.training.GradientCodec;
import io.quorate.replication.training.core.ByteArraySlice;
import io.quorate.replication.training.core.ShardComputer;
import io.quorate.replication.training.core.TrainingMessage;
import io.quorate.replication.training.core.TrainingMessage.Work;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;

/** A lane of a job on arrays: fetches the parameters, and calls the gradient function. */
final class ArrayLane<B> extends WorkerLane {
  private final ShardComputer<B> computer;
  private final GradientLaneStages stages;
  private final Executor threads;
  private WorkerReplica replica;

  /** The replica's array that this turn uses for its gradient. */
  private Optional<float[]> borrowed = Optional.empty();

  ArrayLane(
      Environment environment,
      Scope loop,
      MasterLink link,
      ShardComputer<B> computer,
      GradientLaneStages stages,
      int lane,
      Consumer<Optional<Throwable>> ending) {
    super(environment, loop, link, lane, ending);
    this.computer = computer;
    this.stages = stages;
    this.threads = environment.blockingExecutor("training-" + link.options().job() + "-" + lane);
  }

  void open(WorkerReplica replica) {
    this.replica = replica;
    begin();
  }

  @Override
  String lastBatch() {
    return computer.lastBatch();
  }

  @Override
  CompletableFuture<Void> perform(TrainingMessage.Task task, Optional<ByteArraySlice> parameters) {
    return replica
        .begin(task)
        .thenCompose(entered -> work(task, model(task, parameters)))
        .whenComplete((done, failure) -> {
          borrowed.ifPresent(replica::giveBack);
          borrowed = Optional.empty();
        });
  }

  private SharedModel model(TrainingMessage.Task task, Optional<ByteArraySlice> supplied) {
    if (task.round() > 0 && computer.onlyCopiesParameters()) {
      link.borrowModel(task.version());
    }
    return link.model(task.version(), task.round() > 0, supplied);
  }

  private CompletableFuture<Void> work(TrainingMessage.Task task, SharedModel model) {
    Work work = task.work();
    return begin(work)
        .thenCompose(begun -> begun ? compute(task, model) : none())
        .whenComplete((result, failure) -> model.release())
        .thenCompose(result -> result.isEmpty() ? none() : settle(work, result))
        .thenCompose(result -> handIn(task, result));
  }

  private static CompletableFuture<Optional<ShardComputer.Computed>> none() {
    return CompletableFuture.completedFuture(Optional.empty());
  }

  /** Fetches the data that the work needs beside the parameters; false if it is not available. */
  private CompletableFuture<Boolean> begin(Work work) {
    if (stages == GradientLaneStages.NONE) {
      return CompletableFuture.completedFuture(true);
    }
    return runStage(work, () -> stages.begin(work, () -> !isCurrent(work)));
  }

  /** Sends the data that other nodes need before the result may count. */
  private CompletableFuture<Optional<ShardComputer.Computed>> settle(
      Work work, Optional<ShardComputer.Computed> result) {
    if (stages == GradientLaneStages.NONE) {
      return CompletableFuture.completedFuture(result);
    }
    return runStage(work, stages::settle).thenApply(settled -> settled ? result : Optional.empty());
  }

  private CompletableFuture<Boolean> runStage(Work work, Callable<CompletableFuture<Void>> stage) {
    return onThread(stage)
        .thenCompose(begun -> begun)
        .handleAsync((done, failure) -> failure, loop)
        .thenCompose(failure -> isDone(work, failure));
  }

  /**
   * Returns whether {@code work} can continue. Reports a failure to the master, unless the work is
   * obsolete.
   */
  private CompletableFuture<Boolean> isDone(Work work, Throwable failure) {
    if (failure == null) {
      return CompletableFuture.completedFuture(true);
    }
    Throwable cause = FailureInspector.cause(failure);
    return isCurrent(work) && !(cause instanceof CancellationException)
        ? tellOfFailure(work, cause).thenApply(told -> false)
        : CompletableFuture.completedFuture(false);
  }

  /** Runs users' code on this lane's thread; the future completes on the loop. */
  private <T> CompletableFuture<T> onThread(Callable<T> code) {
    return loop.blocking(threads, code);
  }

  private CompletableFuture<Optional<ShardComputer.Computed>> compute(
      TrainingMessage.Task task, SharedModel model) {
    Work work = task.work();
    return model
        .arrived()
        .thenCombine(
            link.residualOf(work.step(), work.shard()),
            (values, residual) -> compute(task, values, residual))
        .thenCompose(computed -> computed);
  }

  private CompletableFuture<Optional<ShardComputer.Computed>> compute(
      TrainingMessage.Task task, float[] model, float[] residual) {
    Work work = task.work();
    CompletableFuture<Optional<ShardComputer.Computed>> done = new CompletableFuture<>();
    GradientCodec residualCodec =
        task.exact() ? GradientCodec.dense() : link.options().codec().residualCodec();
    Optional<GradientCodec> handedIn = Optional.of(residualCodec).filter(any -> task.checkpoint());
    BooleanSupplier cancelled = () -> !isCurrent(work);
    Optional<float[]> vector = replica.borrow(task);
    borrowed = vector;
    onThread(() ->
            vector.isPresent()
                ? computer.compute(work, model, vector.get(), cancelled)
                : computer.compute(work, model, residual, handedIn, cancelled))
        .whenComplete((computed, failure) -> {
          if (isStopped()) {
            // The failure of a cancelled gradient must not make the job return to its anchor.
            done.complete(Optional.empty());
          } else if (failure == null) {
            link.remember(work.step(), work.shard(), residual, computed.residual());
            done.complete(Optional.of(computed));
          } else if (!isCurrent(work)) {
            // Cancelled work may throw anything.
            done.complete(Optional.empty());
          } else {
            tellOfFailure(work, failure)
                .whenComplete((told, never) -> done.complete(Optional.empty()));
          }
        });
    return done;
  }

  private CompletableFuture<Void> handIn(
      TrainingMessage.Task task, Optional<ShardComputer.Computed> result) {
    Work work = task.work();
    if (result.isEmpty() || !isCurrent(work)) {
      return CompletableFuture.completedFuture(null);
    }
    ShardComputer.Computed computed = result.get();
    if (borrowed.isEmpty()) {
      return link.deliver(work, computed, () -> isCurrent(work), () -> pollAfter(work))
          .thenRun(() -> {});
    }
    Optional<RoundSums<float[]>> sums = replica.sumsOf(task);
    if (sums.isEmpty()) {
      return CompletableFuture.completedFuture(null);
    }
    float[] gradient = borrowed.get();
    borrowed = Optional.empty();
    // The next gradient reuses the array that an addition frees.
    return sums.get()
        .offer(
            work.shard(),
            gradient,
            reportReady(work, task.round(), computed.loss(), computed.crc()))
        .thenCompose(judged -> sums.get().settled(gradient));
  }
}
