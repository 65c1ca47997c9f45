package io.quorate.replication.checkpoint;

import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.future.FutureCombinators;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.remote.Result;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Hands the newest and the pinned checkpoints of each job from a closing trainer to a node that
 * stays, since the trainer's disk may end with its process. Owned by the event loop.
 *
 * <p>The other trainers come first. They usually have the checkpoints, so a restart copies nothing.
 * A closing trainer refuses, and so the last ones turn to a spare, and then to the standbys. The
 * receiver fetches each checkpoint, so trainers that close together cause one transfer.
 */
final class LastCheckpointHandoff {
  private static final Logger log = LoggerFactory.getLogger(LastCheckpointHandoff.class);

  /** The time after which a node that neither answers nor makes progress is passed over. */
  private static final Duration STALL = Duration.ofSeconds(10);

  /** The age of a new store by which all standbys have opened it. */
  private static final long OPENING_NANOS = 10_000_000_000L;

  private static final long PAUSE_NANOS = 250_000_000L;

  private final CheckpointPlacement placement;
  private final Scope scope;
  private final CheckpointFiles files;
  private final CheckpointPeers peers;
  private final CheckpointHolderRoles roles;
  private final CheckpointZonePolicy zonePolicy;
  private final long openedNanos;

  /** The answers of the other nodes to {@link CheckpointMessage.IsSpare}, requested together. */
  private final Map<NodeId, CompletableFuture<Boolean>> probes = new TreeMap<>();

  /** The checkpoints that one staying node must have, the newest of each job first. */
  private final List<CheckpointId> wanted = new ArrayList<>();

  /** The failures of the nodes that were tried. */
  private final List<String> problems = new ArrayList<>();

  /** The holders at the beginning. The handoff adds one, and one for each failed receiver. */
  private List<NodeId> holders = List.of();

  /** The standbys that were asked for a copy. Each becomes a holder before it fetches. */
  private final Set<NodeId> receivers = new TreeSet<>();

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

  /** Completes once a staying node has the checkpoints, or none can take them. Never fails. */
  CompletableFuture<Void> run() {
    roles.beginClosing();
    holders = roles.holdersAmong(placement.listed());
    List<NodeId> candidates = placement.hasJob() ? candidates() : List.of();
    if (candidates.stream().allMatch(this::isTrainer)) {
      return CompletableFuture.allOf();
    }
    candidates.forEach(node -> probes.put(node, probe(node)));
    return peers
        .onDisk(this::newestAndPinned)
        .thenAccept(wanted::addAll)
        .thenCompose(found -> offerToFirst(candidates))
        .exceptionally(failure -> {
          log.warn(
              "last checkpoint not handed off, keep a disk of its holders holders={} reason={}",
              holders,
              FailureInspector.reason(failure));
          return null;
        });
  }

  private boolean isTrainer(NodeId node) {
    return holders.contains(node) && placement.keepers().peers().contains(node);
  }

  /** The other trainers, then the other holders, and then the standbys if one may be added. */
  private List<NodeId> candidates() {
    List<NodeId> others =
        placement.listed().stream().filter(node -> !node.equals(placement.self())).toList();
    List<NodeId> trainers = others.stream().filter(this::isTrainer).toList();
    // The cluster does not outlive a majority of its nodes. A job counts explicit copies.
    boolean mayAddHolder =
        2 * (trainers.size() + 1) < placement.listed().size() && placement.wantedCopies() == 1;
    List<NodeId> standbys =
        others.stream().filter(node -> mayAddHolder && !holders.contains(node)).toList();
    return Stream.of(
            trainers,
            others.stream().filter(holders::contains).toList(),
            zonePolicy.inTurn(standbys, holders))
        .flatMap(List::stream)
        .distinct()
        .toList();
  }

  /** A short job can end before the standbys have opened its store. */
  private CompletableFuture<Boolean> probe(NodeId node) {
    CompletableFuture<Boolean> isSpare = new CompletableFuture<>();
    scope.then(
        peers.ask(node, new CheckpointMessage.IsSpare(), STALL).thenApply(ByteReader::bool),
        (answer, failure) -> {
          if (failure != null
              && !holders.contains(node)
              && Result.ofFailure(failure) instanceof Result.NotOpen
              && scope.nowNanos() - openedNanos < OPENING_NANOS) {
            scope.finishAfter(PAUSE_NANOS, () -> FutureCombinators.pipe(probe(node), isSpare));
          } else {
            FutureCombinators.settle(isSpare, answer, failure);
          }
        });
    return isSpare;
  }

  /** Tries the nodes in their order, but the trainers in the order of their answers. */
  private CompletableFuture<Void> offerToFirst(List<NodeId> nodes) {
    if (wanted.isEmpty()) {
      return CompletableFuture.allOf();
    } else if (nodes.isEmpty()) {
      return CompletableFuture.failedFuture(new RefusedException(String.join("; ", problems)));
    }
    CompletableFuture<NodeId> first = new CompletableFuture<>();
    nodes.stream()
        .filter(node -> isTrainer(node) || node.equals(nodes.get(0)))
        .forEach(node -> scope.then(probes.get(node), (answer, failure) -> first.complete(node)));
    return first.thenCompose(node ->
        probes
            .get(node)
            .thenAccept(isSpare -> requireEligible(node, isSpare))
            .thenCompose(eligible -> offerFrom(0, node))
            .exceptionallyComposeAsync(
                failure -> {
                  problems.add(node + ": " + FailureInspector.reason(failure));
                  return offerToFirst(nodes.stream().filter(its -> !its.equals(node)).toList());
                },
                scope));
  }

  private void requireEligible(NodeId node, boolean isSpare) {
    long absent =
        probes.values().stream().filter(CompletableFuture::isCompletedExceptionally).count();
    if (!holders.contains(node) && !isSpare) {
      throw new RefusedException("a job would count its copies");
    } else if (!holders.contains(node) && 2 * absent >= placement.listed().size()) {
      throw new RefusedException("no majority can record a new holder");
    }
  }

  /** Each receiver gets all checkpoints, since one that has failed may have lost its copies. */
  private CompletableFuture<Void> offerFrom(int index, NodeId node) {
    if (index == wanted.size()) {
      return CompletableFuture.allOf();
    }
    CheckpointId id = wanted.get(index);
    return offer(node, id, new TransferStallDetector(scope, STALL.toNanos()))
        .thenCompose(kept -> peers.copyPin(node, id))
        .thenComposeAsync(pinned -> offerFrom(index + 1, node), scope);
  }

  /** Repeats the request while {@code node} makes progress. */
  private CompletableFuture<Void> offer(
      NodeId node, CheckpointId id, TransferStallDetector detector) {
    if (!holders.contains(node)) {
      receivers.add(node);
    }
    int maxHolders = holders.size() + Math.max(1, receivers.size());
    return peers
        .ask(node, new CheckpointMessage.Keep(id, maxHolders), STALL)
        .thenComposeAsync(
            answer -> {
              if (answer.bool()) {
                return CompletableFuture.allOf();
              } else if (detector.hasStalled(answer.varint())) {
                throw new RefusedException("the copy of " + id + " makes no progress");
              }
              return offer(node, id, detector);
            },
            scope);
  }

  private List<CheckpointId> newestAndPinned() {
    return Retention.byJob(files).entrySet().stream()
        .filter(job -> !job.getKey().isEmpty())
        .map(Map.Entry::getValue)
        .flatMap(ids -> ids.stream().filter(id -> id.equals(ids.get(0)) || files.pinned(id)))
        .toList();
  }
}
