package io.quorate.examples.systems;

import static io.quorate.core.Blocking.await;

import io.quorate.core.Environment;
import io.quorate.core.pubsub.MessageBus;
import io.quorate.kafka.KafkaBus;
import io.quorate.kafka.KafkaBusOptions;
import io.quorate.kafka.KafkaClients;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.Producer;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/** A Kafka server for the models. */
final class KafkaModelBus implements AutoCloseable {
  final ExternalServerProcess server;
  private final Admin admin;
  private final Producer<byte[], byte[]> producer;
  private final MessageBus bus;

  KafkaModelBus(Environment environment, Path directory) throws Exception {
    server = new ExternalServerProcess("Kafka", directory, port -> ask(cluster(port)));
    Map<String, Object> cluster = cluster(server.port());
    admin = Admin.create(cluster);
    producer =
        new KafkaProducer<>(
            with(
                cluster,
                Map.of(
                    "delivery.timeout.ms",
                    3_000,
                    "request.timeout.ms",
                    2_000,
                    "linger.ms",
                    0,
                    "max.block.ms",
                    3_000)),
            new ByteArraySerializer(),
            new ByteArraySerializer());
    KafkaClients clients =
        new KafkaClients(
            admin,
            producer,
            settings ->
                new KafkaConsumer<>(
                    with(cluster, settings),
                    new ByteArrayDeserializer(),
                    new ByteArrayDeserializer()));
    bus = KafkaBus.open(environment, clients, KafkaBusOptions.of("shop"));
    await(
        bus.create(BackingSystems.MODELS, KafkaBus.topicOptions().withPartitions(1).asCompacted()));
  }

  private static Map<String, Object> cluster(int port) {
    return Map.of("bootstrap.servers", "127.0.0.1:" + port, "reconnect.backoff.max.ms", 200);
  }

  private static void ask(Map<String, Object> cluster) throws Exception {
    try (Admin admin = Admin.create(cluster)) {
      admin.describeCluster().nodes().get(2, TimeUnit.SECONDS);
    }
  }

  private static Map<String, Object> with(Map<String, Object> some, Map<String, Object> others) {
    Map<String, Object> all = new HashMap<>(some);
    all.putAll(others);
    return all;
  }

  MessageBus bus() {
    return bus;
  }

  @Override
  public void close() {
    bus.close();
    producer.close();
    admin.close();
    server.close();
  }
}
