package io.quorate.replication.checkpoint;

import io.quorate.core.NodeId;
import io.quorate.core.future.FutureCombinators;
import io.quorate.core.lifecycle.Scope;
import io.quorate.replication.cluster.BackgroundFailureLogger;
import io.quorate.replication.cluster.JobStoreRegistry;
import java.util.ArrayList;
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

  /** The longest wait for the role of a holder. */
  private static final long ROLE_NANOS = 1_000_000_000L;

  private final Scope scope;
  private final Copies copies;

  /** Reads the nodes that may have opened the store; empty for a store with fixed peers. */
  private final Optional<Supplier<CompletableFuture<SortedSet<NodeId>>>> openers;

  private final Map<String, List<NodeId>> excusedByJob = new TreeMap<>();

  private final Map<String, List<NodeId>> participantsByJob = new TreeMap<>();

  /** The holders that the jobs have not excused, as last read. */
  private List<NodeId> holders = List.of();

  /** For each holder that has ever answered, whether it was a spare at its last answer. */
  private final Map<NodeId, Boolean> isSpare = new TreeMap<>();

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
  public CompletableFuture<Void> narrow(
      String job, List<NodeId> participants, List<NodeId> excused) {
    if (openers.isEmpty()) {
      return CompletableFuture.completedFuture(null);
    }
    return scope.call(() -> {
      if (excusedByJob.isEmpty()) {
        scope.every(REFRESH_NANOS, this::refreshIfNarrowed);
      }
      excusedByJob.put(job, excused);
      participantsByJob.put(job, participants);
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
        .thenComposeAsync(
            nodes -> {
              holders = nodes.stream().filter(node -> !isExcused(node)).toList();
              isSpare.keySet().retainAll(holders);
              // A job needs two holders in any case.
              return members().size() > 2 ? askRoles() : CompletableFuture.allOf();
            },
            scope)
        .thenRunAsync(this::place, scope);
  }

  /** Waits briefly for the holders that have never answered. A late answer takes effect too. */
  private CompletableFuture<Void> askRoles() {
    List<CompletableFuture<?>> awaited = new ArrayList<>();
    CompletableFuture<Void> asked = new CompletableFuture<>();
    for (NodeId node : members()) {
      CompletableFuture<Void> answered = new CompletableFuture<>();
      if (!isSpare.containsKey(node) && !participates(node)) {
        awaited.add(answered);
      }
      scope.then(
          copies.isSpare(node),
          (answer, failure) -> {
            if (failure == null && !answer.equals(isSpare.put(node, answer)) && asked.isDone()) {
              place();
            }
            answered.complete(null);
          });
    }
    FutureCombinators.pipe(FutureCombinators.all(awaited), asked);
    scope.finishAfter(ROLE_NANOS, () -> asked.complete(null));
    return asked;
  }

  /**
   * A single unreachable holder outside the jobs is taken for a spare that is down. Several such
   * holders may have all copies of a checkpoint, so they count.
   */
  private void place() {
    List<NodeId> unknown =
        members().stream()
            .filter(node -> !isSpare.containsKey(node) && !participates(node))
            .toList();
    copies.narrow(
        holders,
        holders.stream()
            .filter(node -> isSpare.getOrDefault(node, unknown.equals(List.of(node))))
            .toList());
  }

  /** The holders without the removed nodes. */
  private List<NodeId> members() {
    return holders.stream().filter(copies.listed()::contains).toList();
  }

  private boolean participates(NodeId node) {
    return participantsByJob.values().stream().anyMatch(nodes -> nodes.contains(node));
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
