package io.quorate.replication.training.node;

import io.quorate.core.Environment;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.lifecycle.Scope;
import io.quorate.replication.training.BatchSource;
import io.quorate.replication.training.Loss;
import io.quorate.replication.training.Replica;
import io.quorate.replication.training.StepContext;
import io.quorate.replication.training.TrainingOptions;
import io.quorate.replication.training.core.ByteArraySlice;
import io.quorate.replication.training.core.ShardComputer;
import io.quorate.replication.training.core.TrainingMessage;
import io.quorate.replication.training.core.TrainingMessage.Work;
import java.lang.ref.WeakReference;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Consumer;

/**
 * The lane of a worker in a job of replicas. It reads the batch that it expects next while the
 * replica computes, and leaves each gradient in the replica's memory.
 *
 * <p>While the replica is within an obsolete call, the lane follows the master but requests no
 * work.
 */
final class ReplicaLane<B> extends WorkerLane {
  /** A shard of a step, under the data of one join. */
  private record Position(long joins, long step, int shard) {}

  /** A batch, which is step {@code step} of its epoch. */
  private record Batch<B>(long epoch, long step, B rows) {}

  private record Computed(Loss loss, ReplicaAccess.Vector sum) {}

  private final Replica<B> replica;
  private final BatchSource<B> batches;
  private final ReplicaSession session;
  private final Executor dataThread;

  /** The shards that this lane has begun in the present step, and in the step before. */
  private List<Integer> shards = new ArrayList<>();

  private List<Integer> earlierShards = List.of();
  private long step = -1;
  private Optional<Position> expected = Optional.empty();
  private CompletableFuture<Batch<B>> prefetched;

  /** Reveals a source that refills one object, which must not be read during a gradient. */
  private Optional<WeakReference<B>> lastRows = Optional.empty();

  private volatile String lastBatch = "none";

  /** Completes when the master no longer wants the present work. */
  private CompletableFuture<Void> cancelled = new CompletableFuture<>();

  /** Completes when the calls of earlier lanes and of cancelled work have returned. */
  private CompletableFuture<Void> free;

  ReplicaLane(
      Environment environment,
      Scope loop,
      MasterLink link,
      WorkerDriver.OnReplica<B> model,
      ReplicaSession session,
      Consumer<Optional<Throwable>> ending) {
    super(environment, loop, link, 0, ending);
    this.replica = model.replica();
    this.batches = model.batches();
    this.session = session;
    this.free = session.free();
    this.dataThread = environment.blockingExecutor("training-batch-" + link.options().job());
  }

  @Override
  String lastBatch() {
    return lastBatch;
  }

  @Override
  CompletableFuture<TrainingMessage> poll(Optional<MasterLink.EarlyPoll> sent) {
    if (free.isDone()) {
      return super.poll(sent);
    }
    CompletableFuture<Void> paused = new CompletableFuture<>();
    loop.schedule(heartbeatNanos(), () -> paused.complete(null));
    return free.applyToEitherAsync(paused, either -> free.isDone(), loop)
        .thenCompose(isFree ->
            isFree || isStopped()
                ? CompletableFuture.completedFuture(new TrainingMessage.Idle())
                : heartbeat());
  }

  /** Any work of the master's term serves as a sign of life. */
  private CompletableFuture<TrainingMessage> heartbeat() {
    return link.ask(new TrainingMessage.Busy(new Work(link.term(), 0, 0, 0, 0)))
        .thenApply(answer ->
            answer instanceof TrainingMessage.Stale || answer instanceof TrainingMessage.Taken
                ? new TrainingMessage.Idle()
                : answer);
  }

  @Override
  void cancel() {
    super.cancel();
    cancelled.complete(null);
  }

  @Override
  CompletableFuture<Void> perform(TrainingMessage.Task task, Optional<ByteArraySlice> parameters) {
    Work work = task.work();
    lastBatch = "none";
    cancelled = new CompletableFuture<>();
    return batch(new Position(link.joins(), work.step(), work.shard()))
        .handle((batch, failure) ->
            failure == null
                ? session.enter(task.roundId()).thenCompose(round -> compute(work, round, batch))
                : failed(work, failure))
        .thenCompose(done -> done);
  }

