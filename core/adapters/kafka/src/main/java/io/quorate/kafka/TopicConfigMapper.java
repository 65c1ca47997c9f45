package io.quorate.kafka;

import io.quorate.core.pubsub.Retention;
import io.quorate.core.pubsub.TopicOptions;
import java.time.Duration;
import java.util.Map;
import org.apache.kafka.common.config.TopicConfig;

/** Translates between options of topics and Kafka's settings, which Kafka's tools can change. */
final class TopicConfigMapper {
  static final Duration LONGEST = Duration.ofDays(36_500);

  /** Kafka's default. Its limit applies to a whole batch; the bus checks each message itself. */
  private static final long MIN_BATCH_BYTES = (1 << 20) + 12;

  private TopicConfigMapper() {}

  /** Kafka's settings for {@code options}. */
  static Map<String, String> of(TopicOptions options) {
    Retention retention = retentionOf(options);
    String maxAge = Long.toString(retention.maxAge().toMillis());
    boolean unbounded = retention.maxBytes() == Long.MAX_VALUE;
    return Map.of(
        TopicConfig.CLEANUP_POLICY_CONFIG,
        retention.compacted()
            ? TopicConfig.CLEANUP_POLICY_COMPACT
            : TopicConfig.CLEANUP_POLICY_DELETE,
        TopicConfig.RETENTION_MS_CONFIG,
        maxAge,
        TopicConfig.DELETE_RETENTION_MS_CONFIG,
        maxAge,
        TopicConfig.RETENTION_BYTES_CONFIG,
        unbounded ? "-1" : Long.toString(retention.maxBytes()),
        TopicConfig.MAX_MESSAGE_BYTES_CONFIG,
        Long.toString(Math.max(MIN_BATCH_BYTES, recordBytes(options))));
  }

  /**
   * The default size is no limit. Embedded topics keep unread messages beyond that size, but Kafka
   * would drop them.
   */
  private static Retention retentionOf(TopicOptions options) {
    Retention retention = options.retention();
    return retention.maxBytes() == Retention.defaults().maxBytes()
        ? retention.withMaxBytes(Long.MAX_VALUE)
        : retention;
  }

  /** Kafka counts its own overhead, and keys and headers as bytes. */
  private static long recordBytes(TopicOptions options) {
    return Math.min(Integer.MAX_VALUE, 3L * options.maxMessageBytes() + 4_096);
  }

  /**
   * The options of a topic as it is now: {@code declared}, except for the values that differ in
   * Kafka.
   *
   * @param actual Kafka's settings; empty if the client has no right to read them
   */
  static TopicOptions merge(TopicOptions declared, int partitions, Map<String, String> actual) {
    Map<String, String> expected = of(declared);
    Retention retention = retentionOf(declared);
    int maxMessageBytes = declared.maxMessageBytes();
    for (Map.Entry<String, String> setting : expected.entrySet()) {
      String value = actual.getOrDefault(setting.getKey(), setting.getValue());
      if (value.equals(setting.getValue())) {
        continue;
      }
      switch (setting.getKey()) {
        case TopicConfig.CLEANUP_POLICY_CONFIG ->
            retention =
                new Retention(
                    retention.maxMessages(),
                    retention.maxBytes(),
                    retention.maxAge(),
                    value.contains(TopicConfig.CLEANUP_POLICY_COMPACT));
        case TopicConfig.RETENTION_MS_CONFIG -> retention = retention.withMaxAge(age(value));
        case TopicConfig.RETENTION_BYTES_CONFIG -> retention = retention.withMaxBytes(bytes(value));
        case TopicConfig.MAX_MESSAGE_BYTES_CONFIG -> {
          // Topics of earlier releases have the size of one record.
          if (bytes(value) != recordBytes(declared)) {
            maxMessageBytes = (int) Math.min(1 << 30, bytes(value));
          }
        }
        default -> {
          // Has no counterpart in the options.
        }
      }
    }
    // Kafka accepts messages that exceed retention.bytes, which operators lower to purge a topic.
    retention = retention.withMaxBytes(Math.max(retention.maxBytes(), maxMessageBytes));
    return declared
        .withPartitions(Math.min(1_024, partitions))
        .withMaxMessageBytes(1)
        .withRetention(retention)
        .withMaxMessageBytes(maxMessageBytes);
  }

  private static Duration age(String millis) {
    long age = Long.parseLong(millis);
    return age < 0 || age > LONGEST.toMillis() ? LONGEST : Duration.ofMillis(Math.max(1, age));
  }

  private static long bytes(String value) {
    long bytes = Long.parseLong(value);
    return bytes < 0 ? Long.MAX_VALUE : Math.max(1, bytes);
  }
}
