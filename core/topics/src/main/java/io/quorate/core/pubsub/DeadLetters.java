package io.quorate.core.pubsub;

import java.util.List;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * Finds the dead letters of a topic: the messages that a group could not handle.
 *
 * <p>A dead-letter topic must accept messages as large as those of its source. If a letter cannot
 * be stored, the message stays in its topic. A read-only subscriber receives {@code
 * onGap(GIVEN_UP)} instead of writing a letter. Without the command line, read the letters, and
 * then delete their topic.
 *
 * @since 0.4.0
 */
public final class DeadLetters {
  /**
   * The group whose position in a dead-letter topic marks the letters that an operator has requeued
   * or discarded.
   */
  public static final String OPERATOR_GROUP = "quorate-resent";

  private static final String PREFIX = "quorate-failed.";
  private static final int MAX_NAME_LENGTH = 200;

  private DeadLetters() {}

  /**
   * The dead-letter topic of {@code topic}, unless its {@link Redelivery} names another one. It is
   * created with its first letter.
   *
   * @throws IllegalArgumentException if the name is malformed
   */
  public static String defaultTopicOf(String topic) {
    String name = PREFIX + TopicPattern.requireTopic(topic);
    if (name.length() <= MAX_NAME_LENGTH) {
      return name;
    }
    String hash = "-" + Integer.toHexString(topic.hashCode());
    return name.substring(0, MAX_NAME_LENGTH - hash.length()) + hash;
  }

  /** Returns whether {@code name} is a default dead-letter topic, or a pattern for such topics. */
  public static boolean isDefaultTopic(String name) {
    return name.startsWith(PREFIX);
  }

  /**
   * The number of letters that wait in each dead-letter topic among {@code topics}. These are the
   * letters that no operator has dealt with. In a topic that the application has named, the letters
   * that one of its groups has settled do not count either.
   */
  public static SortedMap<String, Long> waiting(List<TopicStatus> topics) {
    Set<String> named = new TreeSet<>();
    topics.forEach(each -> each.options().redelivery().deadLetterTopic().ifPresent(named::add));
    SortedMap<String, Long> counts = new TreeMap<>();
    for (TopicStatus topic : topics) {
      boolean isDefault = isDefaultTopic(topic.topic());
      if (isDefault || named.contains(topic.topic())) {
        long stored = topic.partitions().stream().mapToLong(TopicStatus.Stored::messages).sum();
        counts.put(
            topic.topic(),
            topic.groups().entrySet().stream()
                .filter(group -> !isDefault || group.getKey().equals(OPERATOR_GROUP))
                .mapToLong(group -> group.getValue().lag())
                .min()
                .orElse(stored));
      }
    }
    return counts;
  }
}
