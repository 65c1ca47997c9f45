package io.quorate.examples.firstprograms;

import static io.quorate.core.Blocking.await;

import io.quorate.consensus.raft.Raft;
import io.quorate.consensus.topic.ReplicatedTopics;
import io.quorate.core.*;
import io.quorate.core.pubsub.*;
import java.nio.file.Files;
import java.util.*;
import java.util.concurrent.*;

/** A client outside the group gets all orders, although the member that sends them ends. */
final class OutsideClient {
  public static void main(String... args) throws Exception {
    var nodes = Environment.local(Files.createTempDirectory("nodes"), "a", "b", "c", "client");
    List<NodeId> members = nodes.stream().limit(3).map(Environment::self).toList();
    for (Environment member : nodes.subList(0, 3)) {
      ReplicatedTopics.open(Raft.open(member), "shop", members);
    }
    // The client knows only a at first, and learns the other members from it.
    MessageBus bus = ReplicatedTopics.remote(nodes.get(3), "shop", members.subList(0, 1));
    await(bus.create("orders", TopicOptions.of(TopicKind.DEDUP)));
    BlockingQueue<String> orders = new LinkedBlockingQueue<>();
    Subscriber biller = order -> orders.add(order.message().text());
    await(bus.subscribe("orders", SubscribeOptions.group("billing"), biller));
    for (int i = 1; i <= 100; i++) {
      await(bus.publish("orders", Message.of("order " + i)));
      if (i == 50) nodes.get(0).close();
    }
    Set<String> billed = new HashSet<>(); // an order in hand may be repeated
    while (billed.size() < 100) {
      billed.add(orders.take());
    }
    System.out.println(billed.size() + " orders");
    nodes.forEach(Environment::close);
  }
}
