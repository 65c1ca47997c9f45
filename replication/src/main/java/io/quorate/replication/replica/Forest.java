package io.quorate.replication.replica;

import io.quorate.core.NodeId;
import io.quorate.replication.Tag;
import io.quorate.replication.local.store.Key;
import io.quorate.replication.merkle.MerkleTree;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;

/**
 * The keys of one replica under one topology: a tree for each set of nodes that shares some of them,
 * and one for keys of which this node is no replica. Belongs to one thread.
 */
final class Forest {
  /** The tree of a set without keys here; never modified. */
  private static final MerkleTree EMPTY = new MerkleTree();

  private final Topology topology;
  private final NodeId self;
  private final Map<List<NodeId>, MerkleTree> trees = new LinkedHashMap<>();

  /** The number of keys that have moved away, or came from a node that did not know that. */
  private int strays;

  /** The same keys, by the set of nodes that holds them now. */
  private final Map<List<NodeId>, MerkleTree> strayTrees = new LinkedHashMap<>();

  /** The replicas of all keys that have been counted in {@link #strays}. */
  private final Set<NodeId> strayOwners = new TreeSet<>();

  /** The set of the last shared key, and its tree: found without comparing names. */
  private List<NodeId> lastSet;

  private MerkleTree lastTree;

  Forest(Topology topology, NodeId self) {
    this.topology = topology;
    this.self = self;
    // While keys move, the sets follow from the keys, and from those that peers report.
    if (!topology.isMoving()) {
      topology.sourcesWith(self).forEach(set -> trees.put(set, EMPTY));
    }
  }

  Topology topology() {
    return topology;
  }

  NodeId self() {
    return self;
  }

  int strays() {
    return strays;
  }

  /** The nodes that hold the strays. */
  Set<NodeId> strayOwners() {
    return Collections.unmodifiableSet(strayOwners);
  }

  /** The sets of nodes that hold the strays. */
  List<List<NodeId>> straySets() {
    return List.copyOf(strayTrees.keySet());
  }

  /** Frees the trees of strays, once none is left. */
  void releaseStrays() {
    strayTrees.clear();
  }

  /** Replaces the version of a key; {@link Tag#NONE} stands for none. */
  void put(Key key, Tag before, Tag after) {
    List<NodeId> set = topology.setOf(key.bytes());
    if (set != lastSet && set.contains(self)) {
      lastTree = growing(set);
      lastSet = set;
    }
    if (set == lastSet) {
      lastTree.put(key, before, after);
    } else {
      strays += (before.isNone() ? 0 : -1) + (after.isNone() ? 0 : 1);
      strayOwners.addAll(set);
      strayTrees.computeIfAbsent(set, first -> new MerkleTree()).put(key, before, after);
    }
  }

  private MerkleTree growing(List<NodeId> set) {
    return trees.compute(
        set, (its, tree) -> tree == null || tree == EMPTY ? new MerkleTree() : tree);
  }

  /** Returns whether this node is one of those that share {@code key}. */
  boolean shares(Key key) {
    return topology.setOf(key.bytes()).contains(self);
  }

  /** The sets of nodes that share keys with this one. */
  Set<List<NodeId>> sets() {
    return Collections.unmodifiableSet(trees.keySet());
  }

  /** The trees with keys that are shared with {@code node}, by set of nodes; do not modify. */
  Map<List<NodeId>, MerkleTree> sharedWith(NodeId node) {
    Map<List<NodeId>, MerkleTree> shared = new LinkedHashMap<>();
    trees.forEach(
        (set, tree) -> {
          if (tree.size() > 0 && set.contains(node)) {
            shared.put(set, tree);
          }
        });
    return shared;
  }

  /** The keys that {@code set} shares; do not modify. Peers may ask about sets that share none. */
  MerkleTree treeOf(List<NodeId> set) {
    return (set.contains(self) ? trees : strayTrees).getOrDefault(set, EMPTY);
  }

  /**
   * The end of a range of leaves from {@code from} on that has about {@code count} of {@code size}
   * keys, which are spread evenly over all leaves.
   */
  static int rangeEnd(int from, int count, int size) {
    long leaves = Math.max(1, (long) count * MerkleTree.LEAVES / Math.max(1, size));
    return (int) Math.min(MerkleTree.LEAVES, from + leaves);
  }
}
