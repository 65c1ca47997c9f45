package io.quorate.consensus.topic;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.raft.Raft;
import io.quorate.consensus.raft.Role;
import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.pubsub.Message;
import io.quorate.core.pubsub.MessageBus;
import io.quorate.core.pubsub.Overflow;
import io.quorate.core.pubsub.Receipt;
import io.quorate.core.pubsub.Retention;
import io.quorate.core.pubsub.TopicKind;
import io.quorate.core.pubsub.TopicOptions;
import io.quorate.core.sim.DiskOptions;
import io.quorate.core.sim.NetworkOptions;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import io.quorate.core.sim.SimulationOptions;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** One topic on nodes that are 20 ms apart, in virtual time. */
class DistantTopicsTest {
  private static final Duration ROUND_TRIP = Duration.ofMillis(20);
  private static final Duration LIMIT = Duration.ofMinutes(1);
  private static final List<NodeId> MEMBERS =
      List.of(NodeId.of("a"), NodeId.of("b"), NodeId.of("c"));
  private static final NodeId OUTSIDER = NodeId.of("d");

  /** The node that publishes, and the round trips that a single publish takes from there. */
  enum Origin {
    LEADER(1),
    FOLLOWER(2),
    CLIENT(2);

    final int roundTrips;

    Origin(int roundTrips) {
      this.roundTrips = roundTrips;
    }
  }

  private final Simulation simulation =
      Simulation.of(
          SimulationOptions.seeded(1)
              .withBuggify(false)
              .withNetwork(
                  NetworkOptions.lan().withLatency(Duration.ofNanos(1_000), Duration.ofNanos(1)))
              .withDisk(DiskOptions.defaults().withSlowSync(0)));

  @AfterEach
  void close() {
    simulation.close();
  }

  private static Environment connect(Environment environment) {
    MEMBERS.stream()
        .filter(id -> !id.equals(environment.self()))
        .forEach(id -> environment.transport().setPeer(id, SimNode.addressOf(id)));
    return environment;
  }

  private MessageBus open(Origin origin) {
    List<NodeId> placed = new ArrayList<>();
    for (NodeId id : List.of(MEMBERS.get(0), MEMBERS.get(1), MEMBERS.get(2), OUTSIDER)) {
      simulation.network().zone(id.value(), id);
      placed.forEach(
          other -> simulation.network().roundTrip(id.value(), other.value(), ROUND_TRIP));
      placed.add(id);
    }
    List<SimNode<ReplicatedTopics>> members =
        MEMBERS.stream()
            .map(id ->
                simulation.node(
                    id, node -> ReplicatedTopics.open(Raft.open(connect(node)), "g", MEMBERS)))
            .toList();
    simulation.run(Duration.ofSeconds(3));
    Role role = origin == Origin.LEADER ? Role.LEADER : Role.FOLLOWER;
    MessageBus bus =
        origin == Origin.CLIENT
            ? ReplicatedTopics.remote(connect(simulation.environment(OUTSIDER)), "g", MEMBERS)
            : members.stream()
                .map(SimNode::service)
                .filter(each -> each.node().status().role() == role)
                .findFirst()
                .orElseThrow();
    TopicOptions options =
        TopicOptions.of(TopicKind.DURABLE)
            .withOverflow(Overflow.DROP_OLDEST)
            .withPartitions(1)
            .withRetention(Retention.defaults().withMaxBytes(1 << 20));
    simulation.await(bus.create("t", options), LIMIT);
    return bus;
  }

  @ParameterizedTest
  @EnumSource(Origin.class)
  void a_steady_publish_takes_little_longer_than_a_single_one(Origin origin) {
    MessageBus bus = open(origin);
    List<Long> nanos = new ArrayList<>();
    for (int i = 0; i < 400; i++) {
      long beganNanos = simulation.nowNanos();
      bus.publish("t", Message.of("x"))
          .thenRun(() -> nanos.add(simulation.nowNanos() - beganNanos));
      simulation.run(Duration.ofMillis(1));
    }
    simulation.runUntil(() -> nanos.size() == 400, LIMIT);

    long mostNanos = origin.roundTrips * ROUND_TRIP.toNanos() * 12 / 10;
    assertThat(nanos.subList(200, 400)).allMatch(took -> took < mostNanos);
  }

  @ParameterizedTest
  @EnumSource(Origin.class)
  void several_full_batches_are_stored_in_each_round_trip_and_in_order(Origin origin) {
    MessageBus bus = open(origin);
    Message message = Message.wrap(new byte[16 << 10]);
    List<CompletableFuture<Receipt>> receipts = new ArrayList<>();
    for (int i = 0; i < 900; i++) {
      receipts.add(bus.publish("t", message));
    }
    simulation.await(receipts.get(500), LIMIT);
    long beganNanos = simulation.nowNanos();
    simulation.await(receipts.get(899), LIMIT);

    // The largest batch has 60 messages, so one at a time would take over six turns.
    long turnNanos = origin.roundTrips * ROUND_TRIP.toNanos();
    assertThat(simulation.nowNanos() - beganNanos).isLessThan(4 * turnNanos);
    for (int i = 0; i < receipts.size(); i++) {
      assertThat(receipts.get(i)).isCompletedWithValue(new Receipt(0, i, false));
    }
  }
}
