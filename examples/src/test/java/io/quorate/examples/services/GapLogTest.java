package io.quorate.examples.services;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.pubsub.Broker;
import io.quorate.core.pubsub.BusOptions;
import io.quorate.core.pubsub.Message;
import io.quorate.core.pubsub.MessageBus;
import io.quorate.core.pubsub.SubscribeOptions;
import io.quorate.core.pubsub.TopicKind;
import io.quorate.core.pubsub.TopicOptions;
import io.quorate.core.sim.Simulation;
import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.time.Duration;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Isolated;

@Isolated
class GapLogTest {
  @Test
  void messages_that_a_lambda_has_missed_are_logged_once_a_minute() {
    PrintStream err = System.err;
    ByteArrayOutputStream log = new ByteArrayOutputStream();
    System.setErr(new PrintStream(log, true, UTF_8));
    try (Simulation simulation = Simulation.seeded(1)) {
      Environment node = simulation.environment(NodeId.of("a"));
      MessageBus bus =
          MessageBus.open(node, Broker.openInMemory(node, "main"), BusOptions.defaults());
      TopicOptions lossy = TopicOptions.of(TopicKind.MEMORY);
      Duration limit = Duration.ofSeconds(10);
      simulation.await(
          bus.create("ticks", lossy.withRetention(lossy.retention().withMaxMessages(1))), limit);
      simulation.await(
          bus.subscribe("ticks", SubscribeOptions.defaults().withCredits(1), tick -> {}), limit);

      for (int burst = 0; burst < 3; burst++) {
        IntStream.range(0, 100).forEach(tick -> bus.publish("ticks", Message.of("tick")));
        simulation.run(limit);
      }
    } finally {
      System.setErr(err);
    }

    assertThat(log.toString(UTF_8)).containsOnlyOnce("subscriber has missed messages");
  }
}
