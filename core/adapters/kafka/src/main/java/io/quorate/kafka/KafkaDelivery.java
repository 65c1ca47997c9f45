package io.quorate.kafka;

import io.quorate.core.pubsub.Delivery;
import io.quorate.core.pubsub.FencedException;
import io.quorate.core.pubsub.Message;
import java.time.Duration;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import org.apache.kafka.clients.consumer.ConsumerRecord;

/** A message delivered to a subscriber. Thread-safe. */
final class KafkaDelivery implements Delivery {
  private static final Duration MAX_TIME = Duration.ofDays(365);

  private final KafkaSubscription reader;
  private final UnsettledMessageBuffer.Turn turn;
  private final Message message;
  private final AtomicBoolean settled = new AtomicBoolean();
  private volatile boolean isRefused;

  KafkaDelivery(KafkaSubscription reader, UnsettledMessageBuffer.Turn turn, Message message) {
    this.reader = reader;
    this.turn = turn;
    this.message = message;
  }

  /** Returns whether this is the first settlement; if so, the subscriber's credit is returned. */
  private boolean settle() {
    if (!settled.compareAndSet(false, true)) {
      return false;
    }
    reader.buffer().giveCredit();
    return true;
  }

  /** Acknowledges the message for the subscriber, unless it is already settled. */
  void ackIfOpen() {
    if (settle()) {
      reader.buffer().settle(turn);
    }
  }

  /** Fails the message after an exception of the subscriber, unless it is already settled. */
  void failIfOpen(Duration retryDelay, String reason, boolean forGood) {
    if (settle()) {
      reader.fail(turn, reader.buffer().countException(turn, retryDelay), reason, forGood);
    }
  }

  @Override
  public CompletableFuture<Void> ack() {
    return settle() && reader.buffer().settle(turn)
        ? reader.whenCommitted(turn.item().part)
        : fenced();
  }

  @Override
  public CompletableFuture<Void> nack(Duration delay) {
    requireTime("delay", delay);
    return fail(delay, "refused by the subscriber", false);
  }

  @Override
  public CompletableFuture<Void> reject(String reason) {
    return fail(Duration.ZERO, Objects.requireNonNull(reason, "reason"), true);
  }

  private CompletableFuture<Void> fail(Duration delay, String reason, boolean forGood) {
    isRefused = true;
    return settle() && reader.fail(turn, delay, reason, forGood)
        ? CompletableFuture.completedFuture(null)
        : fenced();
  }

  /** Returns whether the subscriber has called {@code nack} or {@code reject}. */
  boolean isRefused() {
    return isRefused;
  }

  private CompletableFuture<Void> fenced() {
    return CompletableFuture.failedFuture(
        new FencedException(
            "message "
                + sequence()
                + " of partition "
                + partition()
                + " of "
                + topic()
                + " is already settled or was redelivered, or its subscription has ended"));
  }

  @Override
  public void prolong(Duration time) {
    requireTime("time", time);
    reader.buffer().prolong(turn, reader.nowNanos() + time.toNanos());
  }

  private static void requireTime(String name, Duration time) {
    Objects.requireNonNull(time, name);
    if (time.isNegative() || time.compareTo(MAX_TIME) > 0) {
      throw new IllegalArgumentException(name + " must be 0 to 365 days, was " + time);
    }
  }

  ConsumerRecord<byte[], byte[]> record() {
    return turn.record();
  }

  /** The headers that the bus has added to a request or an answer; not part of the message. */
  Map<String, String> own() {
    return Map.of(
        KafkaRecordMapper.ASKER,
            String.valueOf(KafkaRecordMapper.header(turn.record(), KafkaRecordMapper.ASKER)),
        KafkaRecordMapper.ID,
            String.valueOf(KafkaRecordMapper.header(turn.record(), KafkaRecordMapper.ID)));
  }

  @Override
  public boolean wantsReply() {
    return KafkaRecordMapper.header(turn.record(), KafkaRecordMapper.ASKER) != null;
  }

  @Override
  public CompletableFuture<Void> reply(Message answer) {
    Objects.requireNonNull(answer, "answer");
    if (!wantsReply()) {
      throw new IllegalStateException("the message does not expect a reply");
    }
    return reader.reply(turn.record(), answer);
  }

  @Override
  public Message message() {
    return message;
  }

  @Override
  public boolean isDeletion() {
    return turn.record().value() == null && turn.record().key() != null;
  }

  @Override
  public String topic() {
    return turn.item().part.topic;
  }

  @Override
  public int partition() {
    return turn.record().partition();
  }

  @Override
  public long sequence() {
    return turn.record().offset();
  }

  @Override
  public long generation() {
    return turn.item().part.generation;
  }

  @Override
  public int attempt() {
    return turn.attempt();
  }

  @Override
  public long timestampMillis() {
    return turn.record().timestamp();
  }

  @Override
  public String toString() {
    return "Delivery["
        + topic()
        + " "
        + partition()
        + "/"
        + sequence()
        + ", attempt "
        + attempt()
        + "]";
  }
}
