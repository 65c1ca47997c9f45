package io.quorate.replication.training.node;

import io.quorate.core.EventLoop;
import io.quorate.core.future.FailureInspector;
import io.quorate.replication.checkpoint.CheckpointInfo;
import io.quorate.replication.checkpoint.CheckpointStore;
import io.quorate.replication.checkpoint.SaveProgress;
import io.quorate.replication.checkpoint.ShardSource;
import io.quorate.replication.training.TrainingException;
import io.quorate.replication.training.TrainingOptions;
import io.quorate.replication.training.core.DataDescription;
import io.quorate.replication.training.core.MasterCore;
import io.quorate.replication.training.core.MasterSettings;
import io.quorate.replication.training.core.ModelTraits;
import io.quorate.replication.training.core.RunProvenance;
import io.quorate.replication.training.core.ShardSumTree;
import io.quorate.replication.training.core.TensorLengthCodec;
import io.quorate.replication.training.core.TrainingState;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Saves the states of a job, one at a time. If training is faster than the disk, the newest state
 * waits and older ones are skipped. Owned by the master's event loop.
 */
final class StateSaver {
  private static final Logger log = LoggerFactory.getLogger(StateSaver.class);
  private static final long RETRY_NANOS = 1_000_000_000L;
  private static final int MAX_DOUBLINGS = 6;

  private final Optional<CheckpointStore> checkpoints;
  private final TrainingOptions options;
  private final int parameters;
  private final JobRun run;
  private final JobJournal journal;
  private final Map<String, String> metadata;
  private final EventLoop loop;
  private final Consumer<MasterCore.Notice> announcement;
  private final Runnable onIdle;
  private Consumer<CheckpointInfo> onSaved = info -> {};

  /** The state that is being saved, if there is one. */
  private Optional<MasterCore.Save> saving = Optional.empty();

  /** Completes with the next save that begins. */
  private CompletableFuture<CheckpointInfo> nextSave = new CompletableFuture<>();

  private Optional<MasterCore.Save> waiting = Optional.empty();

  /** The newest state, if it could not be saved. */
  private Optional<Unsaved> unsaved = Optional.empty();

  /** The data of the steps until now; empty if no worker has described it. */
  private String data = "";

  /**
   * True if the job resumes unfinished work, and therefore keeps the pinned settings of its data.
   */
  private boolean keepsData;

  /** The lineage of the checkpoint from which this run has resumed, and its step or -1. */
  private RunProvenance resumed = RunProvenance.NONE;

  private long resumedStep = -1;

  /** The traits with which the run has trained so far. */
  private ModelTraits traits = ModelTraits.NONE;

  /** True unless the state comes from a checkpoint. */
  private boolean isFresh = true;

  /** False if the run has resumed a checkpoint with chained sums, such as one of 0.3.0. */
  private boolean allowsTree = true;

  /** False if the run has begun by updating all tensors in each step, as those of 0.4.0 have. */
  private boolean allowsSkips = true;

  /** The tensors that are skipped in a step without their gradient. */
  private List<Integer> tensorLengths = List.of();

  /** True if the checkpoints tell later runs whether this run has finished. */
  private final boolean marksUnfinished;

  /** The first of the unfinished runs that directly precede this run; else this run. */
  private long unfinishedSince;

  /** True if the last checkpoint that this run has begun to save is marked as unfinished. */
  private boolean isMarkedUnfinished;

  /** True once the application has asked the job to end early. */
  private boolean isFinishing;

  private boolean closed;

  /** The checkpoint from which the state comes. */
  private Optional<CheckpointInfo> origin = Optional.empty();

  /** Present in a job of replicas, whose states have no vectors. */
  private final Optional<ReplicaSession> session;

  /** The vectors of the states that may still be written. */
  private final List<Held> snapshots = new ArrayList<>();

  private record Held(MasterCore.Save save, ReplicaSnapshot snapshot) {}

  /** A state that could not be saved in {@code attempts} attempts. */
  private record Unsaved(MasterCore.Save save, Throwable cause, int attempts) {
    String reason() {
      return cause.getMessage() == null ? FailureInspector.text(cause) : cause.getMessage();
    }
  }

