package io.quorate.replication.checkpoint;

import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.cluster.ListedNode;
import io.quorate.core.future.FutureCombinators;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.lifecycle.StepRetryRule;
import io.quorate.replication.calls.PeerZoneExchange;
import io.quorate.replication.calls.StoreName;
import io.quorate.replication.cluster.BackgroundFailureLogger;
import io.quorate.replication.cluster.StoreNodeListCodec;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Predicate;

/**
 * The part of a store that involves its peers. It connects the {@link CheckpointPlacement} with the
 * classes that push, find and maintain copies. Without peers it does nothing. Belongs to the event
 * loop.
 */
final class Copies implements AutoCloseable {
  private static final StepRetryRule UNPINNING =
      StepRetryRule.pausing(1_000_000_000L, 10_000_000_000L).within(3_600_000_000_000L);

  /** The longest wait for other nodes after a deletion is recorded. */
  private static final long DELETION_NANOS = 1_000_000_000L;

  private final NodeId self;
  private final Scope loop;
  private final CheckpointHolderRoles roles;
  private final CheckpointFiles files;
  private final CheckpointPlacement placement;

  /** Null without peers, like the following five. */
  private final CheckpointPeers peers;

  private final CheckpointZonePolicy spread;
  private final CheckpointReplicator replicator;
  private final PeerCheckpointFinder finder;
  private final CheckpointCopyMaintainer upkeep;
  private final LastCheckpointHandoff handoff;

  /** Empty outside a cluster. */
  private final Optional<DeletionRecord> deletions;

  /** A maintained store takes this option from other nodes. Read by any thread. */
  private volatile int keepLast;

  /**
   * Copies of the checkpoints in {@code files}.
   *
   * @param heardOf called on the loop with every checkpoint that a peer names
   */
  Copies(
      Environment environment,
      CheckpointFiles files,
      CheckpointOptions options,
      EventLoop loop,
      Executor disk,
      boolean followsList,
      CheckpointHolderRoles roles,
      Consumer<CheckpointId> heardOf) {
    this.self = environment.self();
    this.roles = roles;
    this.keepLast = options.keepLast();
    this.loop = new Scope(loop, environment.clock(), "the checkpoint store");
    this.files = files;
    this.placement = new CheckpointPlacement(self, this.loop, options, followsList);
    this.deletions =
        roles
            .cluster()
            .map(cluster -> cluster.agreed(DeletionRecord.valueName(options)))
            .map(value -> new DeletionRecord(value, this.loop, disk, files, heardOf));
    if (!followsList && options.peers().isEmpty()) {
      this.peers = null;
      this.spread = null;
      this.replicator = null;
      this.finder = null;
      this.upkeep = null;
      this.handoff = null;
      return;
    }
    this.peers =
        new CheckpointPeers(environment, files, options, loop, disk, heardOf, () -> keepLast, roles);
    String service = new StoreName(options.name()).service("checkpoint-zones");
    this.spread =
        new CheckpointZonePolicy(
            self, this::keepers, new PeerZoneExchange(environment, service, loop));
    Optional<NewestCheckpointRecord> newest =
        roles
            .cluster()
            .map(cluster -> cluster.agreed(NewestCheckpointRecord.valueName(options)))
            .map(value -> new NewestCheckpointRecord(value, this.loop, heardOf));
    this.replicator = new CheckpointReplicator(placement, peers, spread, files.busy());
    this.finder = new PeerCheckpointFinder(placement, peers, spread, newest);
    this.upkeep = new CheckpointCopyMaintainer(placement, files, peers, spread, () -> keepLast);
    this.handoff = new LastCheckpointHandoff(placement, files, peers, spread);
    peers.connect(
        deletions, new HandoffReceiver(placement, files, peers, spread, () -> keepLast));
    if (!followsList) {
      loop.execute(upkeep::restoreSoon);
    }
  }

  /**
   * The number of copies that a leaving node ensures on {@code nodes}. Standbys add to the holders
   * only for a second copy, or for the copies that the options demand.
   */
  int handoffCopies(List<NodeId> nodes) {
    int demanded = Math.max(2, placement.wantedCopies());
    return Math.min(keepers().copies(), Math.max(demanded, roles.holdersAmong(nodes).size()));
  }

  CheckpointHolderRoles roles() {
    return roles;
  }

  CheckpointPeerSet keepers() {
    return placement.keepers();
  }

  /** The members of the cluster; empty for a store with fixed peers. */
  List<NodeId> listed() {
    return placement.listed();
  }

  Scope scope() {
    return loop;
  }

  /** Empty for a store without peers. */
  Optional<CheckpointCopyMaintainer> upkeep() {
    return Optional.ofNullable(upkeep);
  }

