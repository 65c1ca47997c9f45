package io.quorate.replication.checkpoint;

import io.quorate.core.NodeId;
import io.quorate.core.callback.Scope;
import io.quorate.replication.cluster.BackgroundFailureLogger;
import io.quorate.replication.cluster.JobStoreRegistry;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;

/**
 * Places the checkpoints of jobs that run on some of a cluster's nodes. The state belongs to the
 * store's loop.
 */
final class JobPlacement implements JobStoreRegistry.Placement {
  private static final long REFRESH_NANOS = 30_000_000_000L;

  private final Scope scope;
  private final Copies copies;

  /** Reads the nodes that may have opened the store; empty for a store with fixed peers. */
  private final Optional<Supplier<CompletableFuture<SortedSet<NodeId>>>> openers;

  private final Map<String, List<NodeId>> excusedByJob = new TreeMap<>();

  JobPlacement(Copies copies, Optional<Supplier<CompletableFuture<SortedSet<NodeId>>>> openers) {
    this.scope = copies.scope();
    this.copies = copies;
    this.openers = openers;
  }

  @Override
  public boolean followsCluster() {
    return openers.isPresent();
  }

  @Override
  public CompletableFuture<Void> narrow(String job, List<NodeId> excused) {
    if (openers.isEmpty()) {
      return CompletableFuture.completedFuture(null);
    }
    return scope.call(
        () -> {
          if (excusedByJob.isEmpty()) {
            scope.every(REFRESH_NANOS, this::refreshIfNarrowed);
          }
          excusedByJob.put(job, excused);
          return refresh();
        });
  }

  /** A node may open the store without joining a job. */
  private void refreshIfNarrowed() {
    if (copies.isNarrowed()) {
      BackgroundFailureLogger.watch(scope, "find the nodes of the checkpoint store", refresh());
    }
  }

  private CompletableFuture<Void> refresh() {
    return openers
        .orElseThrow()
        .get()
        .thenAcceptAsync(
            nodes -> copies.narrow(node -> nodes.contains(node) && !isExcused(node)), scope);
  }

  private boolean isExcused(NodeId node) {
    return excusedByJob.values().stream().allMatch(excused -> excused.contains(node));
  }

  @Override
  public CompletableFuture<List<NodeId>> lastHolders(String job) {
    return scope.call(() -> CompletableFuture.completedFuture(copies.lastHolders(job)));
  }

  @Override
  public CompletableFuture<List<NodeId>> unreachable(List<NodeId> nodes) {
    return scope.call(() -> copies.unreachable(nodes));
  }
}
