package io.quorate.replication.checkpoint;

import io.quorate.core.IndeterminateException;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.lifecycle.Scope;
import io.quorate.replication.cluster.BackgroundFailureLogger;
import java.util.ArrayDeque;
import java.util.Collections;
import java.util.Deque;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Finds and fetches the checkpoints of other nodes, and keeps the {@link NewestCheckpointRecord}
 * for the cases in which a survey may miss the newest one. Owned by the event loop.
 */
final class PeerCheckpointFinder {
  private static final Logger log = LoggerFactory.getLogger(PeerCheckpointFinder.class);
  private static final long CATALOG_POLL_NANOS = 1_000_000_000L;

  /** More saves than a node makes while their record is on its way. */
  private static final long UNRECORDED_SAVES = 100;

  private final NodeId self;
  private final Scope loop;
  private final CheckpointPlacement placement;
  private final CheckpointPeers peers;
  private final CheckpointHolderRoles roles;
  private final CheckpointZonePolicy spread;

  /** Empty for a store with fixed peers. */
  private final Optional<NewestCheckpointRecord> newest;

  /** The peers of {@link #surveyed}. */
  private List<NodeId> surveyedPeers = List.of();

  /** Completes when all peers of the present list have listed their checkpoints, or have failed. */
  private CompletableFuture<?> surveyed = CompletableFuture.completedFuture(null);

  /** True if that survey has missed three holders, and no save has followed it. */
  private boolean mayMissUnrecorded;

  PeerCheckpointFinder(
      CheckpointPlacement placement,
      CheckpointPeers peers,
      CheckpointZonePolicy spread,
      Optional<NewestCheckpointRecord> newest) {
    this.self = placement.self();
    this.loop = placement.scope();
    this.placement = placement;
    this.peers = peers;
    this.roles = peers.roles();
    this.spread = spread;
    this.newest = newest;
  }

  private CompletableFuture<CheckpointHolderSurvey> askAll(List<NodeId> nodes) {
    return CheckpointHolderSurvey.ask(peers, nodes, nodes.size(), loop);
  }

  private CompletableFuture<CheckpointHolderSurvey> askWitnesses() {
    CheckpointPeerSet keepers = placement.keepers();
    return CheckpointHolderSurvey.ask(peers, keepers.peers(), keepers.witnesses(), loop);
  }

  /**
   * Surveys all keepers if they have changed, since the new witnesses may include no holder yet.
   */
  void placementChanged() {
    if (!placement.keepers().peers().equals(surveyedPeers)) {
      surveyedPeers = placement.keepers().peers();
      surveyed =
          askAll(surveyedPeers)
              .thenAccept(all -> mayMissUnrecorded = absentHolders(all).size() >= 3);
    }
  }

  /**
   * Records this node's newest checkpoint if a quorum may miss it. The cluster may have grown by
   * standbys since the save, or the saving node may have crashed or run an older release.
   */
  void recordOwnNewest(CheckpointFiles files) {
    if (placement.escapesQuorum(2) && !roles.areKnown()) {
      loop.later(CATALOG_POLL_NANOS, () -> recordOwnNewest(files));
      return;
    }
    int copies = Math.max(2, roles.holdersAmong(placement.listed()).size());
    if (!roles.isStandby(self) && placement.escapesQuorum(copies)) {
      BackgroundFailureLogger.watch(
          loop,
          "find the newest checkpoint",
          peers
              .onDisk(() -> files.committed().stream().findFirst())
              .thenAccept(own -> own.ifPresent(id -> newest.orElseThrow().raise(id, true))));
    }
  }

  /** Records a save that needs so many {@code copies}, unless every quorum will know it. */
  void recordSave(CheckpointId id, int copies, CompletableFuture<?> acknowledged) {
    if (placement.escapesQuorum(copies)) {
      newest.orElseThrow().raise(id, true);
    } else if (placement.listed().stream().anyMatch(roles::isStandby)) {
      // The record of a save that fails would hide the last good checkpoint, so it comes last.
      loop.then(
          acknowledged,
          (saved, failure) -> {
            if (failure == null) {
              newest.orElseThrow().raise(id, false);
            }
          });
    }
  }

  /** Corrects the record after all nodes have deleted every checkpoint except {@code kept}. */
  CompletableFuture<Void> recordOnly(List<CheckpointId> kept) {
    return newest.isEmpty() || kept.isEmpty()
        ? CompletableFuture.completedFuture(null)
        : newest.get().lower(Collections.max(kept));
  }

  private List<NodeId> absentHolders(CheckpointHolderSurvey survey) {
    return roles.holdersAmong(placement.keepers().peers()).stream()
        .filter(peer -> !survey.answered().contains(peer))
        .toList();
  }

