package io.quorate.replication.training.node;

import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.future.FutureCombinators;
import io.quorate.core.lifecycle.Scope;
import io.quorate.replication.checkpoint.CheckpointInfo;
import io.quorate.replication.training.TrainingException;
import io.quorate.replication.training.TrainingReport;
import io.quorate.replication.training.core.ByteArraySlice;
import io.quorate.replication.training.core.CheckpointSchedule;
import io.quorate.replication.training.core.MasterCore;
import io.quorate.replication.training.core.MasterSettings;
import io.quorate.replication.training.core.OptimizerTuning;
import io.quorate.replication.training.core.PeerMessage;
import io.quorate.replication.training.core.ReplicaLagMonitor;
import io.quorate.replication.training.core.ReplicaMessage;
import io.quorate.replication.training.core.ReplicaStamp;
import io.quorate.replication.training.core.TrainingMessage;
import io.quorate.replication.training.core.TrainingState;
import io.quorate.replication.training.optimizer.OptimizerCodec;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import java.util.random.RandomGenerator;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Performs a master's effects in a job of replicas: sends rosters and commits, and takes every
 * vector that the master needs from its own node's replica. Owned by the master's event loop.
 */
final class ReplicaStepDriver {
  private static final Logger log = LoggerFactory.getLogger(ReplicaStepDriver.class);

  /** The worker time-outs for which a master whose replica has failed awaits the other members. */
  private static final int VERDICT_TIMEOUTS = 5;

  /** The encoded optimizer of one step. */
  private record Settings(long step, OptimizerTuning tuning, CompletableFuture<byte[]> bytes) {}

  /** A task of all members: that of this node, and the first success of another member. */
  private record Race(CompletableFuture<?> own, CompletableFuture<Void> other) {
    static Race of(CompletableFuture<?> own) {
      return new Race(own, new CompletableFuture<>());
    }

    boolean isLost() {
      return other.isDone() && !own.isDone();
    }
  }

  private final Scope scope;
  private final NodeId self;
  private final RandomGenerator random;
  private final MasterPlan plan;
  private final ReplicaSession session;
  private final StateSaver saver;
  private final ReplicaModelReader models;
  private final Executor thread;
  private final LongSupplier clock;
  private final Consumer<MasterCore.Input> core;
  private TrainingRequestSender sender;
  private CheckpointSchedule schedule;
  private long saveBeganNanos;

  /** True if the state has changed since the last save began. */
  private boolean hasNewStep;

  /** True if the next commit compares the replicas. */
  private boolean compares;

  /** True while the snapshot of a comparison is read, so that no second one is taken. */
  private boolean isComparing;

  /** The settings of the present step, or of the next one, which are computed ahead. */
  private Optional<Settings> settings = Optional.empty();

  private CompletableFuture<TrainingReport> result;
  private ReplicaLagMonitor lag;

  /** The last exchange, and the step of the last commit. */
  private Race exchange = Race.of(CompletableFuture.allOf());

  private Race update = exchange;

  /** Completes once the own replica has taken the last step, or is known to be broken. */
  private CompletableFuture<Void> judged = CompletableFuture.allOf();

  private final CompletableFuture<String> diverged = new CompletableFuture<>();

  ReplicaStepDriver(
      Scope scope,
      Environment environment,
      MasterPlan plan,
      StateSaver saver,
      ReplicaModelReader models,
      LongSupplier clock,
      Consumer<MasterCore.Input> core) {
    this.scope = scope;
    this.self = environment.self();
    this.random = environment.random("training rounds of term " + plan.term());
    this.plan = plan;
    this.session = plan.session().orElseThrow();
    this.saver = saver;
    this.models = models;
    this.thread = environment.blockingExecutor("training-reduce-" + plan.options().job());
    this.clock = clock;
    this.core = core;
  }

  /** Gives the replica the newest saved {@code state}, unless its own is at least as new. */
  CompletableFuture<MasterSettings.Replicas> load(TrainingState state) {
    long number = 1 + (random.nextLong() >>> 2);
    int parameters = Math.toIntExact(session.access().size());
    ReplicaStamp saved = new ReplicaStamp(session.attempt(), state.step(), number, state.tuning());
    ReplicaStamp live = session.leaveMaster();
    if (live.mayReplace(saved) && live.step() <= plan.run().steps()) {
      hasNewStep = true;
      return CompletableFuture.completedFuture(
          new MasterSettings.Replicas(self, parameters, live, false, number + 1));
    }
    return FutureCombinators.begun(() -> restore(saved))
        .thenApply(done -> new MasterSettings.Replicas(self, parameters, saved, true, number + 1));
  }

