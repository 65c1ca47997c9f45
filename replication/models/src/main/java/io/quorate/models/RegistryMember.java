package io.quorate.models;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.core.codec.Codec;
import io.quorate.core.lifecycle.Scope;
import io.quorate.models.core.ModelEntry;
import io.quorate.replication.checkpoint.CheckpointStore;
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
  private final Scope scope;
  private final CheckpointStore checkpoints;

  RegistryMember(Cluster cluster, RegistryContext context, LocalModelFileStore local) {
    this.scope = context.scope();
    this.checkpoints = CheckpointStore.open(cluster, ModelRegistry.NAME);
    this.catalog = new ModelCatalog(cluster.store(ModelRegistry.NAME, Codec.STRING, Codec.BYTES));
    this.files = new VersionCheckpointStore(context, local, checkpoints, catalog);
    this.follower = new ModelCatalogFollower(context.environment(), scope, catalog, context.copy());
    scope.execute(follower::begin);
    this.driver = new ReleaseDriver(cluster, scope, catalog, follower);
    scope.every(RegistryReplica.SWEEP_NANOS, () -> files.sweep(context.copy().entries()));
  }

  /** Changes an entry, and waits until this node's copy of the catalog has the change. */
  CompletableFuture<ModelEntry> update(String name, UnaryOperator<ModelEntry> change) {
    return seen(catalog.update(name, change));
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
