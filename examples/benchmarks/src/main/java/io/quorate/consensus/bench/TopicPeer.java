package io.quorate.consensus.bench;

import io.quorate.core.pubsub.SubscribeOptions;
import java.nio.file.Path;
import java.util.Map;
import java.util.concurrent.CompletableFuture;

/** A topic with three subscribers. */
public interface TopicPeer extends AutoCloseable {
  int SUBSCRIBERS = 3;

  /** Starts a product. The system property {@code kafka} names the folder with a broker's jars. */
  static TopicPeer start(String product, Path directory) throws Exception {
    return switch (product) {
      case "quorate" -> new QuorateTopicPeer(directory, SubscribeOptions.defaults());
      case "quorate-tuned" ->
          new QuorateTopicPeer(directory, SubscribeOptions.defaults().withCredits(8_192));
      case "hazelcast" -> new HazelcastTopicPeer();
      case "kafka" -> new KafkaPeer(System.getProperty("kafka"), directory, Map.of());
      case "kafka-tuned" -> new KafkaPeer(System.getProperty("kafka"), directory, KafkaPeer.TUNED);
      default -> throw new IllegalArgumentException("unknown product " + product);
    };
  }

  /** Publishes; completes when the product acknowledges it. */
  CompletableFuture<?> publish(byte[] payload);

  /** Deliveries to all subscribers so far. */
  long delivered();

  @Override
  void close();
}
