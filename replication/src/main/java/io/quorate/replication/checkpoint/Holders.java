package io.quorate.replication.checkpoint;

import io.quorate.core.NodeId;
import io.quorate.core.callback.Scope;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.Set;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;

/**
 * The checkpoints that some nodes have listed.
 *
 * @param byId the nodes that hold each checkpoint, the newest checkpoint first
 * @param answered the nodes that have answered, sorted
 */
record Holders(SortedMap<CheckpointId, List<NodeId>> byId, SortedSet<NodeId> answered) {
  /** Asks {@code nodes}; completes on the loop once {@code enough} have answered, or none can. */
  static CompletableFuture<Holders> ask(
      CheckpointPeers peers, Collection<NodeId> nodes, int enough, Scope scope) {
    Holders holders = new Holders(new TreeMap<>(Comparator.reverseOrder()), new TreeSet<>());
    CompletableFuture<Holders> result = new CompletableFuture<>();
    Set<NodeId> open = new TreeSet<>(nodes);
    for (NodeId node : nodes) {
      scope.then(
          peers.list(node),
          (ids, failure) -> {
            open.remove(node);
            if (failure == null && !result.isDone()) {
              holders.add(node, ids);
            }
            if (open.isEmpty() || holders.answered.size() >= enough) {
              result.complete(holders);
            }
          });
    }
    return nodes.isEmpty() ? CompletableFuture.completedFuture(holders) : result;
  }

  void add(NodeId node, List<CheckpointId> ids) {
    answered.add(node);
    ids.forEach(id -> byId.computeIfAbsent(id, first -> new ArrayList<>()).add(node));
  }

  List<NodeId> of(CheckpointId id) {
    return byId.getOrDefault(id, List.of());
  }

  /** The nodes that have answered, and lack {@code id}. */
  List<NodeId> without(CheckpointId id) {
    return answered.stream().filter(node -> !of(id).contains(node)).toList();
  }
}