  /** Returns whether {@code survey} may have missed a job's checkpoint, which has two copies. */
  private boolean mayMissCopies(CheckpointHolderSurvey survey) {
    return placement.escapesQuorum(2) && absentHolders(survey).size() >= 2;
  }

  /** Fails if absent holders may have a checkpoint that is newer than {@code found}. */
  CompletableFuture<Void> requireRecorded(
      CheckpointHolderSurvey survey, Optional<CheckpointId> found) {
    if (!mayMissCopies(survey)) {
      return CompletableFuture.completedFuture(null);
    }
    NewestCheckpointRecord record = newest.orElseThrow();
    return record
        .read()
        .thenRun(() -> {
          // Without the record, the answer of a standby proves nothing.
          if (record.hasSparseAfter(found)
              || !record.wasRead() && survey.answered().stream().anyMatch(roles::isStandby)) {
            throw new RefusedException(
                absentHolders(survey)
                    + " do not answer, and may have all copies of the newest checkpoint");
          }
        });
  }

  /**
   * Completes with the manifest of {@code id}, which is {@code own} if this node has it; empty if
   * no answering holder has it. Fails if a peer has pinned it, or if absent holders may have all
   * its copies, and so its pin.
   */
  CompletableFuture<Optional<CheckpointInfo>> describeUnpinned(
      CheckpointId id, Optional<CheckpointInfo> own) {
    return (own.isPresent() ? askWitnesses() : askAll(placement.peersAndSpares()))
        .thenCompose(survey -> {
          if (survey.pins().containsKey(id)) {
            throw new RefusedException("checkpoint " + id + " is pinned on another node");
          } else if (own.isEmpty() && !survey.of(id).isEmpty()) {
            return peers.describe(survey.of(id).get(0), id).thenApply(Optional::of);
          } else if (own.isEmpty() && mayMissPins(survey)) {
            throw new RefusedException(
                absentHolders(survey) + " do not answer, and may have checkpoint " + id);
          }
          return CompletableFuture.completedFuture(own);
        });
  }

  private boolean mayMissPins(CheckpointHolderSurvey survey) {
    return mayMissCopies(survey) || absentHolders(survey).size() >= placement.keepers().copies();
  }

  /** Completes with a test for the ids that all holders have shown to lack. */
  CompletableFuture<Predicate<CheckpointId>> findGone(CheckpointFiles files) {
    List<NodeId> others =
        roles.holdersAmong(placement.listed()).stream().filter(node -> !node.equals(self)).toList();
    return askAll(others)
        .thenCombine(
            peers.onDisk(files::listed),
            (survey, own) -> {
              survey.add(self, own);
              boolean isComplete = survey.answered().containsAll(others);
              return id -> isComplete && survey.of(id).isEmpty();
            });
  }

  /** The keepers and spares among {@code nodes} that do not list their checkpoints. */
  CompletableFuture<List<NodeId>> unreachable(List<NodeId> nodes) {
    List<NodeId> asked = nodes.stream().filter(placement.peersAndSpares()::contains).toList();
    return askAll(asked)
        .thenApply(found -> asked.stream().filter(id -> !found.answered().contains(id)).toList());
  }

  /**
   * Learns the newest id, which a node of a cluster may have missed. Never fails.
   *
   * @return whether enough peers have answered to be sure of it
   */
  CompletableFuture<Boolean> learnNewest() {
    return surveyed
        .thenCompose(all -> askWitnesses())
        .thenCompose(this::learnRecorded)
        .thenApply(holders -> holders.answered().size() >= placement.keepers().witnesses());
  }

  /**
   * Learns the recorded id, of which standbys and new holders know nothing. A job has learned it
   * when it resumed, and its last save must not wait for voters that are closing.
   */
  private CompletableFuture<CheckpointHolderSurvey> learnRecorded(CheckpointHolderSurvey survey) {
    boolean isInformed =
        placement.hasJob()
            || (newest.orElseThrow().wasRead()
                && placement.listed().stream().noneMatch(roles::isStandby));
    return isInformed || !mayMissCopies(survey)
        ? CompletableFuture.completedFuture(survey)
        : newest.orElseThrow().read().thenApply(heard -> skipUnrecorded(survey));
  }

  /** Three holders may have stopped between the acknowledgement of a save and its record. */
  private CheckpointHolderSurvey skipUnrecorded(CheckpointHolderSurvey survey) {
    if (mayMissUnrecorded && absentHolders(survey).size() >= 3) {
      CheckpointId found = survey.newest().orElse(new CheckpointId(1, self));
      newest.orElseThrow().skipIds(found, UNRECORDED_SAVES);
    }
    mayMissUnrecorded = false;
    return survey;
  }

