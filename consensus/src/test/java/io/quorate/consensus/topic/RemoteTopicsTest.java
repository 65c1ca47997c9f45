package io.quorate.consensus.topic;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.raft.Raft;
import io.quorate.core.Environment;
import io.quorate.core.MemoryBudget;
import io.quorate.core.NodeId;
import io.quorate.core.pubsub.Delivery;
import io.quorate.core.pubsub.Inbox;
import io.quorate.core.pubsub.Message;
import io.quorate.core.pubsub.MessageBus;
import io.quorate.core.pubsub.Receipt;
import io.quorate.core.pubsub.Redelivery;
import io.quorate.core.pubsub.SubscribeOptions;
import io.quorate.core.pubsub.TopicKind;
import io.quorate.core.pubsub.TopicOptions;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Processes outside the group, whose members die one after the other. */
class RemoteTopicsTest {
  private static final Duration LIMIT = Duration.ofSeconds(60);

  private final Simulation simulation = Simulation.seeded(5);
  private final List<NodeId> ids = IntStream.range(0, 3).mapToObj(i -> NodeId.of("n" + i)).toList();
  private final List<SimNode<ReplicatedTopics>> nodes = new ArrayList<>();

  private void connect(Environment environment) {
    ids.stream()
        .filter(peer -> !peer.equals(environment.self()))
        .forEach(peer -> environment.transport().setPeer(peer, SimNode.addressOf(peer)));
  }

  private MessageBus start() {
    for (NodeId id : ids) {
      nodes.add(
          simulation.node(
              id,
              environment -> {
                connect(environment);
                return ReplicatedTopics.open(Raft.open(environment), "orders", ids);
              }));
    }
    return client("client");
  }

  private MessageBus client(String name) {
    SimNode<MessageBus> client =
        simulation.node(
            NodeId.of(name),
            environment -> {
              connect(environment);
              return ReplicatedTopics.remote(environment, "orders", ids);
            });
    return client.service();
  }

  @AfterEach
  void end() {
    simulation.close();
  }

  private <T> T await(CompletableFuture<T> future) {
    return simulation.await(future, LIMIT);
  }

  private void publish(MessageBus bus, int from, int to) {
    List<CompletableFuture<Receipt>> receipts = new ArrayList<>();
    for (int i = from; i < to; i++) {
      receipts.add(bus.publish("t", Message.of("" + i).withKey("key")));
    }
    receipts.forEach(this::await);
  }

  private static List<String> numbers(int from, int to) {
    return IntStream.range(from, to).mapToObj(String::valueOf).toList();
  }

  /** Harms each member in turn while messages are being published and received. */
  private void goOnWhile(Consumer<SimNode<ReplicatedTopics>> harm, Runnable mend) {
    MessageBus bus = start();
    await(bus.create("t", TopicOptions.of(TopicKind.DURABLE).withPartitions(1)));
    Inbox alone = new Inbox();
    Inbox member = new Inbox();
    await(bus.subscribe("t", SubscribeOptions.defaults(), alone));
    await(bus.subscribe("t", SubscribeOptions.group("g"), member));
    publish(bus, 0, 10);
    int next = 10;
    for (SimNode<ReplicatedTopics> node : nodes) {
      simulation.runUntil(() -> member.texts().contains("" + (sent(member) - 1)), LIMIT);
      long harmedNanos = simulation.nowNanos();
      harm.accept(node);
      publish(bus, next, next + 10);
      next += 10;
      String last = "" + (next - 1);
      simulation.runUntil(
          () -> alone.texts().contains(last) && member.texts().contains(last), LIMIT);
      assertThat(Duration.ofNanos(simulation.nowNanos() - harmedNanos))
          .isLessThan(Duration.ofSeconds(2));

      mend.run();
      simulation.run(Duration.ofSeconds(3));
    }
    for (Inbox inbox : List.of(alone, member)) {
      assertThat(inbox.texts().stream().distinct()).isEqualTo(numbers(0, next));
      assertThat(inbox.gaps).isEmpty();
      assertThat(inbox.closed).isEmpty();
    }
  }

