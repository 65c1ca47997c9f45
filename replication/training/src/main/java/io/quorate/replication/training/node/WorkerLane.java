package io.quorate.replication.training.node;

import io.quorate.core.Environment;
import io.quorate.core.argument.Text;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.future.FutureCombinators;
import io.quorate.core.lifecycle.Scope;
import io.quorate.replication.training.BatchSource;
import io.quorate.replication.training.Loss;
import io.quorate.replication.training.TrainingException;
import io.quorate.replication.training.core.ByteArraySlice;
import io.quorate.replication.training.core.PeerMessage;
import io.quorate.replication.training.core.TrainingMessage;
import io.quorate.replication.training.core.TrainingMessage.Work;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A lane of a worker: requests work, computes it on its own thread, submits the result, and
 * repeats. After any failure it requests work again, with a delay.
 */
abstract sealed class WorkerLane permits ArrayLane, ReplicaLane {
  private static final Logger log = LoggerFactory.getLogger(WorkerLane.class);
  private static final long PAUSE_NANOS = 50_000_000;
  private static final int MAX_REASON = 500;
  private static final int MAX_CAUSES = 20;

  private final Environment environment;
  final Scope loop;
  final MasterLink link;
  private final int lane;
  private final Consumer<Optional<Throwable>> ending;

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
      int lane,
      Consumer<Optional<Throwable>> ending) {
    this.environment = environment;
    this.loop = loop;
    this.link = link;
    this.lane = lane;
    this.ending = ending;
  }

  /** Computes {@code task} and submits its result. */
  abstract CompletableFuture<Void> perform(
      TrainingMessage.Task task, Optional<ByteArraySlice> parameters);

  /** The call of {@link BatchSource#batch} that returns the rows of the last gradient. */
  abstract String lastBatch();

  /** Requests the next task. */
  CompletableFuture<TrainingMessage> poll(Optional<MasterLink.EarlyPoll> sent) {
    return link.poll(lane, sent);
  }

  /** The master no longer wants the present work. */
  void cancel() {
    current = Optional.empty();
  }

  /** The time between two signs of life of a lane that does not poll. */
  final long heartbeatNanos() {
    return link.options().limits().workerTimeout().toNanos() / 4;
  }

  final void begin() {
    if (stopped) {
      return;
    }
    Optional<MasterLink.EarlyPoll> sent = early;
    early = Optional.empty();
    FutureCombinators.begun(
            () -> link.joined().thenCompose(joined -> poll(sent)).thenCompose(this::act))
        .whenComplete((outcome, failure) -> next(failure));
  }

  void stop() {
    stopped = true;
    current = Optional.empty();
  }

  private void next(Throwable failure) {
    turns++;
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
    return perform(task, parameters);
  }

  /** Requests the next task right behind the result of {@code done}. */
  final void pollAfter(Work done) {
    early = link.pollAfter(done);
  }

  /** Reports a gradient that stays at this worker; completes with whether it counts. */
  final CompletableFuture<Boolean> reportReady(Work work, long round, Loss loss, int crc) {
    // If the gradient counts but the answer is lost, the exchange fails and the step is repeated.
    CompletableFuture<Boolean> counts =
        link.ask(new PeerMessage.Ready(work, round, loss.sum(), loss.weight(), crc))
            .handle((answer, failure) -> answer instanceof TrainingMessage.Taken);
    pollAfter(work);
    return counts;
  }

  final boolean isStopped() {
    return stopped;
  }

  final CompletableFuture<Void> tellOfFailure(Work work, Throwable failure) {
    String problem = withCause(failure);
    log.warn(
        "gradient failed node={} step={} shard={} reason={} rows={}",
        environment.self(),
        work.step(),
        work.shard(),
        problem,
        lastBatch());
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

  /** Tells the master that this worker is alive until the turn ends; learns of obsolete work. */
  private void keepAlive(Work work, long turn) {
    loop.schedule(
        heartbeatNanos(),
        () -> {
          if (turn == turns && !stopped) {
            link.ask(new TrainingMessage.Busy(work))
                .whenComplete((answer, failure) -> {
                  if (answer instanceof TrainingMessage.Finished) {
                    ending.accept(Optional.empty());
                  } else if (isOver(answer) && isCurrent(work)) {
                    cancel();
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
            cancel();
          }
        });
  }

  final boolean isCurrent(Work work) {
    return current.isPresent() && current.get().equals(work);
  }
}
