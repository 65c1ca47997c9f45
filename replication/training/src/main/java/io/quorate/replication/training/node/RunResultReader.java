package io.quorate.replication.training.node;

import io.quorate.core.Environment;
import io.quorate.core.Registration;
import io.quorate.core.catalog.Phase;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.lifecycle.ClosingStage;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.lifecycle.StepRetryRule;
import io.quorate.replication.checkpoint.CheckpointInfo;
import io.quorate.replication.checkpoint.CheckpointStore;
import io.quorate.replication.cluster.CheckpointLostException;
import io.quorate.replication.cluster.JobStoreRegistry;
import io.quorate.replication.training.BatchSource;
import io.quorate.replication.training.TrainingException;
import io.quorate.replication.training.TrainingModel;
import io.quorate.replication.training.core.DataDescription;
import io.quorate.replication.training.core.JobState;
import io.quorate.replication.training.core.RunInputs;
import io.quorate.replication.training.core.RunProvenance;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiFunction;

/** Reads the model and the inputs of a run from its record and its checkpoints. Thread-safe. */
final class RunResultReader {
  private static final StepRetryRule FETCHING =
      StepRetryRule.pausing(200_000_000L, 5_000_000_000L).within(600_000_000_000L);

  private final Environment environment;
  private final DataReader reader;
  private final JobLedger ledger;
  private final JobFactory factory;
  private final String job;

  RunResultReader(
      Environment environment, DataReader reader, JobLedger ledger, JobFactory factory) {
    this.environment = environment;
    this.reader = reader;
    this.ledger = ledger;
    this.factory = factory;
    this.job = factory.arguments().options().job();
  }

  CompletableFuture<TrainingModel> model(JobState finished) {
    if (finished.checkpoint().isEmpty()) {
      throw new TrainingException("job " + job + " was finished before its first step");
    }
    return fetch(finished, TrainingModel::read);
  }

  /**
   * The inputs of {@code state} with its preprocessing, which this node fits if none has. Without a
   * record, as after a restore, the checkpoint has them.
   *
   * @param data the batches, pinned to the recorded inputs if there are any
   */
  CompletableFuture<RunInputs> inputs(JobState state, RunData<?> data) {
    return known(state, data)
        .thenCompose(known ->
            data.isPreprocessed() && state.phase() == Phase.ACTIVE
                ? fitted(state, data, known)
                : CompletableFuture.completedFuture(known));
  }

  private CompletableFuture<RunInputs> known(JobState state, RunData<?> data) {
    Optional<RunInputs> recorded = ledger.run().inputsOf(state);
    if (recorded.isPresent()) {
      return CompletableFuture.completedFuture(recorded.get());
    } else if (state.checkpoint().isEmpty()) {
      return reader.read(data::describe);
    }
    return fetch(
            state,
            (store, info) ->
                StateShardCodec.dataOf(store, info)
                    .thenCombine(StateShardCodec.lineageOf(store, info), RunResultReader::saved))
        .thenCompose(saved -> reader.read(() -> resumed(state, saved, data.pinnedTo(saved))));
  }

  /** A checkpoint lists no files, so the remaining steps read the files that the folder has now. */
  private static RunInputs resumed(JobState state, RunInputs saved, RunData<?> pinned) {
    if (state.phase() == Phase.ACTIVE && state.step() < state.plan().steps()) {
      return pinned.describe().withPreprocessing(saved.preprocessing());
    }
    return new RunInputs(
        saved.data(), saved.listing(), pinned.batches().stepsPerEpoch(), saved.preprocessing());
  }

  private static RunInputs saved(String data, RunProvenance lineage) {
    return new RunInputs(
        DataDescription.onlyData(data),
        Map.of(),
        0,
        Optional.of(lineage.preprocessing()).filter(values -> !values.isEmpty()));
  }

  private CompletableFuture<RunInputs> fitted(JobState state, RunData<?> data, RunInputs known) {
    int shards = factory.arguments().options().shards();
    return reader
        .read(() ->
            known.preprocessing().isPresent()
                ? known
                : known.withPreprocessing(data.pinnedTo(known).fit(shards)))
        .thenCompose(own ->
            ledger
                .decide((run, now) -> now.attempt() == state.attempt() ? run.fit(now, own) : run)
                .thenApply(now -> ledger.run().inputsOf(state).orElse(own)));
  }

  /** Opens {@code own} with {@code inputs}, and refuses other rows than those of the run. */
  <B> CompletableFuture<BatchSource<B>> batches(BatchSource<B> own, RunInputs inputs) {
    return reader.read(() -> {
      BatchSource<B> pinned = factory.data().pinned(own, inputs);
      String difference = DataDescription.differences(inputs.data(), pinned.description());
      if (!difference.isEmpty() && !inputs.data().isEmpty() && !pinned.description().isEmpty()) {
        throw new TrainingException(
            "the batches have other data than job "
                + job
                + ": "
                + difference.replace(" there", " in the run"));
      }
      return pinned;
    });
  }

  private <T> CompletableFuture<T> fetch(
      JobState state, BiFunction<CheckpointStore, CheckpointInfo, CompletableFuture<T>> read) {
    Scope scope = reader.scope();
    JobState.Saved saved = state.checkpoint().orElseThrow();
    Registration closing = ClosingStage.JOBS.add(environment, this::stopFetching);
    return scope
        .blocking(environment.callbackExecutor(), () -> storeOf(state.master()))
        .thenCompose(store ->
            scope.repeat(
                () -> fetch(store, saved).thenCompose(info -> read.apply(store, info)), FETCHING))
        .whenComplete((value, failure) -> closing.close());
  }

  private CompletableFuture<CheckpointInfo> fetch(CheckpointStore store, JobState.Saved saved) {
    return store
        .fetch(saved.id())
        .exceptionallyCompose(failure ->
            FailureInspector.cause(failure) instanceof CheckpointLostException
                ? fromArchive(store, saved)
                : CompletableFuture.failedFuture(failure));
  }

  /** Only the search for the newest checkpoint reads the store's archive. */
  private CompletableFuture<CheckpointInfo> fromArchive(
      CheckpointStore store, JobState.Saved saved) {
    return store
        .latestOf(job)
        .thenApply(newest ->
            newest.filter(info -> info.id().equals(saved.id())).orElseThrow(() -> lost(saved)));
  }

  private TrainingException lost(JobState.Saved saved) {
    return new TrainingException(
        String.format(
            Locale.ROOT,
            "checkpoint %s of job %s, with step %d, is lost: it was saved on %s, and no node has it"
                + " any more. Restore a backup, or train a new run with MasterBuilder.run",
            saved.id(),
            job,
            saved.step(),
            saved.holders()));
  }

  private CompletableFuture<Void> stopFetching() {
    reader.scope().close();
    return CompletableFuture.completedFuture(null);
  }

  private CheckpointStore storeOf(JobState.Master master) {
    if (!master.tables()) {
      return factory.checkpoints(master.term());
    }
    // The application's function would make this node the leader of the tables.
    return JobStoreRegistry.of(environment)
        .named(master.store())
        .map(entry -> (CheckpointStore) entry.store())
        .orElseThrow(() ->
            new TrainingException(
                "the checkpoint store of job " + job + " is not open on this node"));
  }
}
