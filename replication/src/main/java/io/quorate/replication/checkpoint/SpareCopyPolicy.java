package io.quorate.replication.checkpoint;

import io.quorate.core.NodeId;
import io.quorate.core.future.FutureCombinators;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;

/**
 * Decides whether a spare takes a copy of a checkpoint. No application has opened the store on such
 * a node, and it may be a small voter, so it needs ample room. A standby may become the third
 * holder, which keeps a model if both trainers lose their disks. Only a closing trainer makes it a
 * later holder, since a save on four holders may need three copies. Owned by the event loop.
 */
final class SpareCopyPolicy {
  private static final int MAX_HOLDERS = 3;

  /** A smaller cluster does not survive the loss of two nodes anyway. */
  private static final int MIN_NODES = 5;

  /** The free space that a third copy needs, in sizes of the checkpoint. */
  private static final int AMPLE_ROOM = 20;

  /** The same for a holder that makes the second copy. */
  private static final int NEEDED_ROOM = 2;

  /** The number of a job's newest checkpoints that get a third copy, besides the pinned ones. */
  private static final int MAX_THIRD_COPIES = 3;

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
   * zone tries one round before the others. Only a spare tries, since a job would count any other
   * holder.
   *
   * @param earlierRounds the rounds that have already found too few copies of {@code id}
   */
  boolean isCandidate(CheckpointHolderSurvey survey, CheckpointId id, int earlierRounds) {
    List<NodeId> standbys = survey.without(id).stream().filter(roles::isStandby).toList();
    return roles.isSpare()
        && allowsThirdCopy()
        && (earlierRounds > 0 || zonePolicy.inTurn(standbys, survey.of(id)).indexOf(self) == 0);
  }

  /**
   * Returns whether the store has two other holders, enough nodes and the default {@code copies}.
   * With explicit {@code copies}, a job would count the third holder.
   */
  private boolean allowsThirdCopy() {
    return otherHolders().size() == MAX_HOLDERS - 1
        && placement.listed().size() >= MIN_NODES
        && placement.wantedCopies() == 1;
  }

  /**
   * Completes with the number of each job's newest checkpoints that this node keeps, and deletes
   * its older third copies. A spare beside two trainers keeps only a few, so that a large {@code
   * keepLast} leaves room for the newest checkpoint.
   */
  CompletableFuture<Integer> limitThirdCopies(CheckpointHolderSurvey survey, int keepLast) {
    List<NodeId> others = otherHolders();
    if (keepLast <= MAX_THIRD_COPIES || !roles.isSpare() || !allowsThirdCopy()) {
      return CompletableFuture.completedFuture(keepLast);
    } else if (!survey.answered().containsAll(others)) {
      // An unreachable trainer still has its disk, so the older checkpoints need no new copy.
      return CompletableFuture.completedFuture(MAX_THIRD_COPIES);
    }
    return FutureCombinators.values(others.stream().map(peers::isSpare).toList())
        .thenCompose(spares ->
            spares.contains(true)
                ? CompletableFuture.completedFuture(keepLast)
                : peers
                    .onDisk(() -> collectThirdCopies(survey, others))
                    .thenApply(deleted -> MAX_THIRD_COPIES));
  }

  /** Deletes the older checkpoints of jobs, except those that a trainer lacks. Blocks. */
  private List<CheckpointId> collectThirdCopies(
      CheckpointHolderSurvey survey, List<NodeId> trainers) {
    Set<CheckpointId> needed = new TreeSet<>(Retention.byJob(files).getOrDefault("", List.of()));
    files.committed().stream()
        .filter(id -> !survey.of(id).containsAll(trainers))
        .forEach(needed::add);
    return new Retention(files, MAX_THIRD_COPIES).collect(needed);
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
    return admit(bytes, copies, MAX_HOLDERS);
  }

  /** As {@link #admit(long, int)}, for a store that may have {@code maxHolders}. */
  CompletableFuture<Boolean> admit(long bytes, int copies, int maxHolders) {
    boolean isStandby = roles.isStandby(self);
    boolean isThird = isStandby || copies > 1;
    return peers
        .onDisk(() -> isThird ? hasAmpleRoom(bytes) : files.usableBytes() / NEEDED_ROOM > bytes)
        .thenCompose(hasRoom ->
            hasRoom && isStandby
                ? roles.joinHolders(maxHolders, placement.listed())
                : CompletableFuture.completedFuture(hasRoom));
  }

  /** Returns whether a third copy fits, and leaves at least half of the space free. Blocks. */
  private boolean hasAmpleRoom(long bytes) {
    long usableBytes = files.usableBytes();
    return usableBytes / AMPLE_ROOM > bytes && usableBytes - bytes > files.usedBytes() + bytes;
  }
}
