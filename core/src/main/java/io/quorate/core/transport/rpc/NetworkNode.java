package io.quorate.core.transport.rpc;

import io.quorate.core.Clock;
import io.quorate.core.Metrics;
import io.quorate.core.NodeId;
import io.quorate.core.argument.Text;
import java.util.Objects;
import java.util.random.RandomGenerator;

/**
 * The identity of a node on the network, and its resources.
 *
 * @param self the node
 * @param cluster the name of its cluster; only nodes of the same cluster talk to each other
 * @param loops how many event loops to run; 1 to 1,024
 * @param clock the node's
 * @param metrics the node's
 * @param random randomness for back-off and nonces
 * @param gate admits the peers
 */
public record NetworkNode(
    NodeId self,
    String cluster,
    int loops,
    Clock clock,
    Metrics metrics,
    RandomGenerator random,
    PeerGate gate) {
  public NetworkNode {
    Objects.requireNonNull(self, "self");
    Text.requireName("cluster", cluster);
    if (loops < 1 || loops > 1_024) {
      throw new IllegalArgumentException("loops must be 1 to 1024, was " + loops);
    }
    Objects.requireNonNull(clock, "clock");
    Objects.requireNonNull(metrics, "metrics");
    Objects.requireNonNull(random, "random");
    Objects.requireNonNull(gate, "gate");
  }
}
