package io.quorate.core.pubsub;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.Environment;
import io.quorate.core.EnvironmentOptions;
import io.quorate.core.NodeId;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import org.junit.jupiter.api.Test;

/** Closes buses, brokers and environments in every order, while operations are in progress. */
class ClosingTest {
  private static final NodeId HOST = NodeId.of("host");

  private static <T> T get(CompletableFuture<T> future) throws Exception {
    return future.get(60, TimeUnit.SECONDS);
  }

  private static Environment environment(String node) {
    return Environment.real(EnvironmentOptions.of(NodeId.of(node), "test"));
  }

  private static List<List<Integer>> orders(int count) {
    List<List<Integer>> orders = new ArrayList<>(List.of(List.of()));
    for (int i = 0; i < count; i++) {
      List<List<Integer>> longer = new ArrayList<>();
      for (List<Integer> order : orders) {
        for (int at = 0; at <= order.size(); at++) {
          List<Integer> next = new ArrayList<>(order);
          next.add(at, i);
          longer.add(next);
        }
      }
      orders = longer;
    }
    return orders;
  }

  /** Calls every method of {@code bus} that returns a future. */
  private static Map<String, CompletableFuture<?>> askAll(MessageBus bus) {
    Map<String, CompletableFuture<?>> asked = new TreeMap<>();
    asked.put("publish", bus.publish("t", Message.of("1")));
    asked.put("request", bus.request("t", Message.of("?"), Duration.ofSeconds(30)));
    asked.put("create", bus.create("u", TopicOptions.of(TopicKind.DURABLE)));
    asked.put("dropGroup", bus.dropGroup("t", "g"));
    asked.put("subscribe", bus.subscribe("t", SubscribeOptions.defaults(), delivery -> {}));
    return asked;
  }

  @Test
  void every_future_completes_in_whatever_order_things_are_closed() throws Exception {
    for (List<Integer> order : orders(3)) {
      for (boolean remote : new boolean[] {false, true}) {
        try (Environment host = environment("host")) {
          Broker local = Broker.openInMemory(host, "main");
          BrokerHost.open(host, local, "main");
          Environment node = remote ? environment("node") : host;
          if (remote) {
            node.transport().setPeer(HOST, host.transport().address());
          }
          Broker broker = remote ? Broker.remote(node, HOST, "main", Duration.ofSeconds(3)) : local;
          MessageBus bus = MessageBus.open(node, broker, BusOptions.defaults());
          get(bus.create("t", TopicOptions.of(TopicKind.DURABLE)));
          AtomicReference<Delivery> held = new AtomicReference<>();
          CountDownLatch given = new CountDownLatch(1);
          Subscription subscription =
              get(
                  bus.subscribe(
                      "t",
                      SubscribeOptions.group("g").acknowledgedByHand(),
                      delivery -> {
                        held.set(delivery);
                        given.countDown();
                      }));
          get(bus.publish("t", Message.of("0")));
          assertThat(given.await(60, TimeUnit.SECONDS)).isTrue();

          Map<String, CompletableFuture<?>> before = askAll(bus);
          before.put("drain", subscription.drain(Duration.ofMillis(50)));
          List<AutoCloseable> all = List.of(bus, broker, node);
          for (int each : order) {
            all.get(each).close();
          }
          Map<String, CompletableFuture<?>> after = askAll(bus);
          after.put("ack", held.get().ack());
          after.put("unsubscribe", subscription.unsubscribe());

          for (Map<String, CompletableFuture<?>> asked : List.of(before, after)) {
            asked.forEach((what, future) ->
                assertThat(future.handle((value, failure) -> what))
                    .as("%s, %s, closed in order %s", what, remote ? "remote" : "local", order)
                    .succeedsWithin(Duration.ofSeconds(60)));
          }
        }
      }
    }
  }

  @Test
  void a_bus_that_is_closed_lets_the_job_in_hand_be_finished_and_acknowledged() throws Exception {
    CountDownLatch begun = new CountDownLatch(1);
    List<String> given = new ArrayList<>();
    try (Environment node = environment("node")) {
      Broker broker = Broker.openInMemory(node, "main");
      MessageBus bus = MessageBus.open(node, broker, BusOptions.defaults());
      get(bus.create("jobs", TopicOptions.of(TopicKind.DURABLE).withPartitions(1)));
      CountDownLatch goOn = new CountDownLatch(1);
      Subscription subscription =
          get(
              bus.subscribe(
                  "jobs",
                  SubscribeOptions.group("g"),
                  delivery -> {
                    begun.countDown();
                    goOn.await();
                  }));
      get(bus.publish("jobs", Message.of("in hand")));
      get(bus.publish("jobs", Message.of("waiting")));
      begun.await();
      CompletableFuture<Void> closed = CompletableFuture.runAsync(bus::close);
      long endNanos = System.nanoTime() + Duration.ofMinutes(1).toNanos();
      while (subscription.isOpen()) {
        assertThat(endNanos - System.nanoTime()).as("time left to wait").isPositive();
        Thread.onSpinWait();
      }
      assertThat(closed).isNotDone();
      goOn.countDown();
      get(closed);

      MessageBus next = MessageBus.open(node, broker, BusOptions.defaults().withName("next"));
      CountDownLatch all = new CountDownLatch(1);
      get(
          next.subscribe(
              "jobs",
              SubscribeOptions.group("g"),
              delivery -> {
                given.add(delivery.message().text() + " " + delivery.attempt());
                all.countDown();
              }));
      assertThat(all.await(60, TimeUnit.SECONDS)).isTrue();
      next.close();
    }
    assertThat(given).containsExactly("waiting 1");
  }
}
