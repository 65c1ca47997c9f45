package io.quorate.compatibility;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.core.pubsub.Delivery;
import io.quorate.core.pubsub.Message;
import io.quorate.core.pubsub.MessageBus;
import io.quorate.core.pubsub.Retention;
import io.quorate.core.pubsub.StartPosition;
import io.quorate.core.pubsub.SubscribeOptions;
import io.quorate.core.pubsub.TopicKind;
import io.quorate.core.pubsub.TopicOptions;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/** A topic with messages in files, and a group that has settled only its even messages. */
final class ClusterMessages {
  private static final String HISTORY = "history";
  private static final String ORDERS = "orders";

  /** The messages exceed a node's share of the writer's heap, so that the oldest move to files. */
  private static final int MESSAGES = 1_280;

  private static final String PADDING = "x".repeat(32 << 10);
  private static final int BATCH = 32;

  /** The group gets half of these before a snapshot, and the others after it. */
  private static final int DELIVERIES = 20;

  private static final SubscribeOptions BILLING =
      SubscribeOptions.group("billing")
          .withStart(StartPosition.EARLIEST)
          .withCredits(2 * DELIVERIES)
          .acknowledgedByHand();

  private ClusterMessages() {}

  static void write(List<Cluster> nodes) throws InterruptedException {
    MessageBus bus = nodes.get(0).topics();
    Retention large = Retention.defaults().withMaxBytes(1L << 30);
    Services.await(bus.create(HISTORY, TopicOptions.of(TopicKind.DURABLE).withRetention(large)));
    Services.await(bus.create(ORDERS, TopicOptions.of(TopicKind.DURABLE)));
    for (int first = 0; first < MESSAGES; first += BATCH) {
      IntStream.range(first, first + BATCH)
          .mapToObj(i -> bus.publish(HISTORY, Message.of(i + PADDING)))
          .toList()
          .forEach(Services::await);
    }
    Map<String, Delivery> held = subscribe(bus);
    for (int i = 0; i < DELIVERIES; i++) {
      if (i == DELIVERIES / 2) {
        for (Cluster node : nodes) {
          Components.retry(() -> node.topics().node().snapshot());
        }
      }
      String order = "order " + i;
      Services.await(bus.publish(ORDERS, Message.of(order)));
      Components.await(() -> held.containsKey(order), order + " is not delivered");
      if (i % 2 == 0) {
        Services.await(held.get(order).ack());
      }
    }
  }

  static void check(MessageBus bus) throws InterruptedException {
    Map<String, Delivery> again = subscribe(bus);
    Set<String> intact = ConcurrentHashMap.newKeySet();
    Services.await(
        bus.subscribe(
            HISTORY,
            SubscribeOptions.defaults().withStart(StartPosition.EARLIEST),
            delivery -> {
              String text = delivery.message().text();
              if (text.endsWith(PADDING)) {
                intact.add(text.substring(0, text.length() - PADDING.length()));
              }
            }));
    for (int i = 0; i < MESSAGES; i++) {
      String number = "" + i;
      Components.await(() -> intact.contains(number), "message " + i + " of the history is lost");
    }
    Set<String> unsettled =
        IntStream.range(0, DELIVERIES)
            .filter(i -> i % 2 == 1)
            .mapToObj(i -> "order " + i)
            .collect(Collectors.toSet());
    Components.await(
        () -> again.keySet().containsAll(unsettled), "an unsettled message is not delivered");
    Components.require(
        again.keySet().equals(unsettled), "settled messages are delivered: " + again.keySet());
    again.values().forEach(delivery -> Services.await(delivery.ack()));
  }

  private static Map<String, Delivery> subscribe(MessageBus bus) {
    Map<String, Delivery> held = new ConcurrentHashMap<>();
    Services.await(
        bus.subscribe(ORDERS, BILLING, delivery -> held.put(delivery.message().text(), delivery)));
    return held;
  }
}