  private CompletableFuture<Void> restore(ReplicaStamp stamp) {
    Optional<CheckpointInfo> origin = saver.origin();
    ReplicaAccess access = session.access();
    return session.restore(
        stamp,
        origin
            .map(info -> StateShardCodec.usableVectors(info, plan.optimizer(), access.size()))
            .orElse(0),
        (index, vector) ->
            plan.checkpoints()
                .orElseThrow()
                .read(
                    origin.orElseThrow(),
                    StateShardCodec.nameOf(index),
                    new ReplicaVectorOutput(access, vector)));
  }

  void open(TrainingRequestSender opened) {
    sender = opened;
    schedule = new CheckpointSchedule(clock.getAsLong());
    lag = new ReplicaLagMonitor(plan.options().limits(), clock.getAsLong());
  }

  /** Completes with the reason if a step has failed on this replica and succeeded on no other. */
  CompletableFuture<String> diverged() {
    return diverged;
  }

  /** Returns whether the job waits too long for this node's replica. Called on every tick. */
  boolean lags() {
    boolean hasSettings = settings.filter(own -> own.bytes.isDone()).isPresent();
    boolean waits = result == null ? exchange.isLost() && hasSettings : update.isLost();
    return lag.observe(waits, clock.getAsLong());
  }

  /** Requests a checkpoint if its time has come. */
  void tick() {
    if (plan.options().limits().checkpointEvery() == 0
        && hasNewStep
        && !saver.isBusy()
        && schedule.isDue(clock.getAsLong())) {
      hasNewStep = false;
      core.accept(new MasterCore.Checkpoint(1));
    }
  }

  /** A save has ended. */
  void saved() {
    if (saver.failure().isPresent()) {
      schedule.failed(clock.getAsLong());
    } else {
      schedule.saved(saveBeganNanos, clock.getAsLong());
    }
    saveBeganNanos = clock.getAsLong();
  }

  /** Performs {@code effect} if it needs the replicas, and returns whether it does. */
  boolean perform(MasterCore.Effect effect) {
    switch (effect) {
      case MasterCore.GatherReplicas(ReplicaMessage.HolderRoster roster) -> gather(roster);
      case MasterCore.CommitRound commit -> commit(commit);
      case MasterCore.CopyState copy -> copy(copy);
      case MasterCore.Modelled model -> models.show(model.steps());
      case MasterCore.Save save -> save(save);
      default -> {
        return false;
      }
    }
    return true;
  }

  private void save(MasterCore.Save save) {
    saveBeganNanos = saver.isBusy() ? saveBeganNanos : clock.getAsLong();
    hasNewStep = false;
    compares = true;
    saver.save(save, session.snapshot(true));
    if (plan.modelEvery() == 0) {
      models.show(save.step());
    }
  }

  /** Computes the settings unless they are known. A schedule is user code, so it needs a thread. */
  private void prepareSettings(long step, OptimizerTuning tuning) {
    if (settings.filter(own -> own.step == step && own.tuning.equals(tuning)).isEmpty()) {
      Callable<byte[]> encode =
          () -> {
            byte[] bytes = OptimizerCodec.encode(tuning.applyTo(plan.optimizer()), step);
            if (bytes.length == 0) {
              throw new TrainingException("a job of replicas needs a built-in optimizer");
            }
            return bytes;
          };
      settings = Optional.of(new Settings(step, tuning, scope.blocking(thread, encode)));
    }
  }

  private void gather(ReplicaMessage.HolderRoster roster) {
    long number = roster.round().number();
    sender.meet(roster.members());
    prepareSettings(roster.round().step(), roster.next().tuning());
    // Other replicas drop out if they lag, but each step needs this one.
    CompletableFuture<Optional<ReplicaMessage.Blame>> own =
        CompletableFuture.allOf(
                settings.orElseThrow().bytes, session.applied().exceptionally(judged -> null))
            .thenCompose(known -> order(self, roster));
    Race race = Race.of(own);
    exchange = race;
    for (PeerMessage.Member member : roster.members()) {
      NodeId id = member.id();
      // The round cannot be committed without the answer of this node, which awaits the settings.
      (id.equals(self) ? own : order(id, roster))
          .whenComplete((blame, failure) -> {
            if (failure == null && blame.isEmpty()) {
              race.other.complete(null);
            }
            core.accept(
                failure == null
                    ? new MasterCore.RosterAnswered(number, id, blame, clock.getAsLong())
                    : new MasterCore.ReduceFailed(
                        number, FailureInspector.text(FailureInspector.cause(failure))));
          });
    }
  }

  /** Sends an order, and returns the culprit if it has failed. */
  private CompletableFuture<Optional<ReplicaMessage.Blame>> order(
      NodeId worker, ReplicaMessage order) {
    return (worker.equals(self) ? session.obey(order) : sender.askPatiently(worker, order.encode()))
        .handle((answer, failure) -> {
          if (answer instanceof TrainingMessage.Taken) {
            return Optional.empty();
          }
          if (answer instanceof ReplicaMessage.Blame blame) {
            return Optional.of(blame);
          }
          String reason =
              failure == null ? "it answered " + answer : FailureInspector.reason(failure);
          return Optional.of(new ReplicaMessage.Blame(worker, reason));
        });
  }