  private static int sent(Inbox inbox) {
    return (int) inbox.texts().stream().distinct().count();
  }

  @Test
  void a_client_goes_on_with_another_member_within_two_seconds_when_its_member_dies() {
    goOnWhile(SimNode::crash, () -> nodes.forEach(SimNode::restart));
  }

  @Test
  void a_client_goes_on_with_another_member_when_its_member_falls_silent() {
    goOnWhile(
        node -> simulation.network().isolate(node.environment().self()),
        () -> simulation.network().heal());
  }

  /** Harms each member in turn while a subscriber holds a job, and another bus keeps busy. */
  private void assertKeepsItsJobWhile(Consumer<SimNode<ReplicatedTopics>> harm) {
    MessageBus bus = start();
    Redelivery patient = Redelivery.defaults().withAckTimeout(Duration.ofMinutes(10));
    await(bus.create("jobs", TopicOptions.of(TopicKind.DURABLE).withRedelivery(patient)));
    await(bus.create("t", TopicOptions.of(TopicKind.MEMORY)));
    List<Delivery> jobs = new ArrayList<>();
    await(bus.subscribe("jobs", SubscribeOptions.group("g").acknowledgedByHand(), jobs::add));
    await(bus.publish("jobs", Message.of("long job")));
    MessageBus busy = client("busy");
    await(busy.subscribe("t", SubscribeOptions.defaults(), delivery -> {}));

    for (SimNode<ReplicatedTopics> node : nodes) {
      // More than a replica keeps of the effects of all sessions.
      for (int i = 0; i < 6; i++) {
        await(busy.publish("t", Message.of(new byte[500_000])));
      }
      simulation.run(Duration.ofSeconds(1));
      harm.accept(node);
      simulation.run(Duration.ofSeconds(4));
      node.restart();
      simulation.run(Duration.ofSeconds(3));
    }

    assertThat(jobs).hasSize(1);
    await(jobs.get(0).ack());
    assertThat(await(bus.topics("jobs")).get(0).groups().get("g").lag()).isZero();
  }

  @Test
  void a_client_keeps_its_job_when_members_pause() {
    assertKeepsItsJobWhile(node -> node.pause(Duration.ofSeconds(2)));
  }

  @Test
  void a_client_keeps_its_job_when_members_restart_from_their_snapshots() {
    assertKeepsItsJobWhile(node -> {
      await(node.service().node().snapshot());
      node.crash();
    });
  }

  @Test
  void a_client_receives_over_a_round_trip_of_half_a_second() {
    simulation
        .network()
        .zone("near", ids.toArray(NodeId[]::new))
        .zone("far", NodeId.of("client"))
        .roundTrip("near", "far", Duration.ofMillis(500));
    MessageBus bus = start();
    await(bus.ready());
    await(bus.create("t", TopicOptions.of(TopicKind.DURABLE)));
    Inbox inbox = new Inbox();
    await(bus.subscribe("t", SubscribeOptions.defaults(), inbox));
    publish(bus, 0, 10);
    simulation.run(Duration.ofSeconds(2));

    assertThat(inbox.texts()).isEqualTo(numbers(0, 10));
    await(bus.delete("t"));
  }

  @Test
  void a_client_asks_again_while_all_members_are_still_opening_their_topics() {
    List<SimNode<Raft>> opening =
        ids.stream()
            .map(id ->
                simulation.node(
                    id,
                    environment -> {
                      connect(environment);
                      return Raft.open(environment);
                    }))
            .toList();
    MessageBus bus = client("early");
    Inbox inbox = new Inbox();
    CompletableFuture<?> subscribed = bus.subscribe("*", SubscribeOptions.defaults(), inbox);
    simulation.run(Duration.ofSeconds(2));
    opening.forEach(node -> ReplicatedTopics.open(node.service(), "orders", ids));

    await(subscribed);
    await(bus.create("t", TopicOptions.of(TopicKind.DURABLE)));
    publish(bus, 0, 3);
    simulation.run(Duration.ofSeconds(2));

    assertThat(inbox.texts()).isEqualTo(numbers(0, 3));
  }

