package io.quorate.examples.conditions;

import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.pubsub.Broker;
import io.quorate.core.pubsub.BrokerHost;
import io.quorate.core.pubsub.BusOptions;
import io.quorate.core.pubsub.MessageBus;
import io.quorate.core.wal.WalOptions;
import io.quorate.core.wal.WriteAheadLog;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

/** Publishes and subscribes in a client of a durable {@link Broker} on a single node. */
final class DurableBrokerWorkload extends BusWorkload {
  private static final String NAME = "main";

  DurableBrokerWorkload(Cluster cluster) {
    super(cluster);
  }

  @Override
  void start() {
    NodeId host = cluster.victim();
    cluster.await(cluster.start(List.of(host), this::host).apply(host));
    startWorkers(
        List.of(Cluster.CLIENT),
        node -> {
          BusOptions options = BusOptions.defaults();
          return MessageBus.open(node, Broker.remote(node, host, NAME, options.timeout()), options);
        });
  }

  private CompletableFuture<BrokerHost> host(Environment node) {
    return WriteAheadLog.open(node, "topics", node.eventLoop("topics"), WalOptions.of("topics"))
        .thenCompose(log -> Broker.openDurable(node, NAME, log, 1, 64 << 20))
        .thenApply(broker -> BrokerHost.open(node, broker, NAME))
        .whenComplete((host, failure) ->
            cluster.requireSafe(failure == null, "the broker does not open: " + failure));
  }

  @Override
  NodeId publisher(int number) {
    return Cluster.CLIENT;
  }

  @Override
  Optional<Cost> cost() {
    return Optional.of(Cost.trips(1, 0));
  }

  @Override
  boolean survivesOutage() {
    return false;
  }
}