  /**
   * Creates a saver for the store of {@code plan}, which may be absent.
   *
   * @param announcement receives each state that was saved or could not be saved
   * @param onIdle called after each save
   */
  StateSaver(
      MasterPlan plan, EventLoop loop, Consumer<MasterCore.Notice> announcement, Runnable onIdle) {
    this.checkpoints = plan.checkpoints();
    this.options = plan.options();
    this.run = plan.run();
    this.journal = plan.journal();
    this.metadata = StateShardCodec.metadata(options, plan.optimizer());
    this.loop = loop;
    this.announcement = announcement;
    this.onIdle = onIdle;
    this.parameters = plan.initial().length;
    this.session = plan.session();
    this.marksUnfinished = plan.validation().isPresent() && run.number() > 0;
    this.unfinishedSince = run.number();
  }

  /**
   * Reads the newest saved state; returns {@code fresh} if there is none.
   *
   * @param adapt whether a state with other settings is accepted
   */
  CompletableFuture<TrainingState> newest(TrainingState fresh, boolean adapt) {
    if (checkpoints.isEmpty()) {
      return CompletableFuture.completedFuture(fresh.filled());
    }
    CheckpointStore store = checkpoints.get();
    return journal
        .resume(store, run)
        .thenCompose(newest -> findUnfinishedRuns(store).thenApply(_ -> newest))
        .thenCompose(newest ->
            newest.isEmpty()
                ? CompletableFuture.completedFuture(fresh.filled())
                : StateShardCodec.read(store, newest.get(), metadata, adapt, fresh)
                    .thenCombine(
                        StateShardCodec.dataOf(store, newest.get()),
                        (state, itsData) -> resume(newest.get(), state, itsData))
                    .thenCombine(
                        StateShardCodec.lineageOf(store, newest.get()),
                        (state, lineage) -> resume(newest.get(), state, lineage)));
  }

  /** The journal has brought the job's newest checkpoint to this node, even of an earlier run. */
  private CompletableFuture<Void> findUnfinishedRuns(CheckpointStore store) {
    if (!marksUnfinished) {
      return CompletableFuture.allOf();
    }
    return store
        .list()
        .thenCompose(all ->
            all.stream()
                .filter(info -> StateShardCodec.jobOf(info).equals(Optional.of(run.job())))
                .findFirst()
                .map(newest -> readMark(store, newest))
                .orElseGet(CompletableFuture::allOf));
  }

  private CompletableFuture<Void> readMark(CheckpointStore store, CheckpointInfo newest) {
    return StateShardCodec.unfinishedSince(store, newest)
        .thenAccept(since -> {
          unfinishedSince = since.orElse(run.number());
          isMarkedUnfinished = since.isPresent() && !run.isOtherRun(newest);
        })
        .exceptionally(problem -> {
          log.warn(
              "outcome of the last run not read, it counts as finished job={} reason={}",
              run.job(),
              FailureInspector.reason(problem));
          return null;
        });
  }

  /** No run from this number on has finished. Valid once the state has been read. */
  long unfinishedSince() {
    return unfinishedSince;
  }

  /** Lets the next checkpoints count as the end of the run. */
  void finishEarly() {
    isFinishing = true;
  }

  /** Returns whether later runs would take this run for a failed one, unless it saves again. */
  boolean looksUnfinished() {
    return isMarkedUnfinished && waiting.isEmpty();
  }

  private TrainingState resume(CheckpointInfo checkpoint, TrainingState state, String itsData) {
    isFresh = false;
    origin = Optional.of(checkpoint);
    allowsTree = StateShardCodec.has(checkpoint, StateShardCodec.ORDER);
    keepsData = !run.isOtherRun(checkpoint);
    traits = keepsData ? ModelTraits.in(itsData) : ModelTraits.NONE;
    allowsSkips =
        !keepsData
            || checkpoint.step() == 0
            || StateShardCodec.has(checkpoint, StateShardCodec.SKIPS);
    learnTensors(keepsData ? itsData : "");
    data = itsData;
    return state;
  }

  private void learnTensors(String description) {
    String stated = ModelTraits.in(description).tensors();
    if (allowsSkips && !stated.isEmpty()) {
      tensorLengths = TensorLengthCodec.decode(stated, parameters);
    }
  }

