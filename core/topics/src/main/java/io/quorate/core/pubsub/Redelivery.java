package io.quorate.core.pubsub;

import java.time.Duration;
import java.util.Objects;
import java.util.Optional;

/**
 * Options for messages that are not acknowledged; without effect on {@link TopicKind#MEMORY}.
 *
 * <p>Under the default limit of 5, a message for which the subscriber throws has 20 deliveries. Its
 * delays double up to 60 times the subscription's retry delay, so they outlast 14 minutes by
 * default. Under a limit of 1,000 or more, they double too. Under any other limit, each delay is
 * ten times the previous one. No delay grows beyond ten minutes, and a delay that is passed to
 * {@link Delivery#nack} never changes.
 *
 * <p>In a busy group, bad messages do not crowd out good ones: while retries after the third
 * exception keep failing, seven new messages pass each of them. Under the default limit, each
 * minute of that wait counts as one of the 20 deliveries, but at least five are made. With a longer
 * retry delay, the longest delay takes the place of the minute. A message may also end after five
 * deliveries if it outgrows a stated {@link Retention}. The bus on Kafka has neither rule.
 *
 * <p>The default dead-letter topic is created with its first letter, and stays when its source is
 * deleted.
 *
 * @param maxDeliveries how often a message may fail (refused by {@code nack}, not settled in time,
 *     or in the hands of a subscriber that died) before it is given up; at least 1. Exceptions
 *     count too, unless the limit is 5
 * @param ackTimeout how long a subscriber may take to settle a message; at least a millisecond
 * @param maxUnsettled messages of one partition that one group may have handed out or held back; no
 *     more are handed out beyond it. A key that is held back counts with at most a sixteenth of
 *     this limit once other messages need the room. The default grows to 100,000 while messages
 *     wait for a retry. At least 1
 * @param deadLetterTopic where messages go that are given up, with a {@link DeadLetterReason};
 *     created with the topic if need be. Empty for {@link DeadLetters#defaultTopicOf}
 */
public record Redelivery(
    int maxDeliveries, Duration ackTimeout, int maxUnsettled, Optional<String> deadLetterTopic) {
  public Redelivery {
    Objects.requireNonNull(ackTimeout, "ackTimeout");
    Objects.requireNonNull(deadLetterTopic, "deadLetterTopic");
    if (maxDeliveries < 1) {
      throw new IllegalArgumentException("maxDeliveries must be at least 1, was " + maxDeliveries);
    }
    if (ackTimeout.compareTo(Duration.ofMillis(1)) < 0
        || ackTimeout.compareTo(Duration.ofDays(365)) > 0) {
      throw new IllegalArgumentException("ackTimeout must be 1 ms to 365 days, was " + ackTimeout);
    }
    if (maxUnsettled < 1) {
      throw new IllegalArgumentException("maxUnsettled must be at least 1, was " + maxUnsettled);
    }
    deadLetterTopic.ifPresent(TopicPattern::requireTopic);
  }

  /** 5 deliveries, 30 s to acknowledge each, 4,096 unsettled, the default dead-letter topic. */
  public static Redelivery defaults() {
    return new Redelivery(5, Duration.ofSeconds(30), 4_096, Optional.empty());
  }

  public Redelivery withMaxDeliveries(int maxDeliveries) {
    return new Redelivery(maxDeliveries, ackTimeout, maxUnsettled, deadLetterTopic);
  }

  public Redelivery withAckTimeout(Duration ackTimeout) {
    return new Redelivery(maxDeliveries, ackTimeout, maxUnsettled, deadLetterTopic);
  }

  public Redelivery withMaxUnsettled(int maxUnsettled) {
    return new Redelivery(maxDeliveries, ackTimeout, maxUnsettled, deadLetterTopic);
  }

  public Redelivery withDeadLetterTopic(String topic) {
    return new Redelivery(maxDeliveries, ackTimeout, maxUnsettled, Optional.of(topic));
  }
}
