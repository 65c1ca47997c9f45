package io.quorate.replication.checkpoint;

import io.quorate.core.NodeId;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.lifecycle.Scope;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;

/**
 * The result of asking several nodes which checkpoints they hold.
 *
 * @param byId the nodes that hold each checkpoint, the newest checkpoint first
 * @param answered the nodes that have answered, sorted
 * @param pins the holder of each checkpoint that some node has pinned
 */
record CheckpointHolderSurvey(
    SortedMap<CheckpointId, List<NodeId>> byId,
    SortedSet<NodeId> answered,
    Map<CheckpointId, String> pins) {
  /** The checkpoints of one node, and the holders of its pins. */
  record Listed(List<CheckpointId> ids, Map<CheckpointId, String> pins) {
    static Listed read(ByteReader in) {
      Listed listed = new Listed(new ArrayList<>(), new TreeMap<>());
      for (int i = in.count(3, "checkpoints"); i > 0; i--) {
        listed.ids.add(CheckpointMessage.ID.read(in));
      }
      while (in.remaining() > 0) {
        listed.pins.put(CheckpointMessage.ID.read(in), in.text());
      }
      return listed;
    }

    void write(ByteWriter out) {
      out.varint(ids.size());
      ids.forEach(id -> CheckpointMessage.ID.write(out, id));
      pins.forEach((id, holder) -> {
        CheckpointMessage.ID.write(out, id);
        out.text(holder);
      });
    }
  }

  /** Asks {@code nodes}; completes on the loop once {@code enough} have answered, or none can. */
  static CompletableFuture<CheckpointHolderSurvey> ask(
      CheckpointPeers peers, Collection<NodeId> nodes, int enough, Scope scope) {
    CheckpointHolderSurvey holders =
        new CheckpointHolderSurvey(
            new TreeMap<>(Comparator.reverseOrder()), new TreeSet<>(), new TreeMap<>());
    CompletableFuture<CheckpointHolderSurvey> result = new CompletableFuture<>();
    Set<NodeId> open = new TreeSet<>(nodes);
    for (NodeId node : nodes) {
      scope.then(
          peers.list(node),
          (listed, failure) -> {
            open.remove(node);
            if (failure == null && !result.isDone()) {
              holders.add(node, listed);
            }
            if (open.isEmpty() || holders.answered.size() >= enough) {
              result.complete(holders);
            }
          });
    }
    return nodes.isEmpty() ? CompletableFuture.completedFuture(holders) : result;
  }

  void add(NodeId node, Listed listed) {
    answered.add(node);
    pins.putAll(listed.pins);
    listed.ids.forEach(id -> byId.computeIfAbsent(id, first -> new ArrayList<>()).add(node));
  }

  /** Leaves out the copy of {@code id} on {@code node}, unless there is no other. */
  void discount(NodeId node, CheckpointId id) {
    if (of(id).size() > 1) {
      of(id).remove(node);
    }
  }

  Optional<CheckpointId> newest() {
    return byId.keySet().stream().findFirst();
  }

  List<NodeId> of(CheckpointId id) {
    return byId.getOrDefault(id, List.of());
  }

  boolean includes(NodeId node) {
    return byId.values().stream().anyMatch(nodes -> nodes.contains(node));
  }

  /** The nodes that have answered, and lack {@code id}. */
  List<NodeId> without(CheckpointId id) {
    return answered.stream().filter(node -> !of(id).contains(node)).toList();
  }
}
