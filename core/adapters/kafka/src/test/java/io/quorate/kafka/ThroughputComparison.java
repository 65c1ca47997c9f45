package io.quorate.kafka;

import io.quorate.core.Environment;
import io.quorate.core.EnvironmentOptions;
import io.quorate.core.NodeId;
import io.quorate.core.pubsub.Message;
import io.quorate.core.pubsub.SubscribeOptions;
import io.quorate.core.pubsub.Subscription;
import io.quorate.servers.Comparison;
import java.io.File;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Semaphore;
import java.util.stream.Stream;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.ProducerRecord;

/**
 * Compares the messages per second through the bus and through the bare clients, in turns against
 * one broker. Arguments: {@code publish} or {@code read}, and the sizes of messages in bytes.
 */
public final class ThroughputComparison {
  private static final int ROUND_BYTES = 32 << 20;

  /**
   * A turn reads the messages of so many publishing turns, so that joining a group costs little.
   */
  private static final int READ_ROUNDS = 8;

  /** Both sides may have this much in flight. */
  private static final int PENDING_BYTES = 16 << 20;

  private final KafkaServer server;
  private final KafkaClients clients;
  private final KafkaBus bus;
  private final byte[] payload;
  private final String topic;
  private final int messages;
  private final int pending;

  private ThroughputComparison(KafkaServer server, Environment node, int bytes) {
    this.server = server;
    this.clients = server.clients(Map.of("linger.ms", 5));
    KafkaBusOptions options = KafkaBusOptions.of("t").withName("of-" + bytes);
    this.bus = KafkaBus.open(node, clients, options.withTimeout(Duration.ofMinutes(2)));
    this.payload = new byte[bytes];
    this.topic = bytes + "-bytes";
    this.messages = ROUND_BYTES / bytes;
    this.pending = PENDING_BYTES / bytes;
  }

  private void publishBare() throws Exception {
    Semaphore free = new Semaphore(pending);
    for (int i = 0; i < messages; i++) {
      free.acquire();
      byte[] key = ("k" + i % 100).getBytes(StandardCharsets.UTF_8);
      clients
          .producer()
          .send(
              new ProducerRecord<>("t." + topic, key, payload),
              (stored, failure) -> free.release());
    }
    free.acquire(pending);
  }

  private void publishByBus() throws Exception {
    Semaphore free = new Semaphore(pending);
    for (int i = 0; i < messages; i++) {
      free.acquire();
      bus.publish(topic, Message.wrap(payload).withKey("k" + i % 100))
          .whenComplete((stored, failure) -> free.release());
    }
    free.acquire(pending);
  }

  private void readBare(String group) {
    Map<String, Object> settings =
        Map.of("group.id", group, "enable.auto.commit", "false", "auto.offset.reset", "earliest");
    try (KafkaConsumer<byte[], byte[]> consumer = server.consumer(settings)) {
      consumer.subscribe(List.of("t." + topic));
      for (int read = 0; read < messages * READ_ROUNDS; ) {
        read += consumer.poll(Duration.ofMillis(20)).count();
        consumer.commitAsync();
      }
    }
  }

  private void readByBus(String group) throws Exception {
    CountDownLatch all = new CountDownLatch(messages * READ_ROUNDS);
    Subscription subscription =
        bus.subscribe(topic, SubscribeOptions.group(group), delivery -> all.countDown()).join();
    all.await();
    subscription.unsubscribe().join();
  }

  private void run(String operation) throws Exception {
    bus.create(topic, KafkaBus.topicOptions()).join();
    if (operation.equals("publish")) {
      new Comparison(server.process, messages)
          .print("publish " + topic, this::publishBare, this::publishByBus);
    } else {
      for (int round = 0; round < READ_ROUNDS; round++) {
        publishBare();
      }
      int[] groups = new int[1];
      new Comparison(server.process, messages * READ_ROUNDS)
          .print(
              "read " + topic,
              () -> readBare("t.bare" + groups[0]++),
              () -> readByBus("bus" + groups[0]++));
    }
    bus.close();
    clients.producer().close();
    clients.admin().close();
  }

  /** Starts a broker, and prints the comparison. */
  public static void main(String[] args) throws Exception {
    Path directory = Files.createTempDirectory("kafka");
    try (KafkaServer server = KafkaServer.start(directory);
        Environment node = Environment.real(EnvironmentOptions.of(NodeId.of("n"), "test"))) {
      for (int i = 1; i < args.length; i++) {
        new ThroughputComparison(server, node, Integer.parseInt(args[i])).run(args[0]);
      }
    } finally {
      try (Stream<Path> files = Files.walk(directory)) {
        files.sorted(Comparator.reverseOrder()).map(Path::toFile).forEach(File::delete);
      }
    }
  }
}