  /** Keeps the copies on {@code nodes} from now on. */
  void follow(List<ListedNode> nodes) {
    spread.remember(StoreNodeListCodec.zonesOf(nodes));
    placement.follow(StoreNodeListCodec.idsOf(nodes));
    finder.placementChanged();
    finder.recordOwnNewest(files);
  }

  /** Replaces the options {@code keepLast} and {@code copies}. */
  void retain(int newest, int copies) {
    keepLast = newest;
    placement.want(copies);
    finder.placementChanged();
  }

  /** See {@link CheckpointPlacement#narrow}. */
  void narrow(List<NodeId> holders, Collection<NodeId> unopened) {
    placement.narrow(holders, unopened);
    finder.placementChanged();
  }

  boolean isNarrowed() {
    return placement.isNarrowed();
  }

  /** See {@link CheckpointPeers#isSpare}. */
  CompletableFuture<Boolean> isSpare(NodeId node) {
    return peers.isSpare(node);
  }

  /** The nodes whose copies completed this node's last save for {@code job}. */
  List<NodeId> lastHolders(String job) {
    return peers == null ? List.of(self) : replicator.lastHolders(job);
  }

  /** The peers among {@code nodes} that do not list their checkpoints. */
  CompletableFuture<List<NodeId>> unreachable(List<NodeId> nodes) {
    return peers == null ? CompletableFuture.completedFuture(List.of()) : finder.unreachable(nodes);
  }

  /** Fails if absent holders may have a checkpoint that is newer than all listed ones. */
  CompletableFuture<Void> requireRecorded(CheckpointHolderSurvey survey) {
    return finder.requireRecorded(survey, survey.newest());
  }

  /** See {@link PeerCheckpointFinder#recordOnly}. */
  CompletableFuture<Void> recordOnly(List<CheckpointId> kept) {
    return finder.recordOnly(kept);
  }

  /** See {@link PeerCheckpointFinder#learnNewest}. */
  CompletableFuture<Boolean> learnNewest() {
    return keepers().followsList() ? finder.learnNewest() : CompletableFuture.completedFuture(true);
  }

  /** See {@link PeerCheckpointFinder#requireNewest}. */
  CompletableFuture<Void> requireNewest(CheckpointId id) {
    return finder.requireNewest(id);
  }

  /**
   * Copies {@code info} to every peer, or in a cluster to one more than needed. {@code result}
   * completes when enough nodes have it, one of them in another zone if possible.
   */
  void replicate(
      CheckpointInfo info, SaveProgress progress, CompletableFuture<CheckpointInfo> result) {
    replicate(info, progress, result, Integer.MAX_VALUE);
  }

  /**
   * Copies a restored checkpoint. By default, two holders need no third copy on a standby, which
   * may lack the room: a job on these holders would not make one either.
   */
  CompletableFuture<CheckpointInfo> replicateRestored(CheckpointInfo info) {
    int holders = 1 + roles.holdersAmong(keepers().peers()).size();
    int maxCopies = holders > 1 && placement.wantedCopies() == 1 ? holders : Integer.MAX_VALUE;
    CompletableFuture<CheckpointInfo> result = new CompletableFuture<>();
    replicate(info, SaveProgress.NONE, result, maxCopies);
    return result;
  }

  private void replicate(
      CheckpointInfo info,
      SaveProgress progress,
      CompletableFuture<CheckpointInfo> result,
      int maxCopies) {
    if (keepers().copies() == 1) {
      result.complete(info);
    }
    if (peers != null) {
      finder.recordSave(info.id(), Math.min(maxCopies, keepers().copies()), result);
      replicator.replicate(info, progress, result, maxCopies);
    }
  }

  /**
   * Sends {@code message} to the other nodes of the cluster. Completes once enough copies have
   * carried it out, or no further node can. Fixed peers pin and collect on their own.
   *
   * @return whether enough copies have carried it out
   */
  CompletableFuture<Boolean> share(CheckpointMessage message) {
    if (placement.hasJob()) {
      finder.otherHolders().stream()
          .filter(placement.listed()::contains)
          .forEach(holder -> inform(holder, message));
    }
    List<NodeId> open = new ArrayList<>(keepers().followsList() ? keepers().peers() : List.of());
    List<NodeId> done = new ArrayList<>(List.of(self));
    CompletableFuture<Boolean> enough = new CompletableFuture<>();
    for (NodeId peer : List.copyOf(open)) {
      loop.then(
          peers.tell(peer, message),
          (carriedOut, closed) -> {
            open.remove(peer);
            if (closed == null && carriedOut) {
              done.add(peer);
            }
            if (open.isEmpty() || done.size() >= keepers().copies()) {
              enough.complete(done.size() >= keepers().copies());
            }
          });
    }
    return open.isEmpty() ? CompletableFuture.completedFuture(true) : enough;
  }

