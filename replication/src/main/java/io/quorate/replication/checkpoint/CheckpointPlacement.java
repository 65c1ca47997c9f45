package io.quorate.replication.checkpoint;

import io.quorate.core.NodeId;
import io.quorate.core.lifecycle.Scope;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * Decides which nodes keep the copies of a store's checkpoints, from the cluster's list, the
 * options and the nodes of the store's jobs. Owned by the event loop.
 */
final class CheckpointPlacement {
  private final NodeId self;
  private final Scope scope;
  private CheckpointPeerSet keepers;

  /** The {@code copies} of the options; 1 stands for the default. */
  private int wantedCopies;

  /** The list of the cluster. */
  private List<NodeId> listed = List.of();

  /** The holders that the store's jobs may use; empty while the store has no job. */
  private Optional<List<NodeId>> jobHolders = Optional.empty();

  /** The holders on which no application has ever opened the store. */
  private List<NodeId> unopened = List.of();

  CheckpointPlacement(NodeId self, Scope scope, CheckpointOptions options, boolean followsList) {
    this.self = self;
    this.scope = scope;
    this.wantedCopies = options.copies();
    this.keepers =
        followsList
            ? new CheckpointPeerSet(List.of(), 1, true)
            : new CheckpointPeerSet(options.peers(), options.copies(), false);
  }

  NodeId self() {
    return self;
  }

  Scope scope() {
    return scope;
  }

  CheckpointPeerSet keepers() {
    return keepers;
  }

  List<NodeId> listed() {
    return listed;
  }

  int wantedCopies() {
    return wantedCopies;
  }

  boolean hasJob() {
    return jobHolders.isPresent();
  }

  /** The other holders that the store's jobs neither count nor wait for. */
  List<NodeId> spares() {
    return unopened.stream()
        .filter(node -> listed.contains(node) && !node.equals(self))
        .filter(node -> !keepers.peers().contains(node))
        .toList();
  }

  /** All other nodes on which a backup or a restore must find the checkpoints. */
  List<NodeId> peersAndSpares() {
    return Stream.concat(keepers.peers().stream(), spares().stream()).toList();
  }

  boolean isNarrowed() {
    return !counted().equals(listed);
  }

  /** Returns whether a quorum of the cluster may miss a checkpoint with so many copies. */
  boolean escapesQuorum(int copies) {
    return copies < CheckpointPeerSet.among(listed, self, wantedCopies).copies();
  }

  void follow(List<NodeId> nodes) {
    listed = nodes;
    place();
  }

  void want(int copies) {
    wantedCopies = copies;
    place();
  }

  /**
   * Keeps the copies only on {@code holders}, provided that a peer is among them. Those that are
   * {@code unopened} become spares, if the other holders can keep enough copies.
   */
  void narrow(List<NodeId> holders, Collection<NodeId> unopened) {
    this.jobHolders = Optional.of(holders);
    this.unopened = List.copyOf(unopened);
    place();
  }

  private List<NodeId> counted() {
    List<NodeId> holders = listed.stream().filter(jobHolders.orElse(listed)::contains).toList();
    List<NodeId> used = holders.stream().filter(node -> !unopened.contains(node)).toList();
    return used.size() >= Math.max(2, wantedCopies) ? used : holders;
  }

  private void place() {
    List<NodeId> counted = counted();
    List<NodeId> some =
        listed.stream().filter(node -> counted.contains(node) || node.equals(self)).toList();
    keepers = CheckpointPeerSet.among(some.size() > 1 ? some : listed, self, wantedCopies);
  }
}
