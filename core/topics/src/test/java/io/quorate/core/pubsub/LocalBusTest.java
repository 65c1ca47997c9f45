package io.quorate.core.pubsub;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.sim.Simulation;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Buses on a broker in their own process. */
class LocalBusTest extends SimulatedBusConformance {
  @Override
  protected List<MessageBus> start(Simulation sim) {
    Environment environment =
        sim.<Environment>node(NodeId.of("a"), started -> started).environment();
    Broker broker = Broker.openInMemory(environment, "main");
    List<MessageBus> buses = new ArrayList<>();
    for (int i = 0; i < 3; i++) {
      BusOptions options = BusOptions.defaults().withName("bus" + i);
      buses.add(MessageBus.open(environment, broker, options));
    }
    return buses;
  }

  @Test
  void no_delivery_begins_after_a_subscriber_has_unsubscribed() {
    await(bus(0).create("t", TopicOptions.of(TopicKind.DURABLE)));
    List<Subscription> subscription = new ArrayList<>();
    List<String> texts = new ArrayList<>();
    subscription.add(
        await(
            bus(1)
                .subscribe(
                    "t",
                    SubscribeOptions.group("g"),
                    delivery -> {
                      texts.add(delivery.message().text());
                      subscription.get(0).unsubscribe();
                    })));
    for (int i = 0; i < 50; i++) {
      bus(0).publish("t", Message.of("" + i));
    }
    sim.run(Duration.ofSeconds(1));
    assertThat(texts).hasSize(1);

    await(
        bus(2)
            .subscribe("t", SubscribeOptions.group("g"), next -> texts.add(next.message().text())));
    until(() -> texts.size() == 50);
    assertThat(texts).doesNotHaveDuplicates();
  }

  @Test
  void a_subscription_ends_if_its_caller_has_stopped_waiting() {
    await(bus(0).create("late", TopicOptions.of(TopicKind.MEMORY)));
    List<Delivery> delivered = new ArrayList<>();
    bus(0).subscribe("late", SubscribeOptions.defaults(), delivered::add).copy().cancel(false);
    pass(Duration.ofSeconds(5));
    await(bus(0).publish("late", Message.of(new byte[1])));
    pass(Duration.ofSeconds(5));
    assertThat(delivered).isEmpty();
  }
}