  /**
   * Sends {@code message} in the background. The removal of a pin is repeated, since other nodes
   * would later copy the checkpoint back together with a pin that has remained.
   */
  private void inform(NodeId holder, CheckpointMessage message) {
    BackgroundFailureLogger.watch(
        loop,
        "inform " + holder,
        message instanceof CheckpointMessage.Unpin unpin
            ? loop.repeat(() -> peers.copyUnpin(holder, unpin), UNPINNING)
            : peers.tell(holder, message));
  }

  /** Empty outside a cluster. */
  Optional<DeletionRecord> deletions() {
    return deletions;
  }

  /** See {@link DeletionRecord#confirm}. */
  CompletableFuture<Void> confirmDeletion(CheckpointId id) {
    List<NodeId> asked =
        otherMembers().stream()
            .filter(node -> keepers().peers().contains(node) || node.equals(id.origin()))
            .toList();
    return deletions
        .map(record -> record.confirm(peers, asked))
        .orElseGet(CompletableFuture::allOf);
  }

  /** See {@link DeletionRecord#announce}. */
  CompletableFuture<Void> announceDeletion(CheckpointId id) {
    return id.origin().equals(self)
        ? CompletableFuture.allOf()
        : deletions.orElseThrow().announce(peers, roles.holdersAmong(otherMembers()), id);
  }

  private List<NodeId> otherMembers() {
    return listed().stream().filter(node -> !node.equals(self)).toList();
  }

  /** See {@link PeerCheckpointFinder#findGone}. */
  CompletableFuture<Predicate<CheckpointId>> findGone() {
    return finder.findGone(files);
  }

  /** Returns whether {@code info} is known to be deleted in the cluster. Any thread. */
  boolean isDeleted(CheckpointInfo info) {
    return deletions.filter(record -> record.covers(info)).isPresent();
  }

  /** See {@link PeerCheckpointFinder#describeUnpinned}. */
  CompletableFuture<Optional<CheckpointInfo>> describeUnpinned(
      CheckpointId id, Optional<CheckpointInfo> own) {
    return finder.describeUnpinned(id, own);
  }

  /**
   * Removes the other holders' copies of a checkpoint whose deletion is recorded. Waits only
   * briefly, and never fails, since a holder that misses the message reads the record later.
   */
  CompletableFuture<Void> deleteOnPeers(CheckpointInfo info) {
    CompletableFuture<Void> told = new CompletableFuture<>();
    loop.then(
        FutureCombinators.all(
            roles.otherHolders().stream()
                .filter(placement.listed()::contains)
                .map(holder -> peers.tell(holder, new CheckpointMessage.Delete(info)))
                .toList()),
        (all, never) -> told.complete(null));
    loop.finishAfter(DELETION_NANOS, () -> told.complete(null));
    return told;
  }

  /** See {@link LastCheckpointHandoff#run}. */
  CompletableFuture<Void> handOffLast() {
    return handoff.run();
  }

  /** Makes the ids of {@code restored} free on the peers, see {@link ConflictingCheckpointCleaner}. */
  CompletableFuture<Void> makeRoomFor(CheckpointBackup.Restored restored) {
    return peers == null || restored.checkpoints().isEmpty()
        ? CompletableFuture.completedFuture(null)
        : new ConflictingCheckpointCleaner(peers, placement.peersAndSpares(), loop).delete(restored);
  }

  /**
   * Fetches the newest checkpoint that some peer has whole; {@code local} if none is newer. Only a
   * store in a cluster asks for the checkpoints of one {@code job}.
   *
   * @param archived replaces the result with a newer checkpoint from the archive, if there is one
   */
  CompletableFuture<Optional<CheckpointInfo>> newerThan(
      Optional<CheckpointInfo> local,
      Optional<String> job,
      Function<Optional<CheckpointInfo>, CompletableFuture<Optional<CheckpointInfo>>> archived) {
    return keepers().peers().isEmpty() || job.isPresent() && !keepers().followsList()
        ? archived.apply(local)
        : finder.newerThan(local, job, archived);
  }

  /** Copies {@code id} from the nearest peer that has it. */
  CompletableFuture<CheckpointInfo> fetch(CheckpointId id) {
    if (peers == null) {
      throw new RefusedException("there is no intact checkpoint " + id);
    }
    return finder.fetch(id);
  }

  @Override
  public void close() {
    loop.close();
    deletions.ifPresent(DeletionRecord::close);
    if (peers != null) {
      peers.close();
      spread.close();
    }
  }
}
