package io.quorate.consensus.topic;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.raft.Raft;
import io.quorate.core.NodeId;
import io.quorate.core.pubsub.DeadLetters;
import io.quorate.core.pubsub.Message;
import io.quorate.core.pubsub.Retention;
import io.quorate.core.pubsub.SubscribeOptions;
import io.quorate.core.pubsub.TopicKind;
import io.quorate.core.pubsub.TopicOptions;
import io.quorate.core.sim.SimCluster;
import io.quorate.core.sim.Simulation;
import io.quorate.core.sim.SimulationOptions;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Retries while one member has not confirmed level 8, as during a rolling upgrade. */
class FormerLevelRetryTest {
  private static final List<NodeId> MEMBERS = SimCluster.ids("a", "b", "absent");

  private final SimCluster<ReplicatedTopics> cluster =
      new SimCluster<>(Simulation.of(SimulationOptions.seeded(1).withBuggify(false)));
  private final List<String> handled = new ArrayList<>();
  private ReplicatedTopics bus;
  private boolean down;

  @BeforeEach
  void start() {
    cluster.startAll(
        MEMBERS.subList(0, 2),
        environment -> {
          SimCluster.connect(environment, MEMBERS);
          return ReplicatedTopics.open(Raft.open(environment), "events", MEMBERS);
        });
    cluster.simulation.run(Duration.ofSeconds(15));
    bus = cluster.service(0);
    TopicOptions small =
        TopicOptions.of(TopicKind.DURABLE)
            .withPartitions(1)
            .withRetention(Retention.defaults().withMaxMessages(100));
    cluster.await(bus.create("orders", small));
    cluster.await(
        bus.subscribe(
            "orders",
            SubscribeOptions.group("billing"),
            order -> {
              if (down || order.message().text().equals("bad")) {
                throw new IllegalStateException("not billed");
              }
              handled.add(order.message().text());
            }));
  }

  @AfterEach
  void close() {
    cluster.close();
  }

  private void publish(String text, Duration pause) {
    cluster.await(bus.publish("orders", Message.of(text).withKey(text)));
    cluster.simulation.run(pause);
  }

  @Test
  void a_bad_message_among_good_ones_becomes_a_dead_letter_before_its_partition_is_full() {
    publish("bad", Duration.ZERO);
    for (int i = 0; i < 150; i++) {
      publish("order " + i, Duration.ofMillis(100));
    }

    assertThat(handled).hasSize(150);
    assertThat(DeadLetters.waiting(cluster.await(bus.topics("**"))))
        .containsEntry("quorate-failed.orders", 1L);
  }

  @Test
  void the_delays_grow_during_an_outage_and_end_with_the_next_handled_message() {
    down = true;
    publish("first", Duration.ofSeconds(30));
    down = false;
    publish("second", Duration.ofSeconds(2));

    assertThat(handled).containsExactly("second", "first");
  }
}
