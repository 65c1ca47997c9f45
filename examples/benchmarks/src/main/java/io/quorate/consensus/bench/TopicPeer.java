package io.quorate.consensus.bench;

import io.quorate.core.pubsub.Retention;
import io.quorate.core.pubsub.SubscribeOptions;
import java.nio.file.Path;
import java.util.concurrent.CompletableFuture;

/** A topic with three subscribers. */
public interface TopicPeer extends AutoCloseable {
  int SUBSCRIBERS = 3;

  /** The bytes that a topic keeps, in Quorate and in Kafka. */
  long RETENTION_BYTES = 256L << 20;

  /** Starts a product. The system property {@code kafka} names the folder with a broker's jars. */
  static TopicPeer start(String product, Path directory) throws Exception {
    SubscribeOptions tuned = SubscribeOptions.defaults().withCredits(8_192);
    // The limit on messages is so high that the limit on bytes applies first.
    Retention large = Retention.defaults().withMaxBytes(RETENTION_BYTES).withMaxMessages(1 << 22);
    return switch (product) {
      case "quorate-tuned" -> new QuorateTopicPeer(directory, tuned, large);
      case "quorate-16-mib" -> new QuorateTopicPeer(directory, tuned, Retention.defaults());
      case "kafka-tuned" -> new KafkaPeer(directory, KafkaPeer.TUNED, false);
      case "kafka-tuned-synced" -> new KafkaPeer(directory, KafkaPeer.TUNED, true);
      default -> throw new IllegalArgumentException("unknown product " + product);
    };
  }

  /** The bytes beyond which old messages are dropped. */
  long retentionBytes();

  /** Waits for the work that a product does in the background once its topic is overfull. */
  default void awaitSteadyState() throws Exception {}

  /** Directs later messages to the present leader, as Kafka's producer does by itself. */
  default void findLeader() {}

  /** Publishes; completes when the product acknowledges it. */
  CompletableFuture<?> publish(byte[] payload);

  /** Deliveries to all subscribers so far. */
  long delivered();

  @Override
  void close();
}
