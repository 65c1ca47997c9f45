package io.quorate.replication.training.node;

import io.quorate.core.Environment;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.lifecycle.Scope;
import io.quorate.replication.training.TrainingReport;
import io.quorate.replication.training.core.ByteArraySlice;
import io.quorate.replication.training.core.CheckpointSchedule;
import io.quorate.replication.training.core.MasterCore;
import io.quorate.replication.training.core.PeerMessage;
import io.quorate.replication.training.core.ShardResult;
import io.quorate.replication.training.core.ShardSumTree;
import io.quorate.replication.training.core.StepReducer;
import io.quorate.replication.training.core.TrainingMessage;
import io.quorate.replication.training.core.TrainingState;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Performs the effects that add results and apply the optimizer. Owned by the master's event loop.
 */
final class StepReductionDriver {
  private static final Logger log = LoggerFactory.getLogger(StepReductionDriver.class);

  private final Scope scope;
  private final Executor thread;
  private final StepReducer reducer;
  private final StateSaver saver;
  private final LongSupplier clock;
  private final Consumer<MasterCore.Input> core;
  private final int parameters;
  private final long bufferBytes;
  private final int checkpointEvery;
  private TrainingRequestSender sender;
  private ShardSumTree order;
  private WorkerHost host;

  /** A step that waits until its state is saved, because a copy would be too large. */
  private Optional<MasterCore.Reduce> deferred = Optional.empty();

  /** The last exchange, unless the master has added results since. */
  private Optional<PeerMessage.Roster> roster = Optional.empty();

  private Optional<SumExchange> exchange = Optional.empty();

  /** The array for the totals of exchanges, and the last total, which may be in another array. */
  private float[] room = {};

  private float[] total = {};

  /** Creates the driver; {@code core} receives the outcomes on the loop. */
  StepReductionDriver(
      Scope scope,
      Environment environment,
      MasterPlan plan,
      StateSaver saver,
      LongSupplier clock,
      Consumer<MasterCore.Input> core) {
    this.scope = scope;
    // Separate threads for each job: its optimizer may block without delaying other jobs.
    String job = plan.options().job();
    this.thread = environment.blockingExecutor("training-reduce-" + job);
    this.reducer =
        new StepReducer(
            plan.options().codec(), plan.optimizer(), ParallelBlockRunner.of(environment, job));
    this.saver = saver;
    this.clock = clock;
    this.core = core;
    this.parameters = plan.initial().length;
    this.bufferBytes = plan.bufferBytes();
    this.checkpointEvery = CheckpointSchedule.steps(plan.options());
  }

  void open(TrainingRequestSender sender, ShardSumTree order, WorkerHost host) {
    this.sender = sender;
    this.order = order;
    this.host = host;
    reducer.addBy(order);
  }

  void perform(MasterCore.Reduction effect) {
    switch (effect) {
      case MasterCore.Accumulate(long number, ShardResult result, boolean exactResidual) -> {
        close();
        run(
            number,
            List.of(result),
            () -> {
              reducer.add(number, parameters, result, exactResidual);
              return Optional.empty();
            });
      }
      case MasterCore.Reduce reduce -> {
        deferred = Optional.of(reduce);
        resume();
      }
      case MasterCore.ApplyEach(long number, TrainingState before, List<ShardResult> results) ->
          run(number, results, () -> Optional.of(reducer.applyEach(before, results)));
      case MasterCore.Gather(PeerMessage.Roster roster) -> {
        deferred = Optional.empty();
        gather(roster);
      }
      case MasterCore.StopGather() -> close();
    }
  }

  /** Applies the optimizer, unless a large state is still being saved. */
  void resume() {
    if (deferred.isEmpty()) {
      return;
    }
    MasterCore.Reduce reduce = deferred.get();
    TrainingState state = reduce.state();
    boolean saving = saver.reads(state.parameters());
    if (saving && (1L + state.slots().length) * Float.BYTES * parameters > bufferBytes) {
      return;
    }
    deferred = Optional.empty();
    boolean inUse = saving || reduce.anchor();
    Optional<PeerMessage.Roster> members = roster;
    float[] sum = total;
    run(
        reduce.number(),
        List.of(),
        () ->
            reducer.isSpoiled(reduce.number())
                ? Optional.empty()
                : Optional.of(
                    members.isEmpty()
                        ? reducer.finish(reduce, inUse)
                        : reducer.commit(
                            reduce,
                            inUse,
                            sum,
                            settings -> commit(members.get(), reduce, settings))));
  }

