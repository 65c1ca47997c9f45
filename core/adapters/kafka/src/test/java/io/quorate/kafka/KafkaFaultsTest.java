package io.quorate.kafka;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.Environment;
import io.quorate.core.EnvironmentOptions;
import io.quorate.core.NodeId;
import io.quorate.core.pubsub.Delivery;
import io.quorate.core.pubsub.Message;
import io.quorate.core.pubsub.Receipt;
import io.quorate.core.pubsub.StartPosition;
import io.quorate.core.pubsub.SubscribeOptions;
import io.quorate.core.pubsub.Subscription;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Pauses and kills a broker while messages are being sent to it. */
@Timeout(600)
class KafkaFaultsTest {
  private static final int MESSAGES = 500;

  @TempDir Path directory;

  private KafkaServer server;
  private final Environment node = Environment.real(EnvironmentOptions.of(NodeId.of("n"), "test"));
  private final List<AutoCloseable> opened = new ArrayList<>();

  @BeforeEach
  void startServer() throws Exception {
    server = KafkaServer.start(directory);
  }

  @AfterEach
  void stopAll() throws Exception {
    for (AutoCloseable each : opened) {
      each.close();
    }
    node.close();
    server.close();
  }

  private static <T> T get(CompletableFuture<T> future) throws Exception {
    return future.get(5, TimeUnit.MINUTES);
  }

  /** Opens a bus whose producer has {@code settings}. */
  private KafkaBus bus(String name, Map<String, Object> settings) {
    KafkaClients clients = server.clients(settings);
    KafkaBusOptions options =
        KafkaBusOptions.of("t").withName(name).withTimeout(Duration.ofMinutes(2));
    KafkaBus bus = KafkaBus.open(node, clients, options);
    opened.add(bus);
    opened.add(() -> clients.producer().close(Duration.ZERO));
    opened.add(() -> clients.admin().close(Duration.ZERO));
    return bus;
  }

  private static SortedMap<String, CompletableFuture<Receipt>> publish(KafkaBus bus) {
    SortedMap<String, CompletableFuture<Receipt>> published = new TreeMap<>();
    for (int i = 0; i < MESSAGES; i++) {
      published.put("m" + i, bus.publish("t", Message.of("m" + i).withKey("k" + i % 7)));
    }
    return published;
  }

  /**
   * Returns the acknowledged messages that are lost after the broker was killed during the test.
   */
  private List<String> lostBy(Map<String, Object> producer) throws Exception {
    KafkaBus careful = bus("careful", Map.of());
    get(careful.create("t", KafkaBus.topicOptions().withPartitions(1)));
    KafkaBus bus = bus("publisher", producer);
    get(bus.publish("t", Message.of("first")));

    server.process.pause();
    SortedMap<String, CompletableFuture<Receipt>> published = publish(bus);
    if (producer.containsValue("0")) {
      for (CompletableFuture<Receipt> each : published.values()) {
        get(each);
      }
    }
    server.process.kill();
    server.process.restart();
    List<String> acknowledged = new ArrayList<>();
    for (var each : published.entrySet()) {
      get(each.getValue());
      acknowledged.add(each.getKey());
    }

    get(careful.publish("t", Message.of("last")));
    BlockingQueue<String> texts = new LinkedBlockingQueue<>();
    get(
        bus.subscribe(
            "t",
            SubscribeOptions.defaults().withStart(StartPosition.EARLIEST),
            delivery -> texts.add(delivery.message().text())));
    for (String text = texts.take(); !text.equals("last"); text = texts.take()) {
      acknowledged.remove(text);
    }
    return acknowledged;
  }

  @Test
  void what_was_acknowledged_survives_a_broker_that_was_paused_and_killed() throws Exception {
    assertThat(lostBy(Map.of())).isEmpty();
  }

  /** The control: without acknowledgements from the broker, messages are lost. */
  @Test
  void with_a_producer_that_waits_for_nobody_the_same_messages_are_lost() throws Exception {
    assertThat(lostBy(Map.of("acks", "0", "enable.idempotence", "false"))).isNotEmpty();
  }

  @Test
  void a_group_goes_on_where_it_was_when_the_broker_was_killed_under_it() throws Exception {
    KafkaBus bus = bus("worker", Map.of());
    get(bus.create("t", KafkaBus.topicOptions().withPartitions(1)));
    BlockingQueue<Delivery> before = new LinkedBlockingQueue<>();
    SubscribeOptions byHand = SubscribeOptions.group("g").acknowledgedByHand();
    Subscription subscription = get(bus.subscribe("t", byHand, before::add));
    get(bus.publish("t", Message.of("1")));
    get(bus.publish("t", Message.of("2")));
    get(before.take().ack());
    before.take();

    server.process.kill();
    server.process.restart();
    subscription.drain(Duration.ZERO);
    bus.close();

    BlockingQueue<String> after = new LinkedBlockingQueue<>();
    KafkaBus next = bus("next", Map.of());
    get(next.subscribe("t", SubscribeOptions.group("g"), d -> after.add(d.message().text())));
    get(next.publish("t", Message.of("3")));
    assertThat(after.take()).isEqualTo("2");
    assertThat(after.take()).isEqualTo("3");
  }
}