  @Test
  void messages_for_later_survive_the_death_of_each_member() {
    MessageBus bus = start();
    await(bus.create("t", TopicOptions.of(TopicKind.DURABLE)));
    Message reminder = Message.of("reminder").withDeliverAt(Instant.parse("2200-01-01T00:00:00Z"));
    await(bus.publish("t", reminder));

    for (SimNode<ReplicatedTopics> node : nodes) {
      CompletableFuture<Receipt> receipt = bus.publish("t", reminder);
      node.crash();
      await(receipt);
      node.restart();
      simulation.run(Duration.ofSeconds(3));
    }

    assertThat(await(bus.publish("t", reminder)).sequence()).isEqualTo(1 + nodes.size());
  }

  @Test
  void the_first_message_for_later_of_a_client_survives_the_death_of_its_member() {
    MessageBus first = start();
    await(first.create("t", TopicOptions.of(TopicKind.DURABLE)));
    Message reminder = Message.of("reminder").withDeliverAt(Instant.parse("2200-01-01T00:00:00Z"));
    await(first.publish("t", reminder));

    int clients = 18;
    for (int i = 0; i < clients; i++) {
      MessageBus bus = client("client-" + i);
      await(bus.topics("t"));
      CompletableFuture<Receipt> receipt = bus.publish("t", reminder);
      simulation.run(Duration.ofNanos(1 + 600_000L * (i / 3)));
      SimNode<ReplicatedTopics> victim = nodes.get(i % 3);
      victim.crash();
      await(receipt);
      bus.close();
      victim.restart();
      simulation.run(Duration.ofSeconds(2));
    }

    assertThat(await(first.publish("t", reminder)).sequence()).isEqualTo(1 + clients);
  }

  @Test
  void a_member_that_has_confirmed_its_release_does_not_block_changes_while_it_is_down() {
    start();
    MessageBus bus = nodes.get(0).service();
    TopicOptions options = TopicOptions.of(TopicKind.DURABLE);
    await(bus.create("t", options));
    await(bus.change("t", options.withMaxMessageBytes(1_000)));
    nodes.get(2).crash();

    await(bus.delete("t"));

    assertThat(await(bus.topics("t"))).isEmpty();
  }

  @Test
  void a_bus_becomes_ready_when_its_group_has_a_majority_however_late() {
    MessageBus bus = start();
    nodes.get(1).crash();
    nodes.get(2).crash();
    List<CompletableFuture<Void>> ready = List.of(bus.ready(), nodes.get(0).service().ready());
    simulation.run(Duration.ofSeconds(40));
    assertThat(ready).noneMatch(CompletableFuture::isDone);

    nodes.get(1).restart();

    ready.forEach(this::await);
  }

  @Test
  void topics_are_created_listed_changed_and_deleted_from_outside() {
    MessageBus bus = start();
    TopicOptions options = TopicOptions.of(TopicKind.DEDUP);
    await(bus.create("t", options));
    publish(bus, 0, 3);

    await(bus.change("t", options.withMaxMessageBytes(100)));
    assertThat(await(bus.topics("*")).get(0).options().maxMessageBytes()).isEqualTo(100);

    await(bus.delete("t"));
    assertThat(await(bus.topics("*"))).isEmpty();
    bus.close();
  }

