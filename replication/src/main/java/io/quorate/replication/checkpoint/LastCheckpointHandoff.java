package io.quorate.replication.checkpoint;

import io.quorate.core.EventLoop;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.future.FutureCombinators;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.remote.Result;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Hands the newest and the pinned checkpoints of each job from a closing trainer to a spare, since
 * the trainers' disks may end with their processes. The spare fetches the checkpoint, so trainers
 * that close together cause one transfer. Owned by the event loop.
 */
final class LastCheckpointHandoff {
  private static final Logger log = LoggerFactory.getLogger(LastCheckpointHandoff.class);

  /** The longest wait for the roles of the other nodes, which may be closing too. */
  private static final long ROLE_NANOS = 2_000_000_000L;

  /** The age of a new store by which all standbys have opened it. */
  private static final long OPENING_NANOS = 10_000_000_000L;

  private static final long PAUSE_NANOS = 250_000_000L;

  /** The longest delay of the closing. */
  static final long HANDOFF_NANOS = 20_000_000_000L;

  private final CheckpointPlacement placement;
  private final Scope scope;
  private final CheckpointFiles files;
  private final CheckpointPeers peers;
  private final CheckpointHolderRoles roles;
  private final CheckpointZonePolicy zonePolicy;
  private final long openedNanos;

  LastCheckpointHandoff(
      CheckpointPlacement placement,
      CheckpointFiles files,
      CheckpointPeers peers,
      CheckpointZonePolicy zonePolicy) {
    this.placement = placement;
    this.scope = placement.scope();
    this.files = files;
    this.peers = peers;
    this.roles = peers.roles();
    this.zonePolicy = zonePolicy;
    this.openedNanos = scope.nowNanos();
  }

  /** Completes once a spare has the checkpoints, or none can take them in time. Never fails. */
  CompletableFuture<Void> run() {
    List<NodeId> holders = roles.holdersAmong(placement.listed());
    // The cluster does not outlive a majority of its nodes. A job counts explicit copies.
    boolean mayAddHolder =
        placement.spares().isEmpty()
            && 2 * holders.size() < placement.listed().size()
            && placement.wantedCopies() == 1;
    if (!placement.hasJob()) {
      return CompletableFuture.allOf();
    }
    CompletableFuture<Void> handed =
        askRoles(mayAddHolder ? placement.listed() : holders)
            .thenCompose(isSpare -> handOff(isSpare, holders));
    scope.finishAfter(
        HANDOFF_NANOS,
        () -> handed.completeExceptionally(new RefusedException("the copy takes too long")));
    return handed.exceptionally(
        failure -> {
          log.warn(
              "last checkpoint not handed off, keep a disk of its holders holders={} reason={}",
              holders,
              FailureInspector.reason(failure));
          return null;
        });
  }

  private CompletableFuture<Void> handOff(
      SortedMap<NodeId, Boolean> isSpare, List<NodeId> holders) {
    List<NodeId> nodes = candidates(isSpare, holders);
    if (!nodes.isEmpty()) {
      return offerAll(nodes, holders);
    }
    List<NodeId> silent =
        placement.spares().stream().filter(node -> !isSpare.containsKey(node)).toList();
    return silent.isEmpty()
        ? CompletableFuture.allOf()
        : CompletableFuture.failedFuture(new RefusedException("no answer from spares " + silent));
  }

  /** Completes with the answer of each other node among {@code nodes} that answers in time. */
  private CompletableFuture<SortedMap<NodeId, Boolean>> askRoles(List<NodeId> nodes) {
    SortedMap<NodeId, Boolean> isSpare = new TreeMap<>();
    List<CompletableFuture<Void>> answers =
        nodes.stream()
            .filter(node -> !node.equals(placement.self()))
            .map(node -> askRole(node, isSpare))
            .toList();
    return FutureCombinators.all(answers).thenApply(all -> isSpare);
  }

  /** A short job can end before the standbys have opened its store. */
  private CompletableFuture<Void> askRole(NodeId node, SortedMap<NodeId, Boolean> isSpare) {
    CompletableFuture<Void> asked = new CompletableFuture<>();
    EventLoop.Timer limit = scope.schedule(ROLE_NANOS, () -> asked.complete(null));
    scope.then(
        peers.isSpare(node),
        (answer, failure) -> {
          limit.cancel();
          if (failure == null) {
            isSpare.put(node, answer);
          } else if (roles.isStandby(node)
              && Result.ofFailure(failure) instanceof Result.NotOpen
              && scope.nowNanos() - openedNanos < OPENING_NANOS) {
            scope.finishAfter(
                PAUSE_NANOS, () -> FutureCombinators.pipe(askRole(node, isSpare), asked));
            return;
          }
          asked.complete(null);
        });
    return asked;
  }

  /** The spares that are holders, or else the standbys if a majority can record a new holder. */
  private List<NodeId> candidates(SortedMap<NodeId, Boolean> isSpare, List<NodeId> holders) {
    List<NodeId> spares = isSpare.keySet().stream().filter(isSpare::get).toList();
    List<NodeId> holding = spares.stream().filter(holders::contains).toList();
    return holding.isEmpty() && 2 * (isSpare.size() + 1) > placement.listed().size()
        ? zonePolicy.inTurn(spares, holders)
        : holding;
  }

  private CompletableFuture<Void> offerAll(List<NodeId> nodes, List<NodeId> holders) {
    return peers
        .onDisk(this::newestAndPinned)
        .thenCompose(
            ids ->
                FutureCombinators.each(
                    ids, id -> offer(new CheckpointMessage.Keep(id, holders.size() + 1), nodes)));
  }

  private List<CheckpointId> newestAndPinned() {
    return Retention.byJob(files).entrySet().stream()
        .filter(job -> !job.getKey().isEmpty())
        .map(Map.Entry::getValue)
        .flatMap(ids -> ids.stream().filter(id -> id.equals(ids.get(0)) || files.pinned(id)))
        .toList();
  }

  private CompletableFuture<Void> offer(CheckpointMessage.Keep keep, List<NodeId> nodes) {
    NodeId node = nodes.get(0);
    return peers
        .offer(node, keep)
        .thenCompose(kept -> peers.copyPin(node, keep.id()))
        .exceptionallyComposeAsync(
            failure ->
                nodes.size() > 1
                    ? offer(keep, nodes.subList(1, nodes.size()))
                    : CompletableFuture.failedFuture(failure),
            scope);
  }
}
