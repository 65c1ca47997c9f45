package io.quorate.life;

import io.quorate.consensus.topic.ReplicatedTopics;
import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.pubsub.Delivery;
import io.quorate.core.pubsub.SubscribeOptions;
import io.quorate.core.rights.AccessRules;
import io.quorate.core.rights.PeerAuthorizer;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.IntSupplier;
import java.util.random.RandomGenerator;

/**
 * A client outside the cluster, whose grant is revoked again and again in every second life. It
 * must get no order that is published five seconds after the revocation. As a reader it tries to
 * join the shop's own group, whose check would miss the orders that it takes.
 */
final class PartnerWorkload {
  private static final NodeId PARTNER = NodeId.of("partner");

  private final Life life;
  private final IntSupplier orders;
  private final Map<NodeId, PeerAuthorizer> rights = new TreeMap<>();
  private AccessRules rules = rules("");

  /** The client's machine; null before its first visit. */
  private SimNode<Environment> client;

  private int firstForbiddenOrder;

  /** {@code orders} supplies the number of the next order. */
  PartnerWorkload(Life life, IntSupplier orders) {
    this.life = life;
    this.orders = orders;
  }

  private static AccessRules rules(String grant) {
    return AccessRules.parse("members n*\noperators operator\n" + grant);
  }

  void open(Environment node) {
    rights.put(node.self(), PeerAuthorizer.of(node));
    PeerAuthorizer.of(node).use(rules);
  }

  private void grant(String grant) {
    rules = rules(grant);
    rights.values().forEach(node -> node.use(rules));
  }

  /** Begins a visit of the client, unless one is in progress. */
  void work(Shop shop, RandomGenerator random) {
    boolean writes = random.nextBoolean();
    life.simulation()
        .at(
            Duration.ZERO,
            () -> {
              if (client == null || !client.isRunning()) {
                visit(shop.cluster.environment().self(), writes);
              }
            });
  }

  private void visit(NodeId member, boolean writes) {
    Simulation simulation = life.simulation();
    client = client == null ? simulation.node(PARTNER, environment -> environment) : client;
    client.restart();
    firstForbiddenOrder = Integer.MAX_VALUE;
    grant("client partner " + (writes ? "write" : "read") + " topic/orders");
    ReplicatedTopics.remote(client.environment(), "quorate-topics", List.of(member))
        .subscribe("orders", SubscribeOptions.group(writes ? "partners" : "tills"), this::received);
    if (life.seed() / 4 % 2 == 0) {
      simulation.at(Duration.ofSeconds(5), () -> grant(""));
      simulation.at(Duration.ofSeconds(10), () -> firstForbiddenOrder = orders.getAsInt());
    }
    simulation.at(Duration.ofSeconds(15), client::kill);
  }

  private void received(Delivery order) {
    life.occurred.accept("delivery to a client", 1);
    if (Integer.parseInt(order.message().text().substring(1)) >= firstForbiddenOrder) {
      life.fail(Check.DATA, "a client receives orders five seconds after its grant was revoked");
    }
  }
}
