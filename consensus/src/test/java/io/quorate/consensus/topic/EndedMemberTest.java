package io.quorate.consensus.topic;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.raft.Raft;
import io.quorate.core.NodeId;
import io.quorate.core.pubsub.Delivery;
import io.quorate.core.pubsub.Message;
import io.quorate.core.pubsub.SubscribeOptions;
import io.quorate.core.pubsub.Subscriber;
import io.quorate.core.pubsub.Subscription;
import io.quorate.core.pubsub.TopicKind;
import io.quorate.core.pubsub.TopicOptions;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** A subscriber on a member that gets no more messages. */
class EndedMemberTest implements Subscriber {
  private static final List<NodeId> IDS = List.of(NodeId.of("a"), NodeId.of("b"), NodeId.of("c"));
  private static final Duration LIMIT = Duration.ofMinutes(1);

  private final Simulation simulation = Simulation.seeded(1);
  private final List<SimNode<ReplicatedTopics>> nodes =
      IDS.stream()
          .map(id -> simulation.node(id, node -> ReplicatedTopics.open(Raft.open(node), "t", IDS)))
          .toList();
  private final ReplicatedTopics other = nodes.get(0).service();
  private final SimNode<ReplicatedTopics> member = nodes.get(2);
  private final CompletableFuture<String> delivered = new CompletableFuture<>();
  private final CompletableFuture<String> closed = new CompletableFuture<>();
  private Subscription subscription;

  @Override
  public void onDelivery(Delivery delivery) {
    delivered.complete(delivery.message().text());
  }

  @Override
  public void onClosed(String reason) {
    closed.complete(reason);
  }

  @BeforeEach
  void subscribe() {
    await(other.create("news", TopicOptions.of(TopicKind.DURABLE)));
    subscription = await(member.service().subscribe("news", SubscribeOptions.defaults(), this));
  }

  @AfterEach
  void close() {
    simulation.close();
  }

  @Test
  void a_subscription_ends_when_its_member_is_removed_and_a_new_one_works_after_its_return() {
    await(other.node().removeMember(member.id(), LIMIT));

    assertThat(await(closed)).contains("c is").contains("member of group t");
    assertThat(subscription.isOpen()).isFalse();

    simulation.run(LIMIT);
    await(other.node().addMember(member.id(), LIMIT));
    await(member.service().subscribe("news", SubscribeOptions.defaults(), this));
    await(other.publish("news", Message.of("back")));
    assertThat(await(delivered)).isEqualTo("back");
  }

  @Test
  void a_subscription_ends_when_the_disk_of_its_member_fails() {
    member.disk().failNextSync();

    assertThat(await(closed)).contains("the log has stopped");
  }

  @Test
  void a_subscription_outlasts_an_outage() {
    simulation.network().isolate(member.id());
    simulation.run(LIMIT);
    simulation.network().heal();
    simulation.run(LIMIT);

    await(other.publish("news", Message.of("later")));

    assertThat(await(delivered)).isEqualTo("later");
    assertThat(closed).isNotDone();
  }

  private <T> T await(CompletableFuture<T> future) {
    return simulation.await(future, LIMIT);
  }
}