  List<Integer> tensorLengths() {
    return tensorLengths;
  }

  private TrainingState resume(
      CheckpointInfo checkpoint, TrainingState state, RunProvenance lineage) {
    if (!run.isOtherRun(checkpoint)) {
      resumed = lineage;
      resumedStep = checkpoint.step();
    }
    return state;
  }

  /** The order of the run's additions, once its state has been read. */
  ShardSumTree order() {
    return ShardSumTree.of(
        options, session.isEmpty() && ShardSumTree.isChained(options, parameters, allowsTree));
  }

  /** The checkpoint that {@link #newest} has read. */
  Optional<CheckpointInfo> origin() {
    return origin;
  }

  /** The lineage of the model after {@code step}. A model that is saved again keeps its own. */
  RunProvenance lineage(long step) {
    return step == resumedStep ? resumed : journal.lineage(data, resumed);
  }

  /** The description of the data whose pinned settings the job keeps; empty if it may choose. */
  Optional<String> keptData() {
    return journal.data().or(() -> Optional.of(data).filter(any -> keepsData));
  }

  /** The reason why the model of a worker with {@code description} does not fit the run. */
  Optional<String> refusal(String description) {
    return ModelTraits.in(description)
        .refusal(traits, isFresh, metadata.get(StateShardCodec.OPTIMIZER));
  }

  /** A worker with the data {@code itsData} takes part. */
  void trainsWith(String itsData) {
    if (itsData.isEmpty()) {
      return;
    }
    String difference =
        data.isEmpty() ? "" : DataDescription.differences(DataDescription.onlyData(data), itsData);
    if (!difference.isEmpty()) {
      announcement.accept(
          new MasterCore.DataReplaced(
              difference.replace(" there", " before").replace(" here", " now")));
    }
    // A worker of 0.3.0 states no traits, and must not erase those of the run.
    boolean isStated = !ModelTraits.in(itsData).equals(ModelTraits.NONE);
    traits = isStated ? ModelTraits.in(itsData) : traits;
    data = isStated ? itsData : traits.addTo(itsData);
    learnTensors(itsData);
  }

  MasterSettings.Saves saves() {
    if (checkpoints.isEmpty()) {
      return MasterSettings.Saves.NEVER;
    }
    return checkpoints.get() instanceof ScheduledCheckpointStore
        ? MasterSettings.Saves.ON_SCHEDULE
        : MasterSettings.Saves.ANY_STEP;
  }

  /** Passes each durable checkpoint to {@code receiver}, before old ones are deleted. */
  void onSaved(Consumer<CheckpointInfo> receiver) {
    onSaved = receiver;
  }

  /** The outcome of the next save that begins. */
  CompletableFuture<CheckpointInfo> nextSave() {
    return nextSave;
  }

  /** Returns whether a save may still read {@code vector}. */
  boolean reads(float[] vector) {
    return Stream.concat(saving.stream(), waiting.stream())
        .map(MasterCore.Save::state)
        .flatMap(state -> Stream.concat(Stream.of(state.parameters()), Stream.of(state.slots())))
        .anyMatch(own -> own == vector);
  }

  /** Returns whether a state is being saved or waits to be saved. */
  boolean isBusy() {
    return saving.isPresent();
  }

  /** The reason why the newest state could not be saved, if so. */
  Optional<String> failure() {
    return unsaved.map(Unsaved::reason);
  }

  /** The reason why the newest state is lost, in which case saving it again is pointless. */
  Optional<TrainingException> loss() {
    return unsaved
        .map(Unsaved::cause)
        .filter(TrainingException.class::isInstance)
        .map(TrainingException.class::cast);
  }

  /** Retries to save the newest state after a delay. */
  void repeat() {
    unsaved.ifPresent(last -> {
      long nanos = RETRY_NANOS << Math.min(last.attempts() - 1, MAX_DOUBLINGS);
      loop.schedule(nanos, () -> save(last.save()));
    });
  }

  /** Stops the retries. */
  void close() {
    closed = true;
    releaseSnapshots();
  }

