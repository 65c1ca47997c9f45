package io.quorate.models;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.raft.Read;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.core.RefusedException;
import io.quorate.core.codec.Codec;
import io.quorate.core.future.FutureCombinators;
import io.quorate.core.lifecycle.Scope;
import io.quorate.models.core.ModelEntry;
import io.quorate.replication.checkpoint.CheckpointStore;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.UnaryOperator;

/**
 * The parts of a registry that only a member of the cluster has: the store, the checkpoints and the
 * election.
 */
final class RegistryMember {
  final ModelCatalog catalog;
  final ModelCatalogFollower follower;
  final VersionCheckpointStore files;
  final ReleaseDriver driver;
  final OutcomeStore outcomes;
  private final RegistryContext context;
  private final Scope scope;
  private final CheckpointStore checkpoints;

  RegistryMember(Cluster cluster, RegistryContext context, LocalModelFileStore local) {
    this.scope = context.scope();
    this.checkpoints = CheckpointStore.open(cluster, ModelRegistry.NAME);
    this.context = context;
    ConsistentStore<String, byte[]> store =
        cluster.store(ModelRegistry.NAME, Codec.STRING, Codec.BYTES);
    this.outcomes = new OutcomeStore(store, scope);
    this.catalog = new ModelCatalog(store, outcomes);
    this.files = new VersionCheckpointStore(context, local, checkpoints, catalog);
    this.follower = new ModelCatalogFollower(context.environment(), scope, catalog, context.copy());
    scope.execute(follower::begin);
    this.driver =
        new ReleaseDriver(cluster, scope, catalog, follower, new OutcomeMonitor(context, outcomes));
    scope.every(RegistryReplica.SWEEP_NANOS, () -> files.sweep(context.copy().entries()));
  }

  /** Changes an entry, and waits until this node's copy of the catalog has the change. */
  CompletableFuture<ModelEntry> update(String name, UnaryOperator<ModelEntry> change) {
    return seen(catalog.update(name, change));
  }

  /** The same for an entry with the verdict on one of its versions. */
  CompletableFuture<ModelCatalog.Standing> update(
      String name, String version, UnaryOperator<ModelCatalog.Standing> change) {
    return seen(catalog.update(name, version, change));
  }

  /** Stores the upload of a replica. That of a deleted model is dropped. */
  CompletableFuture<Void> add(RegistryMessage.Outcomes upload) {
    ModelEntry entry =
        context
            .copy()
            .find(upload.name())
            .map(ModelListing::entry)
            .filter(known -> known.releases() >= upload.trial().release())
            .orElseThrow(() -> new RefusedException("this member does not know the trial yet"));
    return entry.isDeleted() ? CompletableFuture.allOf() : outcomes.add(upload);
  }

  /** Reads the stored outcomes and verdicts of a model. */
  CompletableFuture<ModelResults> results(ModelEntry entry, Read mode) {
    long wallSeconds = context.environment().clock().wallMillis() / 1_000;
    return FutureCombinators.values(
            entry.versions().keySet().stream()
                .map(version -> catalog.verdict(entry, version, mode))
                .toList())
        .thenCombine(
            outcomes.all(entry.name(), mode),
            (verdicts, trials) ->
                new ModelResults(
                    trials.stream()
                        .map(its ->
                            its.summaries(entry.trials().containsKey(its.trial()), wallSeconds))
                        .flatMap(List::stream)
                        .toList(),
                    verdicts.stream().flatMap(Optional::stream).map(GateVerdict::gate).toList()));
  }

  <T> CompletableFuture<T> seen(CompletableFuture<T> change) {
    return change.thenCompose(result -> follower.refresh().thenApply(fresh -> result));
  }

  /** Any thread. */
  CompletableFuture<Void> close() {
    driver.close();
    scope.finish(follower::close);
    return checkpoints.shutdown();
  }
}
