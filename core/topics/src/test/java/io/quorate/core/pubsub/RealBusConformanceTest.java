package io.quorate.core.pubsub;

import io.quorate.core.Environment;
import io.quorate.core.EnvironmentOptions;
import io.quorate.core.NodeId;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Tag;

/** Runs the conformance tests in real time: one bus beside its broker, the others over TCP. */
@Tag("slow")
class RealBusConformanceTest extends RealBusConformance {
  private static final NodeId HOST = NodeId.of("host");

  private final List<Environment> nodes = new ArrayList<>();

  private Environment node(String name) {
    Environment node = Environment.real(EnvironmentOptions.of(NodeId.of(name), "test"));
    nodes.add(node);
    return node;
  }

  @Override
  protected List<MessageBus> start() {
    Environment host = node("host");
    Broker broker = Broker.openInMemory(host, "main");
    BrokerHost.open(host, broker, "main");
    List<MessageBus> buses = new ArrayList<>();
    buses.add(MessageBus.open(host, broker, BusOptions.defaults()));
    for (int i = 1; i < 3; i++) {
      Environment node = node("n" + i);
      node.transport().setPeer(HOST, host.transport().address());
      Broker remote = Broker.remote(node, HOST, "main", Duration.ofSeconds(30));
      buses.add(MessageBus.open(node, remote, BusOptions.defaults()));
    }
    return buses;
  }

  @Override
  protected void end() {
    nodes.forEach(Environment::close);
  }
}
