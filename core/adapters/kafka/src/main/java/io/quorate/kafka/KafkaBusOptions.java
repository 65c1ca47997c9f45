package io.quorate.kafka;

import io.quorate.core.argument.Text;
import io.quorate.core.pubsub.TopicPattern;
import java.time.Duration;
import java.util.Objects;

/**
 * The options of a {@link KafkaBus}.
 *
 * @param name of the bus in the names of its threads; a second bus of this name gets a number. A
 *     {@linkplain io.quorate.core.NodeId name} of at most 24 characters
 * @param prefix of the names that topics and groups have in Kafka, before a dot, so that several
 *     applications can share a cluster; a {@linkplain TopicPattern topic} of at most 40 characters,
 *     or empty: then the bus sees all topics whose names it understands
 * @param timeout for Kafka to answer, where that is not the producer's affair; at least 1 ms
 * @param maxPending messages that wait for the producer to take them, half of them for one topic;
 *     more are refused. Large messages count several times, so that all take at most a quarter of
 *     the heap. At least 1
 */
public record KafkaBusOptions(String name, String prefix, Duration timeout, int maxPending) {
  private static final int MAX_NAME = 24;
  private static final int MAX_PREFIX = 40;

  public KafkaBusOptions {
    Text.requireName("bus name", name);
    Objects.requireNonNull(prefix, "prefix");
    Objects.requireNonNull(timeout, "timeout");
    check(name.length() <= MAX_NAME, "bus name must have at most 24 characters, was " + name);
    check(prefix.length() <= MAX_PREFIX, "prefix must have at most 40 characters, was " + prefix);
    check(timeout.compareTo(Duration.ofMillis(1)) >= 0, "timeout must be at least 1 ms");
    check(maxPending >= 1, "maxPending must be at least 1, was " + maxPending);
    if (!prefix.isEmpty()) {
      TopicPattern.requireTopic(prefix);
    }
  }

  /** Defaults with {@code prefix}: the name "kafka", 30 s for answers, 65,536 pending messages. */
  public static KafkaBusOptions of(String prefix) {
    return new KafkaBusOptions("kafka", prefix, Duration.ofSeconds(30), 65_536);
  }

  public KafkaBusOptions withName(String name) {
    return new KafkaBusOptions(name, prefix, timeout, maxPending);
  }

  public KafkaBusOptions withTimeout(Duration timeout) {
    return new KafkaBusOptions(name, prefix, timeout, maxPending);
  }

  public KafkaBusOptions withMaxPending(int maxPending) {
    return new KafkaBusOptions(name, prefix, timeout, maxPending);
  }

  private static void check(boolean valid, String problem) {
    if (!valid) {
      throw new IllegalArgumentException(problem);
    }
  }
}
