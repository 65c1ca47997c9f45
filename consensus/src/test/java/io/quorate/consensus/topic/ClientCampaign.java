package io.quorate.consensus.topic;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.StormyGroup;
import io.quorate.consensus.raft.Raft;
import io.quorate.consensus.raft.RaftOptions;
import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.pubsub.Delivery;
import io.quorate.core.pubsub.Message;
import io.quorate.core.pubsub.MessageBus;
import io.quorate.core.pubsub.Redelivery;
import io.quorate.core.pubsub.SubscribeOptions;
import io.quorate.core.pubsub.TopicKind;
import io.quorate.core.pubsub.TopicOptions;
import io.quorate.core.sim.NetworkOptions;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.random.RandomGenerator;
import java.util.stream.IntStream;

/**
 * Runs one seed in which a client outside the group publishes and receives messages, half of them
 * for later, while the members suffer random faults and one of them has a wrong clock. Each
 * acknowledged message must be stored once and arrive, none before its time. In the end all members
 * lose power for a while, and one of them stays down.
 */
final class ClientCampaign implements AutoCloseable {
  private static final Duration STORM = Duration.ofSeconds(12);
  private static final Duration OUTAGE = Duration.ofMinutes(2);
  private static final Duration TIMEOUT = Duration.ofSeconds(60);
  private static final int MAX_DELAY_MILLIS = 20_000;

  /** The clocks of members run up to three percent too fast. */
  private static final long TOLERANCE_MILLIS = 2_000;

  private static final List<NodeId> IDS =
      IntStream.range(0, 3).mapToObj(i -> NodeId.of("n" + i)).toList();

  private final StormyGroup<ReplicatedTopics> group;
  private final Simulation simulation;
  private final RandomGenerator random;
  private final SimNode<MessageBus> client;
  private final List<String> acknowledged = new ArrayList<>();

  /** The partition and sequence of each received message. */
  private final Map<String, String> received = new HashMap<>();

  private int published;

  private ClientCampaign(long seed) {
    group = new StormyGroup<>(seed, ReplicatedTopics::node);
    simulation = group.simulation();
    random = group.random();
    IDS.forEach(id -> group.add(id, this::open));
    client =
        simulation.node(
            NodeId.of("client"), environment -> ReplicatedTopics.remote(environment, "mail", IDS));
  }

  /** Runs the seed; a failure names it. Returns the number of acknowledged messages. */
  static int run(long seed) {
    try (ClientCampaign campaign = new ClientCampaign(seed)) {
      campaign.play();
      return campaign.acknowledged.size();
    } catch (RuntimeException | AssertionError e) {
      throw new AssertionError("seed " + seed + ": " + e, e);
    }
  }

  private ReplicatedTopics open(Environment environment) {
    return ReplicatedTopics.open(
        Raft.open(environment, RaftOptions.defaults().withSnapshotLogBytes(16_000)),
        "mail",
        IDS,
        TopicsOptions.defaults().withOnDisk(random.nextBoolean()),
        ReplicatedTopics.busDefaults());
  }

  private void play() {
    MessageBus bus = client.service();
    TopicOptions options =
        TopicOptions.of(TopicKind.DEDUP)
            .withRedelivery(Redelivery.defaults().withMaxDeliveries(100));
    // The first delayed message needs an answer of each member, which a damaged frame can prevent.
    NetworkOptions network = simulation.network().options();
    simulation.network().options(network.withCorruption(0));
    simulation.await(bus.create("t", options), TIMEOUT);
    simulation.await(bus.subscribe("t", SubscribeOptions.group("g"), this::receive), TIMEOUT);
    simulation.await(publish(1), TIMEOUT);
    simulation.network().options(network);

    simulation.every(Duration.ofMillis(40), this::publishInStorm);
    group.storm(Duration.ofMillis(500), 200, 900, this::disturb);
    simulation.run(STORM);
    group.heal();
    awaitAll(TIMEOUT);

    simulation.await(publish(OUTAGE.toMillis() / 2), TIMEOUT);
    group.nodes().forEach(SimNode::crash);
    simulation.run(OUTAGE);
    group.nodes().subList(1, IDS.size()).forEach(SimNode::restart);
    awaitAll(Duration.ofSeconds(30));
    group.checkNothingWasViolated();
  }

  private void awaitAll(Duration limit) {
    for (long second = 0; second < limit.toSeconds(); second++) {
      simulation.run(Duration.ofSeconds(1));
      if (second > 10 && received.keySet().containsAll(acknowledged)) {
        return;
      }
    }
    assertThat(acknowledged.stream().filter(name -> !received.containsKey(name)))
        .as("acknowledged and not received")
        .isEmpty();
  }

  private void publishInStorm() {
    if (group.isStorming()) {
      publish(random.nextBoolean() ? 0 : 1 + random.nextInt(MAX_DELAY_MILLIS));
    }
  }

  private CompletableFuture<Void> publish(long delayMillis) {
    String name = "m" + published++;
    long dueMillis = client.clock().wallMillis() + delayMillis;
    Message message = Message.of(name + " " + dueMillis + " " + "x".repeat(300));
    return client
        .service()
        .publish(
            "t",
            delayMillis == 0 ? message : message.withDeliverAt(Instant.ofEpochMilli(dueMillis)))
        .thenRun(() -> acknowledged.add(name));
  }

  private void receive(Delivery delivery) {
    String[] words = delivery.message().text().split(" ");
    long earlyMillis = Long.parseLong(words[1]) - client.clock().wallMillis();
    if (earlyMillis > TOLERANCE_MILLIS) {
      group.violated(words[0] + " is early by " + earlyMillis + " ms");
    }
    String place = delivery.partition() + "/" + delivery.sequence();
    if (!place.equals(received.computeIfAbsent(words[0], first -> place))) {
      group.violated(words[0] + " is stored twice");
    }
  }

  private void disturb(SimNode<ReplicatedTopics> node, SimNode<ReplicatedTopics> other) {
    int dice = random.nextInt(16);
    switch (dice) {
      case 0, 1, 2 -> node.crash();
      case 3 -> simulation.network().breakConnections(client.id(), node.id());
      case 4, 5, 6 -> simulation.network().heal();
      // A single wrong clock, which is ahead, must not make messages early.
      case 14 -> group.nodes().get(1).clock().jumpWall(Duration.ofHours(1));
      default -> group.strike(dice - 7, node, other);
    }
  }

  @Override
  public void close() {
    group.close();
  }
}
