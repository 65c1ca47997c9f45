package io.quorate.replication.quorum.core;

import io.quorate.core.NodeId;
import io.quorate.replication.local.store.Cell;
import io.quorate.replication.local.store.Key;
import io.quorate.replication.merkle.MerkleTree;
import io.quorate.replication.quorum.PlacementState;
import io.quorate.replication.scan.KeyScanPage;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.stream.Stream;

/** Collects the versions that the nodes report for one range of keys. For use by one thread. */
public final class KeyRangeAnswerSet {
  private final PlacementState state;
  private final List<List<NodeId>> sets;
  private final QuorumSizes sizes;
  private final SortedMap<NodeId, KeyScanPage> pages = new TreeMap<>();
  private final SortedMap<NodeId, String> problems = new TreeMap<>();
  private boolean used;

  /** Creates an empty collection for questions about the keys of {@code state}. */
  public KeyRangeAnswerSet(PlacementState state, QuorumSizes sizes) {
    this.state = state;
    this.sizes = sizes;
    // Other nodes may have completed the change already, and write to the next replicas alone.
    this.sets =
        Stream.concat(Stream.of(state.current()), state.next().stream())
            .flatMap(placement -> placement.sets().stream())
            .distinct()
            .toList();
  }

  /**
   * The newest version of a key.
   *
   * @param isAgreed whether enough nodes have it for every later read to include one of them
   * @param holder a node that has it
   */
  public record Newest(Key key, Cell cell, boolean isAgreed, NodeId holder) {}

  /** Adds the answer of a node. */
  public void add(NodeId node, KeyScanPage page) {
    pages.put(node, page);
  }

  /** Records that a node cannot answer. */
  public void add(NodeId node, String problem) {
    problems.put(node, problem);
  }

  /** Returns whether the answers include a read quorum for every key. */
  public boolean suffice() {
    for (List<NodeId> set : sets) {
      long answered = set.stream().filter(pages::containsKey).count();
      if (answered < sizes.read(set.size())) {
        return false;
      }
    }
    return true;
  }

  /** Ignores later answers. */
  public void use() {
    used = true;
  }

  public boolean isUsed() {
    return used;
  }

  /** The nodes without an answer, with the reasons. */
  public SortedMap<NodeId, String> problems() {
    return problems;
  }

  /** The nodes whose keys are not among the answers. */
  public List<NodeId> unheard() {
    return state.nodes().stream().filter(node -> !pages.containsKey(node)).toList();
  }

  /** The end of the range that all answers cover. */
  public int nextLeaf() {
    return pages.values().stream().mapToInt(KeyScanPage::nextLeaf).min().orElse(MerkleTree.LEAVES);
  }

  /** The newest version of every key in the range that all answers cover, in order. */
  public List<Newest> newest() {
    int end = nextLeaf();
    Map<Key, Cell> newest = new TreeMap<>();
    Map<Key, List<NodeId>> holders = new TreeMap<>();
    for (NodeId node : pages.keySet()) {
      for (KeyScanPage.Found found : pages.get(node).found()) {
        if (MerkleTree.leafOf(found.key().hash()) >= end) {
          continue;
        }
        Cell before = newest.getOrDefault(found.key(), Cell.NONE);
        int order = found.cell().tag().compareTo(before.tag());
        if (order > 0) {
          newest.put(found.key(), found.cell());
          holders.put(found.key(), new ArrayList<>(List.of(node)));
        } else if (order == 0) {
          holders.computeIfAbsent(found.key(), key -> new ArrayList<>()).add(node);
        }
      }
    }
    List<Newest> all = new ArrayList<>();
    newest.forEach((key, cell) -> {
      int replicas = state.current().replicasOf(key.bytes()).size();
      int needed = replicas - sizes.read(replicas) + 1;
      List<NodeId> nodes = holders.get(key);
      all.add(new Newest(key, cell, !state.isMoving() && nodes.size() >= needed, nodes.get(0)));
    });
    return all;
  }
}
