package io.quorate.kafka;

import io.quorate.core.EventLoop;
import io.quorate.core.IndeterminateException;
import io.quorate.core.pubsub.Delivery;
import io.quorate.core.pubsub.Message;
import io.quorate.core.pubsub.SubscribeOptions;
import io.quorate.core.pubsub.Subscription;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import org.apache.kafka.clients.consumer.ConsumerRecord;

/**
 * Sends requests, and receives their answers through one topic for all buses with the same prefix.
 * Each bus that has sent a request reads the topic, and picks its own answers.
 */
final class KafkaRequestClient {
  private static final String ANSWERS = "quorate-answers";

  private final KafkaBus bus;
  private final EventLoop loop;

  /** The unique identifier of this bus. */
  private final String asker;

  private final AtomicLong numbers = new AtomicLong();
  private final AtomicBoolean checking = new AtomicBoolean();
  private final Map<String, CompletableFuture<Message>> waiting = new ConcurrentHashMap<>();

  /** Guarded by this; null before the first request. */
  private CompletableFuture<Subscription> answers;

  KafkaRequestClient(KafkaBus bus, EventLoop loop, String asker) {
    this.bus = bus;
    this.loop = loop;
    this.asker = asker;
  }

  CompletableFuture<Message> ask(String topic, Message message, Duration deadline) {
    String id = Long.toString(numbers.incrementAndGet());
    CompletableFuture<Message> future = new CompletableFuture<>();
    waiting.put(id, future);
    EventLoop.Timer timer =
        loop.schedule(
            deadline.toNanos(),
            () -> {
              fail(
                  id,
                  new IndeterminateException("no answer from " + topic + " within " + deadline));
              checkTopic();
            });
    future.whenComplete((answer, failure) -> timer.cancel());
    answers()
        .thenCompose(reads ->
            !waiting.containsKey(id)
                ? CompletableFuture.completedFuture(null)
                : bus.outbox()
                    .publish(
                        topic,
                        message,
                        Map.of(KafkaRecordMapper.ASKER, asker, KafkaRecordMapper.ID, id)))
        .whenComplete((stored, failure) -> {
          if (failure != null) {
            fail(id, KafkaExceptionMapper.of("request was not sent", failure));
          }
        });
    return future;
  }

  private void fail(String id, Exception failure) {
    CompletableFuture<Message> future = waiting.remove(id);
    if (future != null) {
      bus.complete(future, null, failure);
    }
  }

  /** Subscribes to the answers before the first request is sent. */
  private synchronized CompletableFuture<Subscription> answers() {
    if (answers == null || hasEnded(answers)) {
      answers =
          bus.onAdmin(this::createTopic)
              .thenCompose(
                  created -> bus.open(ANSWERS, SubscribeOptions.defaults(), this::answered));
    }
    return answers;
  }

  /** Returns whether {@code reader} is the subscription to the answers. */
  boolean readsAnswers(KafkaSubscription reader) {
    return reader.pattern().toString().equals(ANSWERS);
  }

  private Void createTopic() {
    bus.topics().createOwn(ANSWERS, Map.of("retention.ms", "3600000"));
    return null;
  }

  /** Answers may be missing because their topic was deleted: the next request then creates it. */
  private void checkTopic() {
    if (checking.compareAndSet(false, true)) {
      bus.onAdmin(() -> bus.topics().mayExist(ANSWERS, Duration.ofSeconds(1)))
          .whenComplete((exists, failure) -> {
            if (failure == null && !exists) {
              unsubscribe();
            }
            checking.set(false);
          });
    }
  }

  private synchronized void unsubscribe() {
    if (answers != null && answers.isDone() && !hasEnded(answers)) {
      answers.join().close();
    }
  }

  private static boolean hasEnded(CompletableFuture<Subscription> answers) {
    return answers.isCompletedExceptionally() || (answers.isDone() && !answers.join().isOpen());
  }

  private void answered(Delivery delivery) {
    Map<String, String> headers = ((KafkaDelivery) delivery).own();
    if (asker.equals(headers.get(KafkaRecordMapper.ASKER))) {
      CompletableFuture<Message> future = waiting.remove(headers.get(KafkaRecordMapper.ID));
      if (future != null) {
        bus.complete(future, delivery.message(), null);
      }
    }
  }

  /** Sends {@code answer} to the bus that has sent {@code request}. */
  CompletableFuture<Void> answer(ConsumerRecord<byte[], byte[]> request, Message answer) {
    Map<String, String> own =
        Map.of(
            KafkaRecordMapper.ASKER, KafkaRecordMapper.header(request, KafkaRecordMapper.ASKER),
            KafkaRecordMapper.ID, KafkaRecordMapper.header(request, KafkaRecordMapper.ID));
    return bus.after(bus.outbox().publish(ANSWERS, answer, own).thenApply(stored -> null));
  }

  void close() {
    List.copyOf(waiting.keySet())
        .forEach(id -> fail(id, new IndeterminateException("bus was closed")));
  }
}
