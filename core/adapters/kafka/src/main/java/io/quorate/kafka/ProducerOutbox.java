package io.quorate.kafka;

import io.quorate.core.RefusedException;
import io.quorate.core.pubsub.Message;
import io.quorate.core.pubsub.Receipt;
import io.quorate.core.pubsub.TopicOptions;
import io.quorate.core.pubsub.TopicPattern;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import org.apache.kafka.clients.producer.ProducerRecord;

/**
 * Passes messages to the producer. The producer blocks its caller while it does not know a topic or
 * its memory is full, so each topic has a {@link TopicSendQueue} with a thread of its own: neither
 * publishers nor other topics wait. Batches and retries are the producer's task.
 */
final class ProducerOutbox {
  /** A publisher slows down this much for each message while its topic's lane fills up. */
  private static final long PACE_NANOS = TimeUnit.MICROSECONDS.toNanos(50);

  private static final long LONGEST_PACE_NANOS = TimeUnit.MILLISECONDS.toNanos(10);

  /** Waiting messages take at most this fraction of the heap. */
  private static final int HEAP_DIVISOR = 4;

  /** Builds the record to send, or throws a {@link RefusedException}. */
  @FunctionalInterface
  interface Outgoing {
    /**
     * @param name of the topic in Kafka
     */
    ProducerRecord<byte[], byte[]> toRecord(String name, TopicOptions options);
  }

  private final KafkaBus bus;
  private final int maxPending;

  /** Each multiple of this size counts as a further message against {@link #maxPending}. */
  private final long bytesPerMessage;

  private final Map<String, TopicSendQueue> lanes = new ConcurrentHashMap<>();
  private final ExecutorNumberPool numbers = new ExecutorNumberPool();
  private final AtomicInteger pending = new AtomicInteger();
  private final CompletableFuture<Void> emptied = new CompletableFuture<>();

  ProducerOutbox(KafkaBus bus, int maxPending) {
    this.bus = bus;
    this.maxPending = maxPending;
    this.bytesPerMessage = 1 + Runtime.getRuntime().maxMemory() / HEAP_DIVISOR / maxPending;
  }

  /**
   * @param own headers that are hidden from subscribers
   */
  CompletableFuture<Receipt> publish(String topic, Message message, Map<String, String> own) {
    return send(
        topic, message.sizeBytes(), (name, options) -> record(topic, name, options, message, own));
  }

  private static ProducerRecord<byte[], byte[]> record(
      String topic, String name, TopicOptions options, Message message, Map<String, String> own) {
    if (message.sizeBytes() > options.maxMessageBytes()) {
      throw new RefusedException(
          "message of "
              + message.sizeBytes()
              + " bytes for topic "
              + topic
              + ", which takes at most "
              + options.maxMessageBytes());
    }
    boolean compacted = options.retention().compacted();
    if (compacted && message.key().isEmpty()) {
      throw new RefusedException(
          "message without a key for topic " + topic + ", which is compacted");
    }
    if (compacted && message.isEmptyValue()) {
      throw Message.refusalOfEmptyValue(topic);
    }
    return KafkaRecordMapper.of(name, message, compacted, own);
  }

  CompletableFuture<Receipt> send(String topic, int bytes, Outgoing outgoing) {
    TopicSendQueue lane = topic == null ? null : lanes.get(topic);
    if (lane == null) {
      TopicPattern.requireTopic(topic);
    }
    if (!bus.acceptsMessages()) {
      return CompletableFuture.failedFuture(new RefusedException("bus is closed"));
    }
    if (lane == null) {
      lane =
          lanes.computeIfAbsent(topic, name -> new TopicSendQueue(bus, this, name, numbers.take()));
    }
    // One topic that waits leaves room for the others.
    int most = maxPending - maxPending / 2;
    int weight = (int) Math.min(most, 1 + bytes / bytesPerMessage);
    int waiting = lane.pending.addAndGet(weight);
    if (waiting > most || pending.addAndGet(weight) > maxPending) {
      if (waiting <= most) {
        sent(lane, weight);
      } else {
        lane.pending.addAndGet(-weight);
      }
      return CompletableFuture.failedFuture(
          new RefusedException(
              "too many messages are waiting for Kafka's producer: "
                  + waiting
                  + " for topic "
                  + topic
                  + ", maxPending is "
                  + maxPending
                  + ", and a message counts once more for each "
                  + bytesPerMessage
                  + " bytes"));
    }
    CompletableFuture<Receipt> future = new CompletableFuture<>();
    lane.add(outgoing, weight, future);
    if (waiting > most / 2 && bus.mayPause()) {
      LockSupport.parkNanos(Math.min(PACE_NANOS * weight, LONGEST_PACE_NANOS));
    }
    return future;
  }

  /** The producer has taken or refused messages of {@code lane} with a weight of {@code count}. */
  void sent(TopicSendQueue lane, int count) {
    lane.pending.addAndGet(-count);
    if (pending.addAndGet(-count) == 0 && !bus.acceptsMessages()) {
      emptied.complete(null);
    }
  }

  /** For a closed bus: completes when the producer has taken or refused all messages. */
  CompletableFuture<Void> whenEmpty() {
    if (pending.get() == 0) {
      emptied.complete(null);
    }
    return emptied;
  }

  /** The topic does not exist; a later message opens another lane. */
  void remove(TopicSendQueue lane) {
    if (lanes.remove(lane.topic, lane)) {
      numbers.release(lane.number);
    }
  }
}
