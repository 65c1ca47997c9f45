package io.quorate.kafka;

import io.quorate.core.RefusedException;
import io.quorate.core.argument.Text;
import io.quorate.core.pubsub.DeadLetterReason;
import io.quorate.core.pubsub.Gap;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicBoolean;
import org.apache.kafka.common.InvalidRecordException;
import org.apache.kafka.common.errors.RecordBatchTooLargeException;
import org.apache.kafka.common.errors.RecordTooLargeException;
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

  DeadLetterWriter(
      KafkaBus bus, UnsettledMessageBuffer buffer, SubscriberDispatcher dispatcher, String group) {
    this.bus = bus;
    this.buffer = buffer;
    this.dispatcher = dispatcher;
    this.group = group;
  }

  /** Stores the message of {@code turn}, or reports it as a gap if it can never be stored. */
  void store(UnsettledMessageBuffer.Turn turn, String reason) {
    UnsettledMessageBuffer.Item item = turn.item();
    UnsettledMessageBuffer.Part part = item.part;
    Optional<String> letters = part.redelivery.deadLetterTopic();
    if (letters.isEmpty()) {
      drop(item);
      return;
    }
    DeadLetterReason why =
        new DeadLetterReason(
            part.topic,
            part.where.partition(),
            item.offset,
            group,
            turn.attempt(),
            Text.excerpt(reason, MAX_REASON));
    // Kafka alone decides if a dead letter fits: the limits of the bus are for publishers.
    bus.outbox()
        .send(
            letters.get(),
            item.bytes,
            (name, options) -> KafkaRecordMapper.deadLetter(name, turn.record(), why))
        .whenComplete((receipt, failure) -> stored(item, letters.get(), failure));
  }

  private void stored(UnsettledMessageBuffer.Item item, String letters, Throwable failure) {
    if (failure == null) {
      failing.set(false);
      buffer.gone(item);
    } else if (neverFits(failure)) {
      log.warn(
          "dead letter is too large or invalid, and is dropped; check the producer's"
              + " max.request.size and the topic's max.message.bytes topic={} source={}"
              + " partition={} offset={}",
          letters,
          item.part.topic,
          item.part.where.partition(),
          item.offset,
          failure);
      drop(item);
    } else {
      if (failing.compareAndSet(false, true)) {
        log.warn("dead letters not stored, will retry topic={}", letters, failure);
      }
      buffer.stays(item, bus.nowNanos() + item.part.redelivery.ackTimeout().toNanos());
    }
  }

  private static boolean neverFits(Throwable failure) {
    Throwable cause = KafkaExceptionMapper.cause(failure);
    Throwable why = cause instanceof RefusedException ? cause.getCause() : cause;
    return why instanceof RecordTooLargeException
        || why instanceof RecordBatchTooLargeException
        || why instanceof InvalidRecordException;
  }

  private void drop(UnsettledMessageBuffer.Item item) {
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
