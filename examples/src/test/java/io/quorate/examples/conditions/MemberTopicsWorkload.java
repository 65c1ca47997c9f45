package io.quorate.examples.conditions;

import io.quorate.consensus.raft.Raft;
import io.quorate.consensus.topic.ReplicatedTopics;
import io.quorate.core.NodeId;
import java.util.List;
import java.util.Optional;

/** Publishes and subscribes on the members of {@link ReplicatedTopics}. */
final class MemberTopicsWorkload extends BusWorkload {
  MemberTopicsWorkload(Cluster cluster) {
    super(cluster);
  }

  @Override
  void start() {
    List<NodeId> members = cluster.members();
    startWorkers(members, node -> ReplicatedTopics.open(Raft.open(node), "topics", members));
  }

  @Override
  NodeId publisher(int number) {
    return cluster.caller(number);
  }

  @Override
  Optional<Cost> cost() {
    return Optional.of(Cost.trips(0, 2));
  }
}
