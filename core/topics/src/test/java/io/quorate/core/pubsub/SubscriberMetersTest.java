package io.quorate.core.pubsub;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.core.Environment;
import io.quorate.core.MetricsRegistry;
import io.quorate.core.NodeId;
import io.quorate.core.sim.Simulation;
import io.quorate.core.sim.SimulationOptions;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The metrics and the name of a subscriber. */
class SubscriberMetersTest {
  private static final String LABELS = "{group=\"mail\",listener=\"send\",topic=\"orders\"} ";
  private static final SubscribeOptions MAIL =
      SubscribeOptions.group("mail").withName("send").withRejectOn(List.of(IOException.class));

  private final Simulation sim = Simulation.of(SimulationOptions.seeded(3).withBuggify(false));
  private final Environment node =
      sim.<Environment>node(NodeId.of("a"), started -> started).environment();
  private final MessageBus bus =
      MessageBus.open(node, Broker.openInMemory(node, "main"), BusOptions.defaults());

  @AfterEach
  void close() {
    sim.close();
  }

  private <T> T await(CompletableFuture<T> future) {
    return sim.await(future, Duration.ofMinutes(1));
  }

  private String metrics() throws IOException {
    sim.run(Duration.ofSeconds(3));
    StringBuilder text = new StringBuilder();
    ((MetricsRegistry) node.metrics()).writePrometheus(text);
    return text.toString();
  }

  private static void send(Delivery order) throws IOException {
    if (order.message().text().equals("throw")) {
      throw new IOException("no address");
    } else if (order.message().text().equals("reject")) {
      order.reject("no customer");
    }
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 4})
  void calls_and_failures_are_counted_until_the_last_equal_subscriber_ends(int concurrency)
      throws IOException {
    await(bus.create("orders", TopicOptions.of(TopicKind.DURABLE)));
    SubscribeOptions options = MAIL.withConcurrency(concurrency);
    Subscription first = await(bus.subscribe("orders", options, SubscriberMetersTest::send));
    Subscription second = await(bus.subscribe("orders", options, SubscriberMetersTest::send));
    for (int i = 0; i < 40; i++) {
      String text = i == 30 ? "throw" : i == 35 ? "reject" : "tea";
      bus.publish("orders", Message.of(text).withKey("key " + i));
      sim.run(Duration.ofMillis(i % 10 == 0 ? 100 : 0));
    }
    sim.run(Duration.ofSeconds(1));

    await(first.unsubscribe());
    assertThat(metrics())
        .contains("subscriber_calls_total" + LABELS + "40\n")
        .contains("subscriber_call_failures_total" + LABELS + "2\n");
    await(second.unsubscribe());
    assertThat(metrics()).doesNotContain(LABELS);
  }

  @Test
  void an_asynchronous_call_lasts_until_its_future_completes() throws IOException {
    await(bus.create("orders", TopicOptions.of(TopicKind.DURABLE)));
    CompletableFuture<Void> work = new CompletableFuture<>();
    await(bus.subscribe("orders", MAIL, AsyncSubscriber.of(_ -> work)));

    await(bus.publish("orders", Message.of("tea")));
    sim.at(Duration.ofMillis(1_500), () -> work.complete(null));

    assertThat(metrics().lines())
        .anyMatch(line -> line.matches("subscriber_call_latency_nanos_sum.* 1\\d{9}"));
  }

  @Test
  void a_dead_letter_names_its_subscriber() {
    await(bus.create("orders", TopicOptions.of(TopicKind.DURABLE)));
    await(bus.subscribe("orders", MAIL, SubscriberMetersTest::send));
    Inbox letters = new Inbox();
    await(bus.subscribe("quorate-failed.*", SubscribeOptions.group("audit"), letters));

    await(bus.publish("orders", Message.of("throw")));
    sim.run(Duration.ofSeconds(1));

    assertThat(DeadLetterReason.of(letters.deliveries.getFirst().message()).orElseThrow().reason())
        .isEqualTo("send threw java.io.IOException: no address");
    assertThatThrownBy(() -> MAIL.withName(" ")).hasMessage("name must not be blank, was ' '");
  }
}
