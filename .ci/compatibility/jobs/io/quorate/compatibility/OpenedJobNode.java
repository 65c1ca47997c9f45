package io.quorate.compatibility;

import io.quorate.consensus.raft.Raft;
import io.quorate.consensus.raft.Role;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.consensus.store.SharedCounter;
import io.quorate.consensus.topic.ReplicatedTopics;
import io.quorate.core.EventLoop;
import io.quorate.core.codec.Codec;
import io.quorate.core.pubsub.AsyncSubscriber;
import io.quorate.core.pubsub.Message;
import io.quorate.core.pubsub.SubscribeOptions;
import io.quorate.core.pubsub.TopicKind;
import io.quorate.core.pubsub.TopicOptions;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/** The member of the version that loaded this class. */
public record OpenedJobNode(
    ConsistentStore<String, Long> store, ReplicatedTopics topics, EventLoop loop)
    implements JobNode {
  /** Called by reflection, from another class loader. */
  public static Opening opening() {
    return (node, members) -> {
      Raft raft = Raft.open(node);
      return new OpenedJobNode(
          ConsistentStore.open(raft, "counts", members, Codec.STRING, Codec.LONG),
          ReplicatedTopics.open(raft, "topics", members),
          node.eventLoop("work"));
    };
  }

  @Override
  public CompletableFuture<Long> count() {
    return SharedCounter.of(store.view("visits/", Codec.STRING, Codec.LONG), "all").add(1);
  }

  @Override
  public CompletableFuture<?> work(Duration length, List<String> runs) {
    AsyncSubscriber worker =
        AsyncSubscriber.of(job -> {
          runs.add(job.message().text());
          CompletableFuture<Void> done = new CompletableFuture<>();
          loop.schedule(length.toNanos(), () -> done.complete(null));
          return done;
        });
    return topics
        .create("jobs", TopicOptions.of(TopicKind.DURABLE))
        .thenCompose(created ->
            topics.subscribe("jobs", SubscribeOptions.group("workers").withConcurrency(4), worker));
  }

  @Override
  public CompletableFuture<?> publish(String job) {
    return topics.publish("jobs", Message.of(job));
  }

  @Override
  public boolean leads() {
    return store.node().status().role() == Role.LEADER
        && topics.node().status().role() == Role.LEADER;
  }
}
