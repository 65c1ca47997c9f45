package io.quorate.core.pubsub.broker;

import io.quorate.core.pubsub.DeadLetterReason;
import io.quorate.core.pubsub.DeadLetters;
import io.quorate.core.pubsub.Message;
import io.quorate.core.pubsub.Retention;
import io.quorate.core.pubsub.StartPosition;
import io.quorate.core.pubsub.TopicKind;
import io.quorate.core.pubsub.TopicOptions;
import io.quorate.core.pubsub.broker.protocol.Outcome;
import io.quorate.core.pubsub.broker.protocol.Refusal;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/**
 * Moves failed messages to their dead-letter topics, and back.
 *
 * <p>A requeued message is appended to its topic with a header that names its group. Other groups
 * skip it, and subscribers never see the header. A compacted topic delivers its stored message
 * again instead, since a copy would replace a newer value.
 */
final class DeadLetterRouter {
  private static final String PREFIX = "quorate-dead-letter-";

  /** The header with the group of a requeued message. */
  static final String ADDRESSEE = PREFIX + "requeued-for";

  private final Turn turn;

  DeadLetterRouter(Turn turn) {
    this.turn = turn;
  }

  /** The dead-letter topic for the failures of {@code cursor}; empty if they are only reported. */
  Optional<String> targetOf(Cursor cursor) {
    Optional<String> named = cursor.topic.options.redelivery().deadLetterTopic();
    if (ReadOnlySubscriberRules.onlyWatches(cursor)) {
      return Optional.empty();
    }
    boolean hasDefault =
        turn.upgraded
            && !DeadLetters.isDefaultTopic(cursor.topic.name)
            && (cursor.owner == null || !cursor.owner.readOnly);
    return named.isEmpty() && hasDefault
        ? Optional.of(DeadLetters.defaultTopicOf(cursor.topic.name))
        : named;
  }

  /** Stores {@code letter} in the topic {@code name}; returns whether there was room. */
  boolean store(String name, Message letter) {
    BrokerTopic target = turn.topics.get(name);
    if (turn.upgraded && DeadLetters.isDefaultTopic(name)) {
      if (target == null) {
        target = turn.addTopic(name, TopicOptions.of(TopicKind.DURABLE).withPartitions(1));
      }
      // This group keeps the letters until an operator has dealt with them.
      target.group(
          BrokerConsumerGroup.namedKey(DeadLetters.OPERATOR_GROUP), StartPosition.EARLIEST);
      admit(target, letter.sizeBytes());
    }
    return target != null && target.store(letter, null, null) instanceof Outcome.Stored;
  }

  private static void admit(BrokerTopic target, int bytes) {
    TopicOptions options = target.options;
    if (bytes > options.maxMessageBytes() && bytes <= 1 << 30) {
      Retention retention = options.retention();
      target.change(
          options
              .withRetention(retention.withMaxBytes(Math.max(bytes, retention.maxBytes())))
              .withMaxMessageBytes(bytes));
    }
  }

  Outcome requeue(Message letter) {
    DeadLetterReason reason = DeadLetterReason.of(letter).orElseThrow();
    BrokerTopic topic = turn.topics.get(reason.topic());
    if (topic == null) {
      return Outcome.refused(Refusal.Code.NO_TOPIC, "there is no topic " + reason.topic());
    }
    List<BrokerConsumerGroup> groups =
        topic.groups.values().stream()
            .filter(group -> group.publicName().equals(reason.group()))
            .toList();
    if (groups.isEmpty()) {
      return Outcome.refused(
          Refusal.Code.UNKNOWN,
          "topic "
              + topic.name
              + (reason.group().isEmpty()
                  ? " has no subscriber without a group"
                  : " has no group " + reason.group())
              + "; start the subscriber, or discard the letter");
    }
    if (topic.options.retention().compacted()) {
      groups.stream()
          .flatMap(group -> group.cursors.stream())
          .filter(cursor -> cursor.partition == reason.partition())
          .forEach(cursor -> cursor.deliverAgain(reason.sequence()));
      return Outcome.DONE;
    }
    Map<String, String> headers = new TreeMap<>(letter.headers());
    headers.keySet().removeIf(name -> name.startsWith(PREFIX));
    headers.put(ADDRESSEE, reason.group());
    return topic.store(with(headers, letter), null, null);
  }

  /** Returns whether {@code message} was requeued for another group than that of {@code cursor}. */
  static boolean isForOthers(Cursor cursor, EncodedMessage message) {
    return cursor.topic.turn.upgraded
        && message.isRequeued
        && !message.decode().headers().get(ADDRESSEE).equals(cursor.group.publicName());
  }

  /** Returns {@code message} without the header of a requeued message. */
  static EncodedMessage asPublished(Turn turn, EncodedMessage message) {
    if (!turn.upgraded || !message.isRequeued) {
      return message;
    }
    Message requeued = message.decode();
    Map<String, String> headers = new TreeMap<>(requeued.headers());
    headers.remove(ADDRESSEE);
    return EncodedMessage.of(with(headers, requeued));
  }

  private static Message with(Map<String, String> headers, Message message) {
    return Message.received(PartitionEntry.keyOf(message), headers, message.unwrap());
  }
}