  private void releaseSnapshots() {
    Stream<MasterCore.Save> later =
        closed
            ? Stream.empty()
            : Stream.concat(waiting.stream(), unsaved.map(Unsaved::save).stream());
    List<MasterCore.Save> needed = Stream.concat(saving.stream(), later).toList();
    for (Iterator<Held> all = snapshots.iterator(); all.hasNext(); ) {
      Held held = all.next();
      if (needed.stream().noneMatch(save -> save == held.save())) {
        all.remove();
        held.snapshot().release();
      }
    }
  }

  private Optional<ReplicaSnapshot> snapshotOf(MasterCore.Save save) {
    return snapshots.stream().filter(held -> held.save() == save).map(Held::snapshot).findFirst();
  }

  /** Saves the present state, whose vectors are in {@code snapshot}, and releases the snapshot. */
  void save(MasterCore.Save save, ReplicaSnapshot snapshot) {
    snapshots.add(new Held(save, snapshot));
    save(save);
    releaseSnapshots();
  }

  void save(MasterCore.Save save) {
    if (checkpoints.isEmpty() || closed || (session.isPresent() && snapshotOf(save).isEmpty())) {
      return;
    }
    if (isBusy()) {
      waiting.ifPresent(old ->
          log.info(
              "checkpoint skipped, a newer one exists job={} step={}", options.job(), old.step()));
      waiting = Optional.of(save);
      return;
    }
    saving = Optional.of(save);
    CompletableFuture<CheckpointInfo> outcome = nextSave;
    nextSave = new CompletableFuture<>();
    // Older unsaved states are obsolete.
    unsaved = unsaved.filter(last -> last.save() == save);
    CheckpointStore store = checkpoints.get();
    try {
      Map<String, String> marked = run.mark(StateShardCodec.metadataOf(save.state(), metadata));
      isMarkedUnfinished = marksUnfinished && !isFinishing && save.step() < run.steps();
      RunProvenance lineage = lineage(save.step());
      Map<String, ShardSource> shards =
          StateShardCodec.withRun(
              StateShardCodec.shards(save.state(), data),
              isMarkedUnfinished
                  ? StateShardCodec.markUnfinished(lineage, unfinishedSince)
                  : lineage,
              order(),
              !tensorLengths.isEmpty());
      snapshotOf(save)
          .map(snapshot -> snapshot.shards().thenAccept(shards::putAll))
          .orElseGet(CompletableFuture::allOf)
          .thenCompose(ready -> store.save(save.step(), marked, shards, SaveProgress.NONE))
          .thenCompose(info -> journal.saved(info).thenApply(recorded -> info))
          .whenCompleteAsync((saved, problem) -> saved(save, saved, problem, outcome), loop);
    } catch (RuntimeException e) {
      // The store rejects all calls, for example because its node has closed.
      loop.execute(() -> saved(save, null, e, outcome));
    }
  }

  /** Deletes the checkpoints that the store need not keep. */
  private void collect() {
    checkpoints
        .get()
        .collect()
        .whenComplete((deleted, problem) -> {
          if (problem != null) {
            // Old checkpoints remain until the next attempt.
            log.warn("old checkpoints not deleted job={}", options.job(), problem);
          }
        });
  }

  private void saved(
      MasterCore.Save save,
      CheckpointInfo info,
      Throwable problem,
      CompletableFuture<CheckpointInfo> outcome) {
    saving = Optional.empty();
    if (problem == null) {
      unsaved = Optional.empty();
      announcement.accept(new MasterCore.Saved(save.step()));
      onSaved.accept(info);
      outcome.complete(info);
      collect();
    } else {
      // Training continues: a later checkpoint replaces this one.
      int attempts = unsaved.filter(last -> last.save() == save).map(Unsaved::attempts).orElse(0);
      Unsaved failed = new Unsaved(save, FailureInspector.cause(problem), attempts + 1);
      unsaved = Optional.of(failed);
      log.warn(
          "checkpoint not saved job={} step={} reason={}",
          options.job(),
          save.step(),
          failed.reason());
      log.debug("checkpoint not saved job={}", options.job(), failed.cause());
      announcement.accept(new MasterCore.SaveFailed(save.step(), failed.reason()));
      outcome.completeExceptionally(failed.cause());
    }
    Optional<MasterCore.Save> next = waiting;
    waiting = Optional.empty();
    next.ifPresent(this::save);
    releaseSnapshots();
    onIdle.run();
  }
}
