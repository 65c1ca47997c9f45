package io.quorate.core.pubsub.host;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.Environment;
import io.quorate.core.MetricsRegistry;
import io.quorate.core.NodeId;
import io.quorate.core.pubsub.Broker;
import io.quorate.core.pubsub.BusOptions;
import io.quorate.core.pubsub.Inbox;
import io.quorate.core.pubsub.Message;
import io.quorate.core.pubsub.MessageBus;
import io.quorate.core.pubsub.StartPosition;
import io.quorate.core.pubsub.SubscribeOptions;
import io.quorate.core.pubsub.TopicKind;
import io.quorate.core.pubsub.TopicOptions;
import io.quorate.core.sim.Simulation;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import org.junit.jupiter.api.Test;

class GroupLagsTest {
  private static final Duration LIMIT = Duration.ofMinutes(1);
  private static final String LAG = "topic_group_lag{broker=\"main\",group=\"g\",topic=\"t\"} ";

  private static String metrics(Environment node) throws IOException {
    StringBuilder out = new StringBuilder();
    ((MetricsRegistry) node.metrics()).writePrometheus(out);
    return out.toString();
  }

  @Test
  void the_lag_of_each_group_is_a_gauge_as_long_as_there_is_the_group() throws IOException {
    try (Simulation sim = Simulation.seeded(1)) {
      Environment node = sim.<Environment>node(NodeId.of("a"), env -> env).environment();
      MessageBus bus =
          MessageBus.open(node, Broker.openInMemory(node, "main"), BusOptions.defaults());
      sim.await(bus.create("t", TopicOptions.of(TopicKind.DURABLE)), LIMIT);
      sim.await(bus.createGroup("t", "g", StartPosition.EARLIEST), LIMIT);
      sim.await(bus.publish("t", Message.of("1")), LIMIT);
      sim.await(bus.publish("t", Message.of("2")), LIMIT);
      sim.run(Duration.ofSeconds(11));
      assertThat(metrics(node)).contains("# HELP topic_group_lag Messages", LAG + "2");

      sim.await(bus.subscribe("t", SubscribeOptions.group("g"), new Inbox()), LIMIT);
      sim.run(Duration.ofSeconds(11));
      assertThat(metrics(node)).contains(LAG + "0");

      sim.await(bus.delete("t"), LIMIT);
      sim.run(Duration.ofSeconds(11));
      assertThat(metrics(node)).doesNotContain(LAG);
    }
  }

  @Test
  void the_messages_for_later_of_each_topic_are_a_gauge() throws IOException {
    try (Simulation sim = Simulation.seeded(1)) {
      Environment node = sim.<Environment>node(NodeId.of("a"), env -> env).environment();
      MessageBus bus =
          MessageBus.open(node, Broker.openInMemory(node, "main"), BusOptions.defaults());
      String gauge = "topic_scheduled_messages{broker=\"main\",topic=\"t\"} ";
      Instant soon = Instant.ofEpochMilli(node.clock().wallMillis()).plusSeconds(15);
      sim.await(bus.create("t", TopicOptions.of(TopicKind.DURABLE)), LIMIT);
      sim.await(bus.publish("t", Message.of("1").withDeliverAt(soon)), LIMIT);
      sim.run(Duration.ofSeconds(11));
      assertThat(metrics(node)).contains(gauge + "1");

      sim.run(Duration.ofSeconds(11));
      assertThat(metrics(node)).contains(gauge + "0");
    }
  }

  @Test
  void metrics_end_with_the_last_bus_of_their_name_and_with_the_broker() throws IOException {
    try (Simulation sim = Simulation.seeded(1)) {
      Environment node = sim.<Environment>node(NodeId.of("a"), env -> env).environment();
      Broker broker = Broker.openInMemory(node, "main");
      String before = names(node);
      MessageBus first = MessageBus.open(node, broker, BusOptions.defaults());
      MessageBus second = MessageBus.open(node, broker, BusOptions.defaults());
      sim.await(second.create("t", TopicOptions.of(TopicKind.DURABLE)), LIMIT);
      sim.await(second.createGroup("t", "g", StartPosition.EARLIEST), LIMIT);
      sim.run(Duration.ofSeconds(11));
      first.close();
      sim.run(Duration.ofSeconds(11));
      assertThat(names(node)).contains("bus_pending_publishes", "topic_group_lag");

      second.close();
      broker.close();
      sim.run(Duration.ofSeconds(11));
      assertThat(before).contains("broker_waiting_commands");
      assertThat(names(node)).doesNotContain("bus_", "broker_", "topic_");
    }
  }

  private static String names(Environment node) {
    return ((MetricsRegistry) node.metrics()).readings().toString();
  }
}
