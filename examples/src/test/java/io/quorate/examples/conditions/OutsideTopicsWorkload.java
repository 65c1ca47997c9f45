package io.quorate.examples.conditions;

import io.quorate.consensus.raft.Raft;
import io.quorate.consensus.topic.ReplicatedTopics;
import io.quorate.core.NodeId;
import io.quorate.core.pubsub.Message;
import io.quorate.core.pubsub.TopicKind;
import io.quorate.core.pubsub.TopicOptions;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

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

  /** Messages for later must outlast the crash of each member, as ordinary messages do. */
  @Override
  void probe(Condition condition) {
    if (condition != Condition.LONG) {
      return;
    }
    cluster.retry(
        "creating a topic", () -> bus(0).create("mail", TopicOptions.of(TopicKind.DURABLE)));
    cluster.retry("a message for later", this::publishForLater);
    for (NodeId member : cluster.members()) {
      CompletableFuture<?> published = publishForLater();
      cluster.run(Duration.ofNanos(300_000));
      cluster.crash(member);
      cluster.run(Duration.ofSeconds(5));
      cluster.restart(member);
      cluster.await(published);
      cluster.run(Duration.ofSeconds(5));
    }
  }

  private CompletableFuture<?> publishForLater() {
    long millis = cluster.sim().node(Cluster.CLIENT).environment().clock().wallMillis();
    return bus(0)
        .publish("mail", Message.of("mail").withDeliverAt(Instant.ofEpochMilli(millis + 5_000)));
  }
}
