package io.quorate.kafka;

import io.quorate.core.OperationException;
import io.quorate.core.RefusedException;
import io.quorate.core.lifecycle.LoopWakeup;
import io.quorate.core.pubsub.Receipt;
import io.quorate.core.pubsub.TopicOptions;
import java.time.Duration;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.clients.producer.RecordMetadata;
import org.apache.kafka.common.errors.RetriableException;

/**
 * The queue of one topic's messages that wait for the producer, and the thread that passes them to
 * the producer.
 *
 * <p>The producer waits up to a minute for a topic that was deleted. So the lane asks Kafka if the
 * topic still exists when messages remain without an answer, and after a pause.
 */
final class TopicSendQueue {
  /** After this time without an answer, the topic may have been deleted. */
  private static final long DOUBT_NANOS = TimeUnit.SECONDS.toNanos(1);

  /** After this time without messages, the topic may have been deleted. */
  private static final long PAUSE_NANOS = TimeUnit.SECONDS.toNanos(10);

  /** Precision of {@link #answeredNanos}, which each answer would otherwise write. */
  private static final long STEP_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

  /** Precision of {@link #sentNanos}, which shares its cache line with the producer's thread. */
  private static final long SENT_STEP_NANOS = TimeUnit.MILLISECONDS.toNanos(2);

  /** The number of messages that are counted at once. */
  private static final int BATCH = 64;

  private record Waiting(
      ProducerOutbox.Outgoing outgoing,
      int weight,
      CompletableFuture<Receipt> future,
      long addedNanos) {}

  final String topic;
  final int number;

  /** Counted by the outbox. */
  final AtomicInteger pending = new AtomicInteger();

  private final KafkaBus bus;
  private final ProducerOutbox outbox;
  private final String name;
  private final Queue<Waiting> queue = new ConcurrentLinkedQueue<>();
  private final LoopWakeup filled;

  /** Null before the first message, and after a failed one. */
  private volatile TopicOptions options;

  private volatile long askedNanos;

  /** Time of the last proof that the topic exists. */
  private volatile long answeredNanos;

  private volatile long sentNanos;

  /** The time at which the last answered message was sent. Owned by the producer's thread. */
  private long lastBeganNanos;

  /** The last failure to reach Kafka; null after an answer. */
  private volatile Throwable outage;

  TopicSendQueue(KafkaBus bus, ProducerOutbox outbox, String topic, int number) {
    this.bus = bus;
    this.outbox = outbox;
    this.topic = topic;
    this.number = number;
    this.sentNanos = bus.nowNanos();
    this.name = bus.topics().names().outside(topic);
    this.filled = new LoopWakeup(bus.executor("publish-" + number), this::drain);
  }

  void add(ProducerOutbox.Outgoing outgoing, int weight, CompletableFuture<Receipt> future) {
    queue.add(new Waiting(outgoing, weight, future, bus.nowNanos()));
    if (!filled.wake()) {
      // The environment is closed: the futures complete here.
      drain();
    }
  }

  private void drain() {
    int count = 0;
    for (Waiting next = queue.poll(); next != null; next = queue.poll()) {
      pass(next);
      count += next.weight();
      if (count >= BATCH) {
        outbox.sent(this, count);
        count = 0;
      }
    }
    outbox.sent(this, count);
    bus.completions().gather();
  }

  private void pass(Waiting next) {
    try {
      if (bus.isOverdue()) {
        throw new RefusedException("bus is closed");
      }
      refuseIfLate(next);
      TopicOptions there = requireTopic();
      long beganNanos = sentNanos;
      bus.clients()
          .producer()
          .send(
              toRecord(next.outgoing(), there),
              (stored, failure) -> complete(next.future(), beganNanos, stored, failure));
    } catch (RefusedException e) {
      bus.complete(next.future(), null, e);
    } catch (OperationException e) {
      // A query about the topic has failed, so the producer has not seen the message.
      outage = e;
      bus.complete(next.future(), null, notSent(e));
    } catch (Throwable e) {
      // The application has closed the producer, or the client lacks a class, such as a codec.
      bus.complete(next.future(), null, new RefusedException("producer rejects messages: " + e, e));
    }
  }

  /** During an outage each message would otherwise add its time-out to those before it. */
  private void refuseIfLate(Waiting next) {
    Throwable cause = outage;
    if (cause != null && bus.nowNanos() - next.addedNanos() >= bus.options().timeout().toNanos()) {
      throw notSent(cause);
    }
  }

  private RefusedException notSent(Throwable cause) {
    return new RefusedException(
        "message for topic " + topic + " was not sent: " + cause.getMessage(), cause);
  }

  private TopicOptions requireTopic() {
    long now = bus.nowNanos();
    TopicOptions there = options;
    if (there == null) {
      there = ask(now);
    } else {
      long silence = now - answeredNanos;
      boolean unanswered = sentNanos - answeredNanos > STEP_NANOS;
      if (silence > PAUSE_NANOS || (silence > DOUBT_NANOS && unanswered)) {
        if (!bus.topics().mayExist(topic, Duration.ofSeconds(1))) {
          there = ask(now);
        }
        answeredNanos = bus.nowNanos();
      }
    }
    if (now - sentNanos > SENT_STEP_NANOS) {
      sentNanos = now;
    }
    return there;
  }

  private TopicOptions ask(long now) {
    TopicOptions there = bus.topics().ask(topic).orElse(null);
    options = there;
    askedNanos = now;
    answeredNanos = now;
    if (there == null) {
      outbox.remove(this);
      throw KafkaTopicCatalog.missing(topic);
    }
    return there;
  }

  private ProducerRecord<byte[], byte[]> toRecord(
      ProducerOutbox.Outgoing outgoing, TopicOptions there) {
    try {
      return outgoing.toRecord(name, there);
    } catch (RefusedException e) {
      long now = bus.nowNanos();
      if (now - askedNanos < DOUBT_NANOS) {
        throw e;
      }
      // Kafka's tools may have changed the topic.
      return outgoing.toRecord(name, ask(now));
    }
  }

  private void complete(
      CompletableFuture<Receipt> future,
      long beganNanos,
      RecordMetadata stored,
      Exception failure) {
    if (failure != null) {
      // The topic may be gone, or have other options by now.
      options = null;
      if (failure instanceof RetriableException) {
        outage = failure;
      }
      bus.complete(future, null, KafkaExceptionMapper.ofSending(failure));
      return;
    }
    if (outage != null) {
      outage = null;
    }
    // The producer's thread limits the throughput, so it reads the clock for few messages.
    if (beganNanos != lastBeganNanos) {
      lastBeganNanos = beganNanos;
      long now = bus.nowNanos();
      bus.completions().answeredAfter(now - beganNanos);
      if (now - answeredNanos > STEP_NANOS) {
        answeredNanos = now;
      }
    }
    bus.complete(future, new Receipt(stored.partition(), stored.offset(), false), null);
  }
}
