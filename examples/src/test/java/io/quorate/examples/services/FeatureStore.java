package io.quorate.examples.services;

import static io.quorate.core.Blocking.await;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.sharded.*;
import io.quorate.core.*;
import io.quorate.core.codec.Codec;
import io.quorate.core.pubsub.*;
import io.quorate.replication.quorum.*;
import java.nio.file.Files;
import java.time.*;
import java.util.*;
import java.util.function.ToDoubleFunction;
import java.util.stream.*;

/**
 * Computes features of customers from their orders: now, and at earlier times for training.
 *
 * <p>To extend it, watch the backlog through the {@code lag} in {@code bus.topics("orders")}, and
 * put a {@code StaleCache} in front of the store for predictions while it is down. To train without
 * the events that arrived after a prediction, filter on {@code timestampMillis()}, the time at
 * which the topic stored the event. To save space, delete the days that no training reads.
 */
final class FeatureStore {
  private static final int WINDOW_DAYS = 7;

  /** An order, published as {@code number,time,amount}. */
  record Order(String number, Instant time, double amount) {
    static Order parse(String line) {
      String[] cells = line.split(",");
      return new Order(cells[0], Instant.parse(cells[1]), Double.parseDouble(cells[2]));
    }
  }

  /** The only definition of each feature. Predictions and training both use it. */
  enum Feature {
    SPENT(orders -> orders.stream().mapToDouble(Order::amount).sum()),
    LARGEST(orders -> orders.stream().mapToDouble(Order::amount).max().orElse(0));

    final ToDoubleFunction<List<Order>> definition;

    Feature(ToDoubleFunction<List<Order>> definition) {
      this.definition = definition;
    }
  }

  /** The values of all features, and the time since the newest order that they contain. */
  record Row(Map<Feature, Double> values, Optional<Duration> age) {}

  final MessageBus bus;
  private final ShardedStore<String, String> days;

  FeatureStore(Cluster node) {
    bus = node.topics();
    days = node.sharded("days", Codec.STRING, Codec.STRING, ShardOptions.forNodes(3));
  }

  private static String key(String customer, Instant time) {
    return customer + "/" + LocalDate.ofInstant(time, ZoneOffset.UTC);
  }

  /** Adds an order to its day, once, even if two subscribers handle the customer at a time. */
  void add(Delivery delivery) {
    String line = delivery.message().text();
    String key = key(delivery.message().key().orElseThrow(), Order.parse(line).time());
    await(days.update(key, day -> withLine(day.orElse(""), line)));
  }

  private static String withLine(String day, String line) {
    return day.lines().anyMatch(line::equals) ? day : day + line + "\n";
  }

  /** The features of a customer as they were just before {@code time}. */
  Row at(String customer, Instant time) {
    Instant start = time.minus(Duration.ofDays(WINDOW_DAYS));
    var reads =
        IntStream.rangeClosed(0, WINDOW_DAYS)
            .mapToObj(day -> days.get(key(customer, start.plus(Duration.ofDays(day)))))
            .toList();
    List<Order> orders =
        reads.stream()
            .flatMap(read -> await(read).stream())
            .flatMap(day -> day.value().lines())
            .map(Order::parse)
            .filter(order -> !order.time().isBefore(start) && order.time().isBefore(time))
            .toList();
    Map<Feature, Double> values = new EnumMap<>(Feature.class);
    Stream.of(Feature.values()).forEach(x -> values.put(x, x.definition.applyAsDouble(orders)));
    Optional<Instant> newest = orders.stream().map(Order::time).max(Comparator.naturalOrder());
    return new Row(values, newest.map(last -> Duration.between(last, time)));
  }

  public static void main(String... args) throws Exception {
    List<Cluster> nodes = Cluster.local(Files.createTempDirectory("nodes"), 3, "a", "b", "c");
    var stores = nodes.stream().map(FeatureStore::new).toList();
    nodes.forEach(node -> await(node.ready()));
    MessageBus bus = stores.get(0).bus;
    await(bus.create("orders", TopicOptions.of(TopicKind.DURABLE)));
    for (FeatureStore store : stores) {
      await(store.bus.subscribe("orders", SubscribeOptions.group("features"), store::add));
    }
    String first = "order-1,2026-03-02T12:00:00Z,30";
    String second = "order-2,2026-03-04T09:00:00Z,12";
    for (String order : List.of(first, second, first)) { // the first one is published twice
      await(bus.publish("orders", Message.of(order).withKey("ada")));
    }
    while (await(bus.topics("orders")).get(0).groups().get("features").lag() > 0) {
      Thread.sleep(10); // the subscribers are still at work
    }

    FeatureStore any = stores.get(2);
    System.out.println("for a prediction: " + any.at("ada", Instant.parse("2026-03-04T10:00:00Z")));
    for (String order : List.of(first, second)) { // what was known before each order
      System.out.println("for training: " + any.at("ada", Order.parse(order).time()));
    }
    nodes.forEach(Cluster::close);
  }
}
