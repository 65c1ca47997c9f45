package io.quorate.replication.checkpoint;

import io.quorate.core.NodeId;
import java.util.List;

/**
 * The other nodes that may keep copies of a store's checkpoints.
 *
 * @param copies the number of nodes, including this one, that must hold a checkpoint
 * @param followsList whether the peers are the nodes of a cluster, of which a few get each
 *     checkpoint
 */
record CheckpointPeerSet(List<NodeId> peers, int copies, boolean followsList) {
  private static final int MAX_DEFAULT_COPIES = 3;

  /**
   * The keepers in a cluster.
   *
   * @param wanted the copies of the options; 1 stands for a majority, and three at most
   */
  static CheckpointPeerSet among(List<NodeId> nodes, NodeId self, int wanted) {
    int copies = wanted > 1 ? wanted : Math.min(MAX_DEFAULT_COPIES, nodes.size() / 2 + 1);
    return new CheckpointPeerSet(
        nodes.stream().filter(node -> !node.equals(self)).toList(),
        Math.max(1, Math.min(copies, nodes.size())),
        true);
  }

  /** The number of peers that, with this node, include a holder of every checkpoint. */
  int witnesses() {
    return peers.size() + 1 - copies;
  }
}
