package io.quorate.examples.conditions;

import io.quorate.consensus.raft.Raft;
import io.quorate.consensus.topic.ReplicatedTopics;
import io.quorate.core.NodeId;
import java.util.List;
import java.util.Optional;

/** Publishes and subscribes in a process outside the group of {@link ReplicatedTopics}. */
final class OutsideTopicsWorkload extends BusWorkload {
  OutsideTopicsWorkload(Cluster cluster) {
    super(cluster);
  }

  @Override
  void start() {
    List<NodeId> members = cluster.members();
    cluster.start(members, node -> ReplicatedTopics.open(Raft.open(node), "topics", members));
    startWorkers(List.of(Cluster.CLIENT), node -> ReplicatedTopics.remote(node, "topics", members));
  }

  @Override
  NodeId publisher(int number) {
    return Cluster.CLIENT;
  }

  /** To a member, from there to the leader, and from the leader to a majority. */
  @Override
  Optional<Cost> cost() {
    return Optional.of(Cost.trips(1, 2));
  }
}