  /** Fails if the peers have a checkpoint of another node that takes precedence over {@code id}. */
  CompletableFuture<Void> requireNewest(CheckpointId id) {
    return askWitnesses()
        .thenAccept(holders -> {
          for (CheckpointId other : holders.byId().keySet()) {
            if (other.compareTo(id) > 0 && !other.origin().equals(self)) {
              throw new IndeterminateException(
                  "checkpoint "
                      + id
                      + " was begun while this node was cut off, and "
                      + other
                      + " counts as newer: save again");
            }
          }
        });
  }

  /** See {@link Copies#newerThan}. */
  CompletableFuture<Optional<CheckpointInfo>> newerThan(
      Optional<CheckpointInfo> local,
      Optional<String> job,
      Function<Optional<CheckpointInfo>, CompletableFuture<Optional<CheckpointInfo>>> archived) {
    return askAll(placement.keepers().peers())
        .thenCombine(spread.learn(), (holders, zones) -> holders)
        .thenCompose(holders -> {
          spread.requireWitnesses(holders.answered());
          return fetchNewer(holders, local, job)
              .thenCompose(found -> orFromSpares(holders, found, job))
              .thenCompose(archived)
              .thenCompose(found ->
                  requireRecorded(holders, found.map(CheckpointInfo::id))
                      .thenApply(current -> found));
        });
  }

  /**
   * Asks a single spare only if the keepers lack the recorded checkpoint, as after the loss of
   * their disks. Several spares may have all copies of an earlier run. Reading the record also
   * makes the next id follow those on a spare that is down.
   */
  private CompletableFuture<Optional<CheckpointInfo>> orFromSpares(
      CheckpointHolderSurvey keepers, Optional<CheckpointInfo> found, Optional<String> job) {
    List<NodeId> spares = placement.spares();
    if (spares.isEmpty()) {
      return CompletableFuture.completedFuture(found);
    }
    NewestCheckpointRecord record = newest.orElseThrow();
    return (record.wasRead() ? CompletableFuture.allOf() : record.read())
        .thenCompose(read ->
            spares.size() > 1
                    || (record.isAfter(found.map(CheckpointInfo::id))
                        && record.isAfter(keepers.newest()))
                ? askAll(spares).thenCompose(holders -> fetchNewer(holders, found, job))
                : CompletableFuture.completedFuture(found));
  }

  private CompletableFuture<Optional<CheckpointInfo>> fetchNewer(
      CheckpointHolderSurvey holders, Optional<CheckpointInfo> local, Optional<String> job) {
    Deque<Source> sources = new ArrayDeque<>();
    holders.byId().forEach((id, nodes) -> nodes.forEach(n -> sources.add(new Source(id, n))));
    sources.removeIf(s -> local.isPresent() && s.id.compareTo(local.get().id()) <= 0);
    return fetchFirst(sources, job).thenApply(fetched -> fetched.or(() -> local));
  }

  /** Copies {@code id} from the nearest node that has it. */
  CompletableFuture<CheckpointInfo> fetch(CheckpointId id) {
    return spread
        .learn()
        .thenComposeAsync(
            zones ->
                new NearestCheckpointFetch(self, loop, peers, id)
                    .from(placement, otherHolders(), this::isFar),
            loop);
  }

  private boolean isFar(NodeId node) {
    return spread.isElsewhere(List.of(node));
  }

  /** The holders that are no keepers: spares, nodes that have left a job, and former members. */
  List<NodeId> otherHolders() {
    return Stream.concat(placement.spares().stream(), roles.otherHolders().stream())
        .distinct()
        .filter(node -> !placement.keepers().peers().contains(node))
        .toList();
  }

  private record Source(CheckpointId id, NodeId peer) {}

  /** Fetches the first source that is complete. */
  private CompletableFuture<Optional<CheckpointInfo>> fetchFirst(
      Deque<Source> sources, Optional<String> job) {
    Source source = sources.poll();
    if (source == null) {
      return CompletableFuture.completedFuture(Optional.empty());
    }
    CompletableFuture<Boolean> isWanted =
        job.map(name ->
                peers
                    .describe(source.peer, source.id)
                    .thenApply(info -> Retention.jobOf(info).equals(name)))
            .orElse(CompletableFuture.completedFuture(true));
    return isWanted
        .thenCompose(wanted ->
            wanted ? peers.fetch(source.peer, source.id) : CompletableFuture.completedFuture(null))
        .handleAsync(
            (info, failure) -> {
              if (failure != null) {
                log.warn(
                    "checkpoint not fetched id={} peer={} reason={}",
                    source.id,
                    source.peer,
                    FailureInspector.reason(failure));
              }
              return info == null
                  ? fetchFirst(sources, job)
                  : CompletableFuture.completedFuture(Optional.of(info));
            },
            loop)
        .thenCompose(found -> found);
  }
}