  /** Lets the replicas take the step while the master takes it. Runs on the reducer's thread. */
  private void commit(PeerMessage.Roster members, MasterCore.Reduce reduce, byte[] settings) {
    TrainingState state = reduce.state();
    boolean checks = state.step() % checkpointEvery == 0 && settings.length > 0;
    int checksum = checks ? TrainingState.checksum(state.parameters(), state.slots()) : 0;
    byte[] commit =
        new PeerMessage.Commit(
                members.round(),
                reduce.weight(),
                state.slots().length,
                checksum,
                ByteArraySlice.of(settings))
            .encode();
    // This node's own worker needs no second copy of the optimizer's state.
    for (PeerMessage.Member member : members.members()) {
      if (!member.id().equals(sender.self())) {
        scope.execute(() ->
            sender.askPatiently(member.id(), commit).exceptionally(StepReductionDriver::missed));
      }
    }
  }

  private static TrainingMessage missed(Throwable failure) {
    log.debug("commit not confirmed, the worker may have to fetch the state", failure);
    return new TrainingMessage.Stale();
  }

  private void gather(PeerMessage.Roster members) {
    roster = Optional.of(members);
    sender.meet(members.members());
    byte[] message = members.encode();
    // The members' totals may still be on their way when this node has its own.
    CompletableFuture<Object> first = new CompletableFuture<>();
    boolean hosted =
        members.members().stream().anyMatch(member -> member.id().equals(sender.self()));
    for (PeerMessage.Member member : members.members()) {
      watch(sender.askPatiently(member.id(), message), member.id().equals(sender.self()), first);
    }
    if (!hosted) {
      room = room.length == parameters ? room : new float[parameters];
      exchange = Optional.of(new SumExchange(sender, order));
      exchange.get().begin(members, Map.of(), room, true);
      watch(exchange.get().done(), true, first);
    }
    long number = members.round().number();
    first
        .thenApply(done -> hosted ? host.worker().orElseThrow().total(members.round()) : room)
        .whenComplete((sum, failure) -> {
          if (failure != null) {
            String cause =
                "the exchange has failed: "
                    + FailureInspector.text(FailureInspector.cause(failure));
            core.accept(new MasterCore.GatherFailed(number, cause, clock.getAsLong()));
          } else if (roster.equals(Optional.of(members))) {
            total = sum;
            core.accept(new MasterCore.Gathered(number, clock.getAsLong()));
          }
        });
  }

  /** Ends the exchange with this node's {@code own} part, or with the failure of any part. */
  private static void watch(CompletableFuture<?> part, boolean own, CompletableFuture<Object> end) {
    (own ? part.thenAccept(end::complete) : part)
        .whenComplete(
            (done, failure) -> Optional.ofNullable(failure).ifPresent(end::completeExceptionally));
  }

  /**
   * Runs a part of a reduction on its thread, which uses up {@code results} and may yield a state.
   */
  private void run(long number, List<ShardResult> results, Callable<Optional<TrainingState>> part) {
    reducer.skipUnreached(saver.tensorLengths());
    scope
        .blocking(thread, part)
        .whenComplete((next, failure) -> {
          Throwable cause = FailureInspector.cause(failure);
          if (cause instanceof StepReducer.BadResultException bad) {
            core.accept(
                new MasterCore.Spoiled(number, bad.result(), bad.getMessage(), clock.getAsLong()));
            // Without lock step, the other results are applied again.
            core.accept(new MasterCore.UsedUp(List.of(bad.result())));
          } else if (cause != null) {
            // The user's optimizer or codec has failed.
            core.accept(new MasterCore.ReduceFailed(number, FailureInspector.text(cause)));
          } else {
            next.ifPresent(
                state -> core.accept(new MasterCore.Reduced(number, state, clock.getAsLong())));
            if (!results.isEmpty()) {
              core.accept(new MasterCore.UsedUp(results));
            }
          }
        });
  }

  /** Creates the report, whose digest takes too long for the event loop. */
  CompletableFuture<TrainingReport> report(MasterCore.Completed last, Optional<String> unsaved) {
    Supplier<TrainingReport> report =
        () ->
            new TrainingReport(
                last.steps(), last.state().parameters().clone(), last.state().digest(), unsaved);
    return scope
        .blocking(
            thread,
            () -> {
              reducer.release();
              return report.get();
            })
        // The environment may be closing, and the model must not be lost.
        .exceptionally(refused -> report.get());
  }

  /** Ends the present exchange, and frees its memory. */
  void close() {
    deferred = Optional.empty();
    roster = Optional.empty();
    exchange.ifPresent(last -> last.stop("the round is over"));
    exchange = Optional.empty();
    room = new float[0];
    total = room;
  }
}
