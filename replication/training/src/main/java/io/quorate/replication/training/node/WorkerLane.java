package io.quorate.replication.training.node;

import io.quorate.core.Environment;
import io.quorate.core.argument.Text;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.future.FutureCombinators;
import io.quorate.core.lifecycle.Scope;
import io.quorate.replication.training.GradientCodec;
import io.quorate.replication.training.Loss;
import io.quorate.replication.training.TrainingException;
import io.quorate.replication.training.core.ByteArraySlice;
import io.quorate.replication.training.core.PeerMessage;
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
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A lane of a worker: requests work, computes it on its own thread, submits the result, and
 * repeats. After any failure it requests work again, with a delay.
 */
final class WorkerLane<B> {
  private static final Logger log = LoggerFactory.getLogger(WorkerLane.class);
  private static final long PAUSE_NANOS = 50_000_000;
  private static final int MAX_REASON = 500;
  private static final int MAX_CAUSES = 20;

  private final Environment environment;
  private final Scope loop;
  private final MasterLink link;
  private final ShardComputer<B> computer;
  private final int lane;
  private final Consumer<Optional<Throwable>> ending;
  private final GradientLaneStages stages;
  private final Executor threads;
  private WorkerReplica replica;

  /** The replica's array that this turn uses for its gradient. */
  private Optional<float[]> borrowed = Optional.empty();

  /** The request for the next task, if it has left with the last result. */
  private Optional<MasterLink.EarlyPoll> early = Optional.empty();

  /** Counts the ended turns. A turn outlasts its work if a cancelled gradient keeps running. */
  private long turns;

  private volatile boolean stopped;
  private volatile Optional<Work> current = Optional.empty();

  /**
   * {@code ending} is called when the job is over, or when the master has rejected this worker for
   * good.
   */
  WorkerLane(
      Environment environment,
      Scope loop,
      MasterLink link,
      ShardComputer<B> computer,
      GradientLaneStages stages,
      int lane,
      Consumer<Optional<Throwable>> ending) {
    this.environment = environment;
    this.loop = loop;
    this.link = link;
    this.computer = computer;
    this.stages = stages;
    this.lane = lane;
    this.ending = ending;
    this.threads = environment.blockingExecutor("training-" + link.options().job() + "-" + lane);
  }

  void open(WorkerReplica replica) {
    this.replica = replica;
    begin();
  }

  private void begin() {
    if (stopped) {
      return;
    }
    Optional<MasterLink.EarlyPoll> sent = early;
    early = Optional.empty();
    FutureCombinators.begun(
            () -> link.joined().thenCompose(joined -> link.poll(lane, sent)).thenCompose(this::act))
        .whenComplete((outcome, failure) -> next(failure));
  }

  void stop() {
    stopped = true;
    current = Optional.empty();
  }

  private void next(Throwable failure) {
    turns++;
    borrowed.ifPresent(replica::giveBack);
    borrowed = Optional.empty();
    current = Optional.empty();
    if (stopped) {
      return;
    }
    if (failure == null) {
      begin();
      return;
    }
    early = Optional.empty();
    Throwable cause = FailureInspector.cause(failure);
    if (cause instanceof MasterLink.RejectedWorkerException) {
      ending.accept(Optional.of(new TrainingException(cause.getMessage(), cause)));
      return;
    }
    if (cause instanceof MasterLink.OverException) {
      begin();
      return;
    }
    if (cause instanceof Error) {
      log.error("work failed, retrying node={} lane={}", environment.self(), lane, cause);
    } else {
      log.debug("retrying node={} lane={}", environment.self(), lane, cause);
    }
    // A late answer is no reason to join again: the master says so if it has lost this worker.
    link.warnIfAlone(cause);
    loop.schedule(PAUSE_NANOS, this::begin);
  }

