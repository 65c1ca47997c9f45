package io.quorate.kafka;

import io.quorate.core.pubsub.DeadLetters;
import io.quorate.core.pubsub.TopicPattern;
import java.util.Optional;
import java.util.regex.Pattern;
import org.apache.kafka.common.TopicPartition;

/** Maps names of topics and groups on the bus to their names in Kafka, and back. Immutable. */
final class TopicNameMapper {
  /** Begins the names of topics that belong to the bus itself. */
  static final String OWN = "quorate-";

  /** Begins the names of Kafka's own topics. */
  private static final String KAFKA = "__";

  private static final int MAX_LENGTH = 200;

  /** Empty, or ends with a dot. */
  private final String prefix;

  TopicNameMapper(String prefix) {
    this.prefix = prefix.isEmpty() ? "" : prefix + ".";
  }

  /** The name of {@code topic} in Kafka. */
  String outside(String topic) {
    return prefix + topic;
  }

  /** The name on the bus of Kafka's {@code name}; empty if the bus does not show it. */
  Optional<String> inside(String name) {
    if (!name.startsWith(prefix)
        || (name.startsWith(OWN, prefix.length())
            && !DeadLetters.isDefaultTopic(name.substring(prefix.length())))
        || name.startsWith(KAFKA)) {
      return Optional.empty();
    }
    try {
      return Optional.of(TopicPattern.requireTopic(name.substring(prefix.length())));
    } catch (IllegalArgumentException e) {
      // Kafka allows names that the bus does not, such as "a..b".
      return Optional.empty();
    }
  }

  /**
   * The name on the bus of the topic of {@code where}; Kafka's name if the bus does not show it.
   */
  String shown(TopicPartition where) {
    return inside(where.topic()).orElse(where.topic());
  }

  /** Only a pattern for default dead-letter topics matches such a topic. */
  static boolean matches(TopicPattern pattern, String topic) {
    return pattern.matches(topic)
        && (!DeadLetters.isDefaultTopic(topic) || DeadLetters.isDefaultTopic(pattern.value()));
  }

  /**
   * Matches exactly the names in Kafka for which {@link #inside} returns a topic that {@link
   * #matches} {@code pattern}.
   */
  Pattern outside(TopicPattern pattern) {
    StringBuilder names = new StringBuilder("(?!" + KAFKA + ")");
    names.append(Pattern.quote(prefix));
    names.append(DeadLetters.isDefaultTopic(pattern.value()) ? "" : "(?!" + OWN + ")");
    names.append("(?!\\.)(?=.{1," + MAX_LENGTH + "}$)");
    for (String segment : pattern.value().split("\\.")) {
      String each = segment.startsWith("*") ? "[a-zA-Z0-9_-]+" : Pattern.quote(segment);
      // Between segments stands one dot, and none before the first, which follows the prefix.
      names.append("(?:(?:(?<=^").append(Pattern.quote(prefix)).append(")|\\.)").append(each);
      names.append(segment.equals("**") ? ")*" : ")");
    }
    return Pattern.compile(names.toString());
  }
}