  @Test
  void a_client_follows_a_group_whose_members_are_all_replaced() {
    MessageBus bus = start();
    await(bus.create("t", TopicOptions.of(TopicKind.DURABLE)));
    Inbox inbox = new Inbox();
    await(bus.subscribe("t", SubscribeOptions.group("g"), inbox));
    publish(bus, 0, 10);
    for (int i = 0; i < 3; i++) {
      NodeId successor = NodeId.of("m" + i);
      nodes.add(
          simulation.node(
              successor,
              environment -> ReplicatedTopics.open(Raft.open(environment), "orders", List.of())));
      await(nodes.get(i + 1).service().node().replaceMember(ids.get(i), successor, LIMIT));
      publish(bus, 10 * i + 10, 10 * i + 20);
      simulation.run(Duration.ofSeconds(20));
      nodes.get(i).stop();
      simulation.run(Duration.ofSeconds(5));
    }
    publish(bus, 40, 50);

    simulation.runUntil(() -> inbox.texts().containsAll(numbers(0, 50)), LIMIT);
  }

  @Test
  void a_client_that_closes_returns_its_messages_without_waiting_for_its_lease() {
    MessageBus closing = start();
    await(closing.create("t", TopicOptions.of(TopicKind.DURABLE)));
    Inbox inHand = new Inbox();
    await(closing.subscribe("t", SubscribeOptions.group("g").acknowledgedByHand(), inHand));
    publish(closing, 0, 10);
    simulation.runUntil(() -> inHand.deliveries.size() == 10, LIMIT);
    Inbox other = new Inbox();
    await(client("other").subscribe("t", SubscribeOptions.group("g"), other));

    closing.close();
    await(inHand.deliveries.iterator().next().ack());

    simulation.runUntil(() -> other.deliveries.size() == 9, Duration.ofSeconds(11));
  }

  @Test
  void a_client_with_a_small_heap_holds_few_large_messages() {
    MessageBus publisher = start();
    await(publisher.create("t", TopicOptions.of(TopicKind.DURABLE)));
    for (int i = 0; i < 20; i++) {
      await(publisher.publish("t", Message.of(new byte[16 << 10])));
    }
    SimNode<MessageBus> small =
        simulation.node(
            NodeId.of("small"),
            environment -> {
              MemoryBudget.limit(environment, 1 << 20);
              return ReplicatedTopics.remote(environment, "orders", ids);
            });
    List<Delivery> held = new ArrayList<>();

    await(
        small
            .service()
            .subscribe("t", SubscribeOptions.group("g").acknowledgedByHand(), held::add));
    simulation.run(Duration.ofSeconds(1));

    assertThat(held).hasSizeBetween(1, 4);
  }

  @Test
  void a_client_subscribes_while_its_member_is_suspended() {
    MessageBus bus = start();
    await(bus.create("t", TopicOptions.of(TopicKind.DURABLE)));

    for (SimNode<ReplicatedTopics> member : nodes) {
      member.pause(Duration.ofSeconds(10));
      await(bus.subscribe("t", SubscribeOptions.group("g"), delivery -> {}));
      simulation.run(Duration.ofSeconds(12));
    }
  }

  @Test
  void a_client_that_is_opened_again_loses_no_message() {
    await(start().create("t", TopicOptions.of(TopicKind.DEDUP)));
    Environment process = simulation.environment(NodeId.of("other"));

    for (int i = 0; i < 2; i++) {
      try (MessageBus bus = ReplicatedTopics.remote(process, "orders", ids)) {
        publish(bus, i, i + 1);
      }
      simulation.run(Duration.ofSeconds(2));
    }

    assertThat(await(nodes.get(0).service().topics("t")).get(0).partitions())
        .anyMatch(partition -> partition.messages() == 2);
  }

  @Test
  void a_message_for_an_unknown_group_is_refused_within_the_time_of_the_bus() {
    start();
    MessageBus bus = ReplicatedTopics.remote(simulation.environment(NodeId.of("x")), "odrers", ids);

    CompletableFuture<Receipt> receipt = bus.publish("t", Message.of("a"));
    simulation.run(Duration.ofSeconds(11));

    assertThat(receipt).isCompletedExceptionally();
  }
}
