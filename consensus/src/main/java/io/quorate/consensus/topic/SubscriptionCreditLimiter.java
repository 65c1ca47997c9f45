package io.quorate.consensus.topic;

import io.quorate.core.Environment;
import io.quorate.core.MemoryBudget;
import io.quorate.core.pubsub.TopicStatus;
import io.quorate.core.pubsub.broker.protocol.BrokerCommand;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * Reduces the credits of subscriptions to topics with large messages: a topic may be larger than
 * the heap, and a subscriber's unsettled messages are in the heap. A repeated subscription gets the
 * same credits again. Thread-safe.
 */
final class SubscriptionCreditLimiter {
  private static final int MAX_REMEMBERED = 65_536;

  /** One subscription may hold this fraction of the memory for data. */
  private static final int PARTS = 16;

  private final long bytes;

  /** By session and number of the subscription. */
  private final Map<String, Integer> given = new LinkedHashMap<>();

  /**
   * @param bytes the memory that the messages of one subscription may take, unless there is only
   *     one message
   */
  SubscriptionCreditLimiter(long bytes) {
    this.bytes = bytes;
  }

  /** Credits that fit the memory of {@code environment}. */
  static SubscriptionCreditLimiter of(Environment environment) {
    return new SubscriptionCreditLimiter(MemoryBudget.of(environment).limitBytes() / PARTS);
  }

  /** The highest mean size of the messages in a partition of {@code topics}. */
  static long meanBytes(List<TopicStatus> topics) {
    return topics.stream()
        .flatMap(topic -> topic.partitions().stream())
        .mapToLong(stored -> stored.bytes() / Math.max(1, stored.messages()))
        .max()
        .orElse(0);
  }

  /**
   * Returns {@code wish} with as many credits as fit, if messages have {@code meanBytes} on
   * average.
   */
  synchronized BrokerCommand.Subscribe fit(BrokerCommand.Subscribe wish, long meanBytes) {
    String key = wish.session() + " " + wish.subscription();
    int credits =
        given.computeIfAbsent(
            key,
            made -> (int) Math.max(1, Math.min(wish.credits(), bytes / Math.max(1, meanBytes))));
    if (given.size() > MAX_REMEMBERED) {
      given.remove(given.keySet().iterator().next());
    }
    return new BrokerCommand.Subscribe(
        wish.session(),
        wish.subscription(),
        wish.pattern(),
        wish.group(),
        wish.start(),
        Math.min(credits, wish.credits()),
        wish.readOnly());
  }
}