  private CompletableFuture<Void> act(TrainingMessage answer) {
    if (answer instanceof TrainingMessage.Task task) {
      return work(task, Optional.empty());
    }
    if (answer instanceof PeerMessage.Supplied supplied) {
      return work(supplied.task(), Optional.of(supplied.parameters()));
    }
    if (answer instanceof TrainingMessage.JoinAgain) {
      link.leave();
    } else if (answer instanceof TrainingMessage.Finished) {
      ending.accept(Optional.empty());
    } else if (!(answer instanceof TrainingMessage.Idle)) {
      return CompletableFuture.failedFuture(
          new TrainingException("master answered a poll with " + answer));
    }
    return CompletableFuture.completedFuture(null);
  }

  private CompletableFuture<Void> work(
      TrainingMessage.Task task, Optional<ByteArraySlice> parameters) {
    Work work = task.work();
    current = Optional.of(work);
    keepAlive(work, turns);
    return replica
        .begin(task)
        .thenCompose(
            entered -> work(task, link.model(task.version(), task.round() > 0, parameters)));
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

  private CompletableFuture<Void> tellOfFailure(Work work, Throwable failure) {
    String problem = withCause(failure);
    log.warn(
        "gradient failed node={} step={} shard={} reason={} rows={}",
        environment.self(),
        work.step(),
        work.shard(),
        problem,
        computer.lastBatch());
    log.debug("gradient failed node={}", environment.self(), failure);
    String reason = Text.excerpt(problem, MAX_REASON);
    return link.ask(new TrainingMessage.Failed(work, reason)).handle((told, unheard) -> null);
  }

  /** The failure and its first cause: the message for a missing file is often only its path. */
  private static String withCause(Throwable failure) {
    Throwable first = failure;
    for (int depth = 0; depth < MAX_CAUSES && first.getCause() != null; depth++) {
      first = first.getCause();
    }
    String text = FailureInspector.text(failure);
    String cause = FailureInspector.text(first);
    return text.contains(cause) ? text : text + " (" + cause + ")";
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
          if (stopped) {
            // The failure of a cancelled gradient must not make the job return to its anchor.
            done.complete(Optional.empty());
          } else if (failure == null) {
            link.remember(work.step(), work.shard(), residual, computed.residual());
            done.complete(Optional.of(computed));
          } else if (!isCurrent(work)) {
            // Cancelled work may throw anything.
            done.complete(Optional.empty());
          } else {
            tellOfFailure(work, failure).thenRun(() -> done.complete(Optional.empty()));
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
      return link.deliver(work, computed, () -> isCurrent(work), () -> early = link.pollAfter(work))
          .thenRun(() -> {});
    }
    Loss loss = computed.loss();
    CompletableFuture<Void> added =
        replica.report(
            new PeerMessage.Ready(work, task.round(), loss.sum(), loss.weight(), computed.crc()),
            borrowed.get());
    borrowed = Optional.empty();
    early = link.pollAfter(work);
    return added;
  }

  /** Tells the master that this worker is alive until the turn ends; learns of obsolete work. */
  private void keepAlive(Work work, long turn) {
    long period = link.options().limits().workerTimeout().toNanos() / 4;
    loop.schedule(
        period,
        () -> {
          if (turn == turns && !stopped) {
            link.ask(new TrainingMessage.Busy(work))
                .whenComplete((answer, failure) -> {
                  if (answer instanceof TrainingMessage.Finished) {
                    ending.accept(Optional.empty());
                  } else if (isOver(answer) && isCurrent(work)) {
                    current = Optional.empty();
                  } else if (failure != null) {
                    lookForMaster(work);
                  }
                });
            keepAlive(work, turn);
          }
        });
  }

  private static boolean isOver(TrainingMessage answer) {
    return answer instanceof TrainingMessage.Stale || answer instanceof TrainingMessage.JoinAgain;
  }

  /**
   * Looks for another master, since this one does not answer. Work that waits for other nodes might
   * otherwise wait for ever.
   */
  private void lookForMaster(Work work) {
    link.joined()
        .thenRun(() -> {
          if (link.term() != work.term() && isCurrent(work)) {
            current = Optional.empty();
          }
        });
  }

  private boolean isCurrent(Work work) {
    return current.isPresent() && current.get().equals(work);
  }
}
