package io.quorate.consensus.bench;

import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.admin.OffsetSpec;
import org.apache.kafka.clients.admin.TopicDescription;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/**
 * One partition on three {@link KafkaBrokers}, with {@code acks=all}, {@code min.insync.replicas=2}
 * and three consumers.
 */
final class KafkaPeer implements TopicPeer {
  /** Batches as large as the broker accepts, no wait for more, and room for all in flight. */
  static final Map<String, Object> TUNED =
      Map.of("batch.size", 1_000_000, "linger.ms", 0, "buffer.memory", 128L << 20);

  private static final String TOPIC = "bench";
  private static final int PATIENCE_SECONDS = 120;

  /** Kafka drops whole segments, and the default of 1 GiB is larger than the retention. */
  private static final long SEGMENT_BYTES = RETENTION_BYTES / 2;

  private final KafkaBrokers brokers;
  private final Map<String, Object> common;
  private final KafkaProducer<byte[], byte[]> producer;
  private final AtomicLong delivered = new AtomicLong();
  private final AtomicLong assigned = new AtomicLong();
  private volatile boolean closed;

  /** With {@code synced}, each replica syncs each append before it counts. */
  KafkaPeer(Path directory, Map<String, Object> tuning, boolean synced) throws Exception {
    brokers = new KafkaBrokers(System.getProperty("kafka"), directory);
    common = Map.of("bootstrap.servers", brokers.addresses());
    createTopic(synced);
    producer =
        new KafkaProducer<>(
            with(with(common, Map.of("acks", "all")), tuning),
            new ByteArraySerializer(),
            new ByteArraySerializer());
    producer.send(new ProducerRecord<>(TOPIC, new byte[1])).get(PATIENCE_SECONDS, TimeUnit.SECONDS);
    for (int i = 0; i < SUBSCRIBERS; i++) {
      Map<String, Object> settings =
          with(common, Map.of("group.id", "g" + i, "auto.offset.reset", "latest"));
      Thread reader = new Thread(() -> consume(settings), "kafka-consumer-" + i);
      reader.setDaemon(true);
      reader.start();
    }
    await("assigned the partition to all consumers", () -> assigned.get() == SUBSCRIBERS);
  }

  private void createTopic(boolean synced) throws Exception {
    Map<String, String> settings = new TreeMap<>();
    settings.put("min.insync.replicas", "2");
    settings.put("retention.bytes", Long.toString(RETENTION_BYTES));
    settings.put("segment.bytes", Long.toString(SEGMENT_BYTES));
    // After the default of a minute, files would be deleted in the turn of another product.
    settings.put("file.delete.delay.ms", "1000");
    if (synced) {
      settings.put("flush.messages", "1");
    }
    NewTopic topic = new NewTopic(TOPIC, 1, (short) KafkaBrokers.COUNT).configs(settings);
    try (Admin admin = admin()) {
      await(
          "started all brokers",
          () -> admin.describeCluster().nodes().get().size() == KafkaBrokers.COUNT);
      admin.createTopics(List.of(topic)).all().get();
    }
  }

  @Override
  public long retentionBytes() {
    return RETENTION_BYTES;
  }

  @Override
  public void awaitSteadyState() throws Exception {
    TopicPartition partition = new TopicPartition(TOPIC, 0);
    Map<TopicPartition, OffsetSpec> earliest = Map.of(partition, OffsetSpec.earliest());
    try (Admin admin = admin()) {
      await(
          "dropped a segment",
          () -> admin.listOffsets(earliest).partitionResult(partition).get().offset() > 0);
      await(
          "brought all replicas in sync",
          () -> {
            TopicDescription topic =
                admin.describeTopics(List.of(TOPIC)).allTopicNames().get().get(TOPIC);
            return topic.partitions().get(0).isr().size() == KafkaBrokers.COUNT;
          });
    }
  }

  private Admin admin() {
    return Admin.create(with(common, Map.of("default.api.timeout.ms", 1000 * PATIENCE_SECONDS)));
  }

  private static void await(String what, Callable<Boolean> condition) throws Exception {
    long begin = System.nanoTime();
    while (!condition.call()) {
      if (System.nanoTime() - begin > TimeUnit.SECONDS.toNanos(PATIENCE_SECONDS)) {
        throw new IllegalStateException("Kafka has not " + what + " in " + PATIENCE_SECONDS + " s");
      }
      Thread.sleep(100);
    }
  }

  private void consume(Map<String, Object> settings) {
    try (KafkaConsumer<byte[], byte[]> consumer =
        new KafkaConsumer<>(settings, new ByteArrayDeserializer(), new ByteArrayDeserializer())) {
      consumer.subscribe(List.of(TOPIC));
      boolean counted = false;
      while (!closed) {
        delivered.addAndGet(consumer.poll(Duration.ofMillis(100)).count());
        if (!counted && !consumer.assignment().isEmpty()) {
          counted = true;
          assigned.incrementAndGet();
        }
      }
    }
  }

  private static Map<String, Object> with(Map<String, Object> one, Map<String, Object> other) {
    Map<String, Object> both = new TreeMap<>(one);
    both.putAll(other);
    return both;
  }

  @Override
  public CompletableFuture<?> publish(byte[] payload) {
    CompletableFuture<Void> future = new CompletableFuture<>();
    producer.send(
        new ProducerRecord<>(TOPIC, payload),
        (metadata, error) -> {
          if (error == null) {
            future.complete(null);
          } else {
            future.completeExceptionally(error);
          }
        });
    return future;
  }

  @Override
  public long delivered() {
    return delivered.get();
  }

  @Override
  public void close() {
    closed = true;
    producer.close(Duration.ofSeconds(1));
    brokers.close();
  }
}
