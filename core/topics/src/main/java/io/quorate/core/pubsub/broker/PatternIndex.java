package io.quorate.core.pubsub.broker;

import io.quorate.core.pubsub.TopicPattern;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeSet;

/**
 * Finds the topics of a pattern, and the subscriptions for a new topic, without scanning all of
 * them. Uses the segments before the first wildcard.
 */
final class PatternIndex {
  /** The character after the dot, which ends a range of names with the same prefix. */
  private static final char AFTER_DOT = '.' + 1;

  /** For each topic, the subscriptions that name it. */
  private final Map<String, TreeSet<BrokerSubscription>> byName = new HashMap<>();

  /** The subscriptions by the text before the first wildcard, which is empty or ends with a dot. */
  private final Map<String, TreeSet<BrokerSubscription>> byPrefix = new HashMap<>();

  private static String prefixOf(TopicPattern pattern) {
    return pattern.value().substring(0, pattern.value().indexOf('*'));
  }

  /** The topics that match {@code pattern}, by name. */
  static <T> List<T> matching(SortedMap<String, T> topics, TopicPattern pattern) {
    if (!pattern.isWildcard()) {
      T topic = topics.get(pattern.value());
      return topic == null ? List.of() : List.of(topic);
    }
    List<T> matching = new ArrayList<>();
    String prefix = prefixOf(pattern);
    SortedMap<String, T> candidates = topics;
    if (!prefix.isEmpty()) {
      String parent = prefix.substring(0, prefix.length() - 1);
      // "a.**" matches "a" as well.
      if (topics.containsKey(parent) && pattern.matches(parent)) {
        matching.add(topics.get(parent));
      }
      candidates = topics.subMap(prefix, parent + AFTER_DOT);
    }
    candidates.forEach((name, topic) -> {
      if (pattern.matches(name)) {
        matching.add(topic);
      }
    });
    return matching;
  }

  private Map<String, TreeSet<BrokerSubscription>> mapOf(TopicPattern pattern) {
    return pattern.isWildcard() ? byPrefix : byName;
  }

  private static String keyOf(TopicPattern pattern) {
    return pattern.isWildcard() ? prefixOf(pattern) : pattern.value();
  }

  void add(BrokerSubscription subscription) {
    TopicPattern pattern = subscription.wish.pattern();
    mapOf(pattern).computeIfAbsent(keyOf(pattern), key -> new TreeSet<>()).add(subscription);
  }

  void remove(BrokerSubscription subscription) {
    TopicPattern pattern = subscription.wish.pattern();
    mapOf(pattern)
        .computeIfPresent(
            keyOf(pattern),
            (key, all) -> {
              all.remove(subscription);
              return all.isEmpty() ? null : all;
            });
  }

  /** The subscriptions whose patterns match {@code topic}, in the order of sessions. */
  TreeSet<BrokerSubscription> subscribersOf(String topic) {
    TreeSet<BrokerSubscription> found = new TreeSet<>(byName.getOrDefault(topic, new TreeSet<>()));
    addMatching(found, "", topic);
    for (int dot = topic.indexOf('.'); dot >= 0; dot = topic.indexOf('.', dot + 1)) {
      addMatching(found, topic.substring(0, dot + 1), topic);
    }
    addMatching(found, topic + ".", topic);
    return found;
  }

  private void addMatching(TreeSet<BrokerSubscription> found, String prefix, String topic) {
    for (BrokerSubscription each : byPrefix.getOrDefault(prefix, new TreeSet<>())) {
      if (each.wish.pattern().matches(topic)) {
        found.add(each);
      }
    }
  }
}
