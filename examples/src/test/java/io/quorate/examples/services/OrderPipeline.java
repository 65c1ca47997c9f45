package io.quorate.examples.services;

import static io.quorate.core.Blocking.await;

import io.quorate.consensus.coordination.Coordination;
import io.quorate.consensus.raft.Raft;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.consensus.topic.ReplicatedTopics;
import io.quorate.core.*;
import io.quorate.core.codec.Codec;
import io.quorate.core.pubsub.*;
import java.nio.file.Files;
import java.util.*;
import java.util.concurrent.*;

/** Charges each order once, even if it is published or delivered twice. */
final class OrderPipeline {
  final MessageBus bus;
  final ConsistentStore<String, Long> accounts;

  OrderPipeline(Environment node, List<NodeId> members) {
    Raft raft = Raft.open(node);
    bus = ReplicatedTopics.open(raft, "orders", members);
    accounts = Coordination.open(raft, members).store("accounts", Codec.STRING, Codec.LONG);
  }

  /** Writes the new balance and a marker of the order together. An exception means: try again. */
  void charge(Delivery delivery) {
    String customer = delivery.message().key().orElseThrow();
    String[] order = delivery.message().text().split(": ");
    long cents = Long.parseLong(order[1]);
    await(accounts.putIfAbsent(customer, 0L));
    while (await(accounts.get(order[0])).isEmpty()) {
      var balance = await(accounts.get(customer)).orElseThrow();
      await(
          accounts
              .transaction()
              .ifAbsent(order[0])
              .ifVersion(customer, balance.version())
              .put(order[0], cents)
              .put(customer, balance.value() + cents)
              .commit());
    }
  }

  public static void main(String... args) throws Exception {
    List<Environment> nodes = Environment.local(Files.createTempDirectory("nodes"), "a", "b", "c");
    List<NodeId> members = nodes.stream().map(Environment::self).toList();
    var services = nodes.stream().map(node -> new OrderPipeline(node, members)).toList();
    MessageBus bus = services.get(0).bus;
    await(bus.create("orders.failed", TopicOptions.of(TopicKind.DURABLE)));
    Redelivery twice =
        Redelivery.defaults().withMaxDeliveries(2).withDeadLetterTopic("orders.failed");
    await(bus.create("orders", TopicOptions.of(TopicKind.DURABLE).withRedelivery(twice)));
    for (OrderPipeline service : services) {
      await(service.bus.subscribe("orders", SubscribeOptions.group("tills"), service::charge));
    }
    BlockingQueue<Message> failed = new LinkedBlockingQueue<>();
    Subscriber support = letter -> failed.add(letter.message());
    await(bus.subscribe("orders.failed", SubscribeOptions.defaults(), support));

    for (String order : List.of("order-1: 500", "order-1: 500", "order-2: 250", "order-3: free")) {
      await(bus.publish("orders", Message.of(order).withKey("ada")));
    }
    Message letter = failed.take(); // the last order of the customer, so the others are done
    System.out.println(letter.text() + ", " + DeadLetterReason.of(letter).orElseThrow().reason());
    System.out.println(
        "ada owes " + await(services.get(2).accounts.get("ada")).orElseThrow().value());
    nodes.forEach(Environment::close);
  }
}