  private CompletableFuture<Batch<B>> batch(Position position) {
    boolean isExpected = expected.equals(Optional.of(position));
    expected = Optional.empty();
    // A read that has failed before its time does not count against the shard.
    return isExpected ? prefetched.exceptionallyCompose(early -> read(position)) : read(position);
  }

  private CompletableFuture<Batch<B>> read(Position position) {
    return loop.blocking(
        dataThread,
        () -> {
          long stepsPerEpoch = ShardComputer.stepsPerEpoch(batches);
          long epoch = position.step / stepsPerEpoch;
          long within = position.step % stepsPerEpoch;
          B rows = batches.batch(epoch, within, position.shard, link.options().shards());
          return new Batch<>(epoch, within, rows);
        });
  }

  /** Expects the shards of the step before, in their order. */
  private void prefetchAfter(Work work, B rows) {
    if (work.step() != step) {
      step = work.step();
      earlierShards = shards;
      shards = new ArrayList<>();
    }
    shards.add(work.shard());
    boolean mayBeRefilled = lastRows.map(last -> last.refersTo(rows)).orElse(true);
    lastRows = Optional.of(new WeakReference<>(rows));
    if (mayBeRefilled) {
      return;
    }
    int next = earlierShards.indexOf(work.shard()) + 1;
    Position position =
        next > 0 && next < earlierShards.size()
            ? new Position(link.joins(), step, earlierShards.get(next))
            : new Position(link.joins(), step + 1, shards.getFirst());
    expected = Optional.of(position);
    prefetched = read(position);
  }

  private CompletableFuture<Void> compute(Work work, ReplicaRound round, Batch<B> batch) {
    TrainingOptions options = link.options();
    StepContext context =
        new StepContext(
            batch.epoch,
            work.step(),
            work.shard(),
            work.attempt(),
            options.seed(),
            () -> !isCurrent(work));
    ReplicaAccess access = session.access();
    CompletableFuture<Computed> computed =
        access.inTurn(() -> {
          Replica.Gradient gradient = replica.gradient(batch.rows, context);
          Objects.requireNonNull(gradient, "the replica returned no gradient");
          Loss loss = Objects.requireNonNull(gradient.loss(), "the replica returned no loss");
          return new Computed(loss, access.hold(gradient.sum()));
        });
    prefetchAfter(work, batch.rows);
    CompletableFuture<Void> ended =
        computed
            .handle((result, failure) -> {
              if (failure == null) {
                return report(work, round, result);
              }
              lastBatch =
                  ShardComputer.batchCall(batch.epoch, batch.step, work.shard(), options.shards());
              return failed(work, failure);
            })
            .thenCompose(done -> done);
    return CompletableFuture.anyOf(computed.exceptionally(reportedAbove -> null), cancelled)
        .thenCompose(first -> {
          if (computed.isDone()) {
            return ended;
          }
          free = session.free();
          return CompletableFuture.allOf();
        });
  }

  /** A failed replica is no failure of the shard: its worker or the whole job is about to end. */
  private CompletableFuture<Void> failed(Work work, Throwable failure) {
    if (session.access().hasFailed()) {
      return CompletableFuture.failedFuture(failure);
    }
    return isCurrent(work)
        ? tellOfFailure(work, FailureInspector.cause(failure))
        : CompletableFuture.allOf();
  }

  private CompletableFuture<Void> report(Work work, ReplicaRound round, Computed result) {
    if (!isCurrent(work)) {
      result.sum.close();
      return CompletableFuture.allOf();
    }
    // A device need not repeat its bits, so copies of a gradient are not compared.
    CompletableFuture<Boolean> counts = reportReady(work, round.id().number(), result.loss, 0);
    return round.sums().offer(work.shard(), result.sum, counts);
  }
}
