package io.quorate.replication.training.node;

import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.catalog.Phase;
import io.quorate.core.future.FailureInspector;
import io.quorate.replication.checkpoint.CheckpointInfo;
import io.quorate.replication.checkpoint.CheckpointStore;
import io.quorate.replication.cluster.JobStoreRegistry;
import io.quorate.replication.training.core.JobState;
import io.quorate.replication.training.core.RunInputs;
import io.quorate.replication.training.core.RunProvenance;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.UnaryOperator;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The writes of one master to its job's record. The record ignores them once a successor has
 * claimed it.
 */
final class FencedJournal implements JobJournal {
  private static final Logger log = LoggerFactory.getLogger(FencedJournal.class);

  /** A master's place in the history of its job. */
  record Tenure(String job, long attempt, long term, JobState.Plan plan) {}

  private final NodeId self;
  private final JobLedger ledger;
  private final Tenure tenure;
  private final boolean tables;
  private final CheckpointStore dense;

  /** Empty for the application's own implementation of a store. */
  private final Optional<JobStoreRegistry.Entry> entry;

  private final CompletableFuture<Void> hurried = new CompletableFuture<>();

  FencedJournal(Environment environment, JobLedger ledger, Tenure tenure, CheckpointStore store) {
    this.self = environment.self();
    this.ledger = ledger;
    this.tenure = tenure;
    this.tables = store instanceof ScheduledCheckpointStore;
    this.dense = store instanceof ScheduledCheckpointStore joint ? joint.dense() : store;
    this.entry = JobStoreRegistry.of(environment).entryOf(dense);
  }

  @Override
  public CompletableFuture<Optional<CheckpointInfo>> resume(CheckpointStore store, JobRun run) {
    JobState.Master master =
        new JobState.Master(
            tenure.term,
            Optional.of(self),
            entry.map(JobStoreRegistry.Entry::name).orElse(""),
            tables);
    return write(state -> state.claim(master, tenure.plan))
        .thenCompose(claimed -> ledger.narrowStore())
        .thenCompose(narrowed ->
            StateShardCodec.newestOf(dense, tenure.job).exceptionallyCompose(this::explain))
        .thenCompose(
            found -> atLeastRecorded(found.filter(info -> run.continuesFrom(info, tables))))
        // Only now may the tables return to the rows of the checkpoint.
        .thenCompose(found -> tables ? run.newest(store) : CompletableFuture.completedFuture(found))
        .thenCompose(found -> write(state -> resumed(state, found)).thenApply(done -> found));
  }

  private JobState resumed(JobState state, Optional<CheckpointInfo> found) {
    return state.save(
        tenure.term,
        found.map(info ->
            state
                .checkpoint()
                .filter(saved -> saved.id().equals(info.id()) && saved.step() == info.step())
                .orElse(new JobState.Saved(info.id(), info.step(), List.of(self)))));
  }

  /** A newer checkpoint is valid too: its master may have died before recording it. */
  private CompletableFuture<Optional<CheckpointInfo>> atLeastRecorded(
      Optional<CheckpointInfo> found) {
    Optional<JobState.Saved> missed =
        ledger
            .state()
            .checkpoint()
            .filter(saved -> found.isEmpty() || found.get().id().compareTo(saved.id()) < 0);
    if (missed.isEmpty()) {
      return CompletableFuture.completedFuture(found);
    }
    return dense
        .fetch(missed.get().id())
        .thenApply(Optional::of)
        .exceptionallyCompose(
            failure -> requireLost(missed.get(), failure).thenApply(lost -> found));
  }

  /** Adds the place of the recorded checkpoint, and the remedy, to a refusal of the store. */
  private <T> CompletableFuture<T> explain(Throwable failure) {
    return ledger
        .state()
        .checkpoint()
        .filter(any -> FailureInspector.cause(failure) instanceof RefusedException)
        .map(recorded -> requireHolders(recorded, FailureInspector.reason(failure) + "; "))
        .orElseGet(CompletableFuture::allOf)
        .thenCompose(reachable -> CompletableFuture.failedFuture(failure));
  }

  /** Fails while a holder of {@code recorded} may return. */
  private CompletableFuture<Void> requireHolders(JobState.Saved recorded, String messagePrefix) {
    return entry
        .map(own -> own.placement().unreachable(recorded.holders()))
        .orElse(CompletableFuture.completedFuture(List.of()))
        .thenAccept(absent -> {
          if (!absent.isEmpty()) {
            throw new RefusedException(
                messagePrefix
                    + "the checkpoint of step "
                    + recorded.step()
                    + " is on "
                    + absent
                    + ": open the job there, or remove these nodes from the cluster");
          }
        });
  }

  private CompletableFuture<Void> requireLost(JobState.Saved recorded, Throwable failure) {
    return requireHolders(recorded, "")
        .thenRun(() -> {
          log.warn(
              "newest checkpoint lost, steps are repeated job={} step={} reason={}",
              tenure.job,
              recorded.step(),
              FailureInspector.reason(failure));
        });
  }

  @Override
  public CompletableFuture<Void> saved(CheckpointInfo checkpoint) {
    CompletableFuture<Void> written =
        entry
            .map(own -> own.placement().lastHolders(tenure.job))
            .orElse(CompletableFuture.completedFuture(List.of(self)))
            .thenApply(holders -> new JobState.Saved(checkpoint.id(), checkpoint.step(), holders))
            .thenCompose(saved -> write(state -> state.save(tenure.term, Optional.of(saved))));
    return CompletableFuture.anyOf(written, hurried).thenRun(() -> {});
  }

  /**
   * Lets saves complete before they are recorded, since a closing node may have lost its majority.
   */
  void hurry() {
    hurried.complete(null);
  }

  @Override
  public Optional<String> data() {
    return ledger.run().inputsOf(ledger.state()).map(RunInputs::data);
  }

  @Override
  public RunProvenance lineage(String data, RunProvenance resumed) {
    Optional<RunInputs> inputs = ledger.run().inputsOf(ledger.state());
    Optional<Map<String, String>> fitted = inputs.flatMap(RunInputs::preprocessing);
    return inputs.isEmpty() && !resumed.equals(RunProvenance.NONE)
        ? resumed
        : RunProvenance.of(tenure.job, tenure.plan.run(), data, fitted.orElse(Map.of()));
  }

  /** Records an outcome, or with {@code ACTIVE} a problem. */
  CompletableFuture<JobState> report(Phase phase, String note) {
    return ledger.update(tenure.attempt, state -> state.report(tenure.term, phase, note));
  }

  private CompletableFuture<Void> write(UnaryOperator<JobState> change) {
    return ledger
        .update(tenure.attempt, change)
        .thenAccept(state -> {
          if (state.attempt() != tenure.attempt || !state.isLedIn(tenure.term)) {
            throw new RefusedException(
                "the master of term " + tenure.term + " no longer leads job " + tenure.job);
          }
        });
  }
}
