package io.quorate.replication.checkpoint;

import io.quorate.core.NodeId;
import io.quorate.core.callback.FutureCombinators;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/**
 * Decides whether a spare takes a copy of a checkpoint. No application has opened the store on such
 * a node, and it may be a small voter, so it needs ample room. A standby may become the third
 * holder, which keeps a model if both trainers lose their disks. It never becomes the fourth, since
 * a save on four holders may need three copies. Owned by the event loop.
 */
final class SpareCopyPolicy {
  private static final int MAX_HOLDERS = 3;

  /** A smaller cluster does not survive the loss of two nodes anyway. */
  private static final int MIN_NODES = 5;

  /** The free space that a third copy needs, in sizes of the checkpoint. */
  private static final int AMPLE_ROOM = 20;

  /** The same for a holder that makes the second copy. */
  private static final int NEEDED_ROOM = 2;

  private final NodeId self;
  private final CheckpointPlacement placement;
  private final CheckpointFiles files;
  private final CheckpointPeers peers;
  private final CheckpointHolderRoles roles;
  private final CheckpointZonePolicy zonePolicy;

  SpareCopyPolicy(
      CheckpointPlacement placement,
      CheckpointFiles files,
      CheckpointPeers peers,
      CheckpointZonePolicy zonePolicy) {
    this.self = placement.self();
    this.placement = placement;
    this.files = files;
    this.peers = peers;
    this.roles = peers.roles();
    this.zonePolicy = zonePolicy;
  }

  private List<NodeId> otherHolders() {
    return roles.otherHolders().stream().filter(placement.listed()::contains).toList();
  }

  /**
   * Returns whether this standby should try to become the third holder. The standby in the best
   * zone tries one round before the others. With explicit {@code copies}, a job would count the
   * standby.
   *
   * @param earlierRounds the rounds that have already found too few copies of {@code id}
   */
  boolean isCandidate(CheckpointHolderSurvey survey, CheckpointId id, int earlierRounds) {
    List<NodeId> standbys = survey.without(id).stream().filter(roles::isStandby).toList();
    return otherHolders().size() == MAX_HOLDERS - 1
        && placement.listed().size() >= MIN_NODES
        && placement.wantedCopies() == 1
        && (earlierRounds > 0 || zonePolicy.inTurn(standbys, survey.of(id)).indexOf(self) == 0);
  }

  /**
   * Returns whether this node is a spare whose other holders are all down, as trainers are between
   * their runs. They still have their job's checkpoints, so a stop of this node needs no further
   * holder.
   */
  boolean awaitsTrainers(CheckpointHolderSurvey survey) {
    List<NodeId> others = otherHolders();
    return roles.isSpare()
        && others.size() >= MAX_HOLDERS - 1
        && others.stream().noneMatch(survey.answered()::contains);
  }

  /**
   * Completes with whether this node may fetch a checkpoint. A standby is a holder from then on.
   *
   * @param copies the number of nodes that have the checkpoint
   */
  CompletableFuture<Boolean> admit(long bytes, int copies) {
    boolean isStandby = roles.isStandby(self);
    boolean isThird = isStandby || copies > 1;
    return peers
        .onDisk(() -> isThird ? hasAmpleRoom(bytes) : files.usableBytes() / NEEDED_ROOM > bytes)
        .thenCompose(
            hasRoom -> hasRoom && isStandby ? join() : CompletableFuture.completedFuture(hasRoom));
  }

  /** Many kept checkpoints must not take more than half of the space either. Blocks. */
  private boolean hasAmpleRoom(long bytes) {
    long usableBytes = files.usableBytes();
    return usableBytes / AMPLE_ROOM > bytes && usableBytes - bytes > files.usedBytes() + bytes;
  }

  /**
   * Deletes a checkpoint on the spares if no other holder has it any more. No application can do
   * that, and the holders would copy the checkpoint back.
   */
  CompletableFuture<Void> deleteIfLast(CheckpointId id) {
    List<NodeId> others = otherHolders();
    if (others.size() < MAX_HOLDERS - 1) {
      return CompletableFuture.allOf();
    }
    return CheckpointHolderSurvey.ask(peers, others, others.size(), placement.scope())
        .thenCompose(
            survey ->
                survey.answered().containsAll(others)
                    ? deleteIfSpares(survey.of(id), id)
                    : CompletableFuture.allOf());
  }

  private CompletableFuture<Void> deleteIfSpares(List<NodeId> nodes, CheckpointId id) {
    return FutureCombinators.values(nodes.stream().map(peers::isSpare).toList())
        .thenCompose(
            spares ->
                FutureCombinators.each(
                    spares.contains(false) ? List.<NodeId>of() : nodes,
                    node -> peers.describe(node, id).thenCompose(its -> peers.delete(node, its))));
  }

  /**
   * Waits for a later round while a holder runs an older release, whose jobs would count this node.
   */
  private CompletableFuture<Boolean> join() {
    List<NodeId> members = placement.listed();
    return FutureCombinators.values(otherHolders().stream().map(peers::runsOlderRelease).toList())
        .thenCompose(
            older ->
                older.contains(true)
                    ? CompletableFuture.completedFuture(false)
                    : roles.joinHolders(MAX_HOLDERS, members));
  }
}