  private void copy(MasterCore.CopyState copy) {
    NodeId receiver = copy.receiver().id();
    hasNewStep |= receiver.equals(self);
    sender.meet(copy.receiver());
    order(receiver, copy.order())
        .whenComplete((blame, never) ->
            core.accept(
                new MasterCore.StateCopied(
                    copy, blame.map(ReplicaMessage.Blame::reason), clock.getAsLong())));
  }

  private void commit(MasterCore.CommitRound order) {
    Settings present = settings.orElseThrow();
    PeerMessage.Commit commit =
        new PeerMessage.Commit(
            order.round(),
            order.weight(),
            plan.optimizer().slots(),
            compares && order.members().size() > 1 && !isComparing ? 1 : 0,
            ByteArraySlice.of(present.bytes.resultNow()));
    compares = false;
    hasNewStep = true;
    CompletableFuture<Integer> own = session.commit(commit);
    if (commit.checksum() != 0) {
      isComparing = true;
      own.whenComplete((checksum, failure) -> isComparing = false);
    }
    lag.committed();
    Race race = Race.of(session.applied());
    update = race;
    List<CompletableFuture<TrainingMessage>> answers =
        order.members().stream()
            .filter(member -> !member.equals(self))
            .map(member ->
                sender
                    .askPatiently(member, commit.encode())
                    .whenComplete(
                        (answer, failure) -> confirmed(member, commit, answer, own, race)))
            .toList();
    judged =
        race.own
            .thenRun(() -> {})
            .exceptionallyCompose(failure -> judge(present.step, failure, race, answers));
    if (present.step + 1 < plan.run().steps()) {
      prepareSettings(present.step + 1, present.tuning);
    }
  }

  /** The own replica has failed in a step. It is broken if another one has taken that step. */
  private CompletableFuture<Void> judge(
      long step, Throwable failure, Race race, List<CompletableFuture<TrainingMessage>> answers) {
    CompletableFuture<?> known =
        CompletableFuture.anyOf(
            race.other, CompletableFuture.allOf(answers.toArray(CompletableFuture<?>[]::new)));
    return JobRoleRunner.within(scope, VERDICT_TIMEOUTS * session.patienceNanos(), known)
        .thenRun(() -> {
          if (race.other.isDone()) {
            session.access().confirmFailedStep();
          } else if (!session.broken().isDone()) {
            String cause = FailureInspector.text(FailureInspector.cause(failure));
            diverged.complete("step " + step + ": " + cause);
          }
        });
  }

  /** Handles the {@code answer} to a commit, which is null if there was none. */
  private void confirmed(
      NodeId member,
      PeerMessage.Commit commit,
      TrainingMessage answer,
      CompletableFuture<Integer> ownChecksum,
      Race race) {
    if (!(answer instanceof ReplicaMessage.Applied(int checksum))) {
      log.debug("commit not confirmed worker={} answer={}", member, answer);
      // A replica that has failed leaves the job at the order to copy, so the own step comes first.
      CompletableFuture<?> taken = answer == null ? CompletableFuture.allOf() : race.own;
      taken.whenComplete((done, failure) -> {
        if (failure == null) {
          core.accept(new MasterCore.Outdated(member, clock.getAsLong()));
        }
      });
      return;
    }
    race.other.complete(null);
    ownChecksum.whenComplete((own, failure) -> {
      if (failure == null && own != 0 && checksum != 0 && own != checksum) {
        log.warn(
            "replica differs from the master's and is replaced; check both machines job={}"
                + " worker={} step={}",
            plan.options().job(),
            member,
            commit.round().step());
        core.accept(new MasterCore.Outdated(member, clock.getAsLong()));
      }
    });
  }

  /** Begins to read the last state. */
  void complete(long steps) {
    hasNewStep = false;
    ReplicaSnapshot last = session.snapshot(true);
    result =
        last.parameters(session.reader())
            .thenCombine(
                last.digest(session.reader()),
                (parameters, digest) ->
                    new TrainingReport(steps, parameters, digest, Optional.empty()))
            .whenComplete((report, failure) -> last.release());
  }

  /** The report of a job that is {@linkplain #complete complete}, after its last model. */
  CompletableFuture<TrainingReport> report(Optional<String> unsaved) {
    CompletableFuture<TrainingReport> last =
        judged.thenCompose(known ->
            diverged.isDone()
                ? CompletableFuture.failedFuture(new TrainingException(diverged.resultNow()))
                : result);
    return last.thenCombine(
        models.idle(),
        (own, shown) -> new TrainingReport(own.steps(), own.parameters(), own.digest(), unsaved));
  }
}
