package io.quorate.compatibility;

import io.quorate.core.pubsub.Message;
import io.quorate.core.pubsub.MessageBus;
import io.quorate.core.pubsub.Retention;
import io.quorate.core.pubsub.StartPosition;
import io.quorate.core.pubsub.SubscribeOptions;
import io.quorate.core.pubsub.Subscriber;
import io.quorate.core.pubsub.TopicKind;
import io.quorate.core.pubsub.TopicOptions;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;

/** Replicated topics with messages in files, and scheduled messages in a snapshot and the log. */
final class StoredMessages {
  private static final String HISTORY = "history";
  private static final String REMINDERS = "reminders";
  private static final String TOMORROW = "tomorrow";

  /** The messages exceed a node's share of the writer's heap, so that the oldest move to files. */
  private static final int MESSAGES = 1_280;

  private static final String PADDING = "x".repeat(32 << 10);
  private static final int BATCH = 32;
  private static final int SCHEDULED = 20;

  /** Long enough that the writer ends before the scheduled messages are due. */
  private static final Duration DELAY = Duration.ofSeconds(20);

  private StoredMessages() {}

  static void write(List<Components> nodes) throws InterruptedException {
    MessageBus bus = nodes.get(0).topics;
    Retention large = Retention.defaults().withMaxBytes(1L << 30);
    Services.await(bus.create(HISTORY, TopicOptions.of(TopicKind.DURABLE).withRetention(large)));
    Services.await(bus.create(REMINDERS, TopicOptions.of(TopicKind.DURABLE)));
    for (int first = 0; first < MESSAGES; first += BATCH) {
      List<CompletableFuture<?>> receipts = new ArrayList<>();
      for (int i = first; i < first + BATCH; i++) {
        receipts.add(bus.publish(HISTORY, message("k" + i)));
      }
      receipts.forEach(Services::await);
    }
    schedule(bus, TOMORROW, Instant.now().plus(Duration.ofDays(1)));
    Instant due = Instant.now().plus(DELAY);
    for (int i = 0; i < SCHEDULED; i++) {
      if (i == SCHEDULED / 2) {
        for (Components node : nodes) {
          Components.retry(() -> node.topics.node().snapshot());
        }
      }
      schedule(bus, "k" + i, due);
    }
  }

  private static Message message(String key) {
    return Message.of(key + PADDING).withKey(key);
  }

  private static void schedule(MessageBus bus, String key, Instant due) {
    Services.await(bus.publish(REMINDERS, message(key).withDeliverAt(due)));
  }

  static void check(MessageBus bus) throws InterruptedException {
    read(bus, HISTORY, MESSAGES);
    Map<String, Boolean> reminders = read(bus, REMINDERS, SCHEDULED);
    Components.require(!reminders.containsKey(TOMORROW), "a scheduled message is a day early");
    Services.await(bus.publish(HISTORY, message("new")));
  }

  /** Waits for {@code count} messages; returns for each key whether its payload is intact. */
  private static Map<String, Boolean> read(MessageBus bus, String topic, int count)
      throws InterruptedException {
    Map<String, Boolean> intact = new ConcurrentHashMap<>();
    Subscriber subscriber =
        delivery -> {
          String key = delivery.message().key().orElseThrow();
          intact.put(key, delivery.message().text().equals(key + PADDING));
        };
    SubscribeOptions all = SubscribeOptions.defaults().withStart(StartPosition.EARLIEST);
    Services.await(bus.subscribe(topic, all, subscriber));
    for (int i = 0; i < count; i++) {
      String key = "k" + i;
      Components.await(() -> intact.containsKey(key), key + " of " + topic + " is lost");
      Components.require(intact.get(key), key + " of " + topic + " has another payload");
    }
    return intact;
  }
}
