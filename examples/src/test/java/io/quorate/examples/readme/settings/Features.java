package io.quorate.examples.readme.settings;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.sharded.ShardOptions;
import io.quorate.consensus.sharded.ShardedStore;
import io.quorate.core.codec.Codec;
import io.quorate.core.pubsub.Broker;
import io.quorate.core.pubsub.BusOptions;
import io.quorate.core.pubsub.Message;
import io.quorate.core.pubsub.MessageBus;
import io.quorate.core.pubsub.TopicKind;
import io.quorate.core.pubsub.TopicOptions;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.List;

/** One node with a topic of orders, and a store with the orders of each customer and day. */
public abstract class Features extends OneNodeCluster {
  private static final String ORDER = "order-1,2026-03-02T12:00:00Z,30";

  /** An order of a customer. */
  public record Order(Instant time, double amount) {}

  protected final MessageBus bus =
      MessageBus.open(environment, Broker.openInMemory(environment, "main"), BusOptions.defaults());
  protected final ShardedStore<String, String> days =
      cluster.sharded("days", Codec.STRING, Codec.STRING, ShardOptions.forNodes(1));

  /** Publishes an order twice. */
  protected Features() {
    cluster.ready().join();
    bus.create("orders", TopicOptions.of(TopicKind.DURABLE)).join();
    bus.publish("orders", Message.of(ORDER).withKey("ada")).join();
    bus.publish("orders", Message.of(ORDER).withKey("ada")).join();
  }

  /** The orders of a customer before {@code time}. */
  protected List<Order> ordersBefore(String customer, Instant time) {
    return List.of(new Order(time.minusSeconds(60), 30));
  }

  @Override
  public void after() throws IOException {
    var groups = bus.topics("orders").join().get(0).groups();
    long endNanos = System.nanoTime() + Duration.ofMinutes(1).toNanos();
    while (groups.containsKey("features") && groups.get("features").lag() > 0) {
      assertThat(endNanos - System.nanoTime()).as("time left to wait").isPositive();
      Thread.onSpinWait();
      groups = bus.topics("orders").join().get(0).groups();
    }
    if (!groups.isEmpty()) {
      assertThat(days.get("ada/2026-03-02").join()).map(day -> day.value()).contains(ORDER + "\n");
    }
    super.after();
  }
}
