package io.quorate.kafka;

import io.quorate.core.argument.Text;
import io.quorate.core.pubsub.DeadLetterLog;
import io.quorate.core.pubsub.DeadLetterReason;
import io.quorate.core.pubsub.DeadLetters;
import io.quorate.core.pubsub.Gap;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Writes messages that will not be retried to their dead-letter topic. Thread-safe. */
final class DeadLetterWriter {
  private static final Logger log = LoggerFactory.getLogger(DeadLetterWriter.class);
  private static final int MAX_REASON = 4_096;

  private final KafkaBus bus;
  private final UnsettledMessageBuffer buffer;
  private final SubscriberDispatcher dispatcher;

  /** Empty text for a subscription without a group. */
  private final String group;

  /** True if the last dead letter could not be stored: the same reason is logged once. */
  private final AtomicBoolean failing = new AtomicBoolean();

  private final DeadLetterLog letterLog = new DeadLetterLog();

  DeadLetterWriter(
      KafkaBus bus, UnsettledMessageBuffer buffer, SubscriberDispatcher dispatcher, String group) {
    this.bus = bus;
    this.buffer = buffer;
    this.dispatcher = dispatcher;
    this.group = group;
  }

  /** Stores the message of {@code turn}, which stays in its topic until that has succeeded. */
  void store(UnsettledMessageBuffer.Turn turn, String reason) {
    UnsettledMessageBuffer.Item item = turn.item();
    UnsettledMessageBuffer.Part part = item.part;
    Optional<String> named = part.redelivery.deadLetterTopic();
    if (named.isEmpty() && DeadLetters.isDefaultTopic(part.topic)) {
      // The message is a dead letter already, and does not expire.
      skip(item);
      return;
    }
    String letters = named.orElse(DeadLetters.defaultTopicOf(part.topic));
    DeadLetterReason why =
        new DeadLetterReason(
            part.topic,
            part.where.partition(),
            item.offset,
            group,
            turn.attempt(),
            Text.excerpt(reason, MAX_REASON));
    // Kafka alone decides if a dead letter fits: the limits of the bus are for publishers.
    CompletableFuture<Void> exists =
        named.isPresent() ? CompletableFuture.allOf() : bus.createDeadLetters(part.topic);
    exists
        .thenCompose(created ->
            bus.outbox()
                .send(
                    letters,
                    item.bytes,
                    (name, options) -> KafkaRecordMapper.deadLetter(name, turn.record(), why)))
        .whenComplete((receipt, failure) -> stored(item, letters, why, failure));
  }

  private void stored(
      UnsettledMessageBuffer.Item item, String letters, DeadLetterReason why, Throwable failure) {
    if (failure == null) {
      letterLog.stored(letters, why, TimeUnit.NANOSECONDS.toMillis(bus.nowNanos()));
      failing.set(false);
      buffer.gone(item);
    } else {
      if (failing.compareAndSet(false, true)) {
        log.warn(
            "a message stays in its topic because its dead letter was not stored; check the rights"
                + " to create and write the dead-letter topic, its max.message.bytes, and the"
                + " producer's max.request.size deadLetterTopic={}",
            letters,
            failure);
      }
      buffer.stays(item, bus.nowNanos() + item.part.redelivery.ackTimeout().toNanos());
    }
  }

  private void skip(UnsettledMessageBuffer.Item item) {
    Gap gap =
        new Gap(
            item.part.topic,
            item.part.where.partition(),
            item.offset,
            item.offset + 1,
            Gap.Reason.GIVEN_UP);
    dispatcher.tell("onGap", subscriber -> subscriber.onGap(gap));
    buffer.gone(item);
  }
}
