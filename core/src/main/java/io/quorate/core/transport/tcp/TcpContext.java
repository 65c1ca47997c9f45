package io.quorate.core.transport.tcp;

import io.quorate.core.Clock;
import io.quorate.core.NodeId;
import io.quorate.core.transport.TransportLimits;
import io.quorate.core.transport.TransportOptions;
import io.quorate.core.transport.TransportTimeouts;
import io.quorate.core.transport.rpc.EndpointCarrier;
import io.quorate.core.transport.rpc.PeerGate;
import io.quorate.core.transport.rpc.Services;
import java.util.random.RandomGenerator;

/**
 * The state that all connections of one node share.
 *
 * @param version the newest protocol version that this node speaks
 * @param incarnation grows when the node restarts
 * @param random safe for use by many threads
 */
record TcpContext(
    NodeId self,
    String cluster,
    int version,
    long incarnation,
    TransportOptions options,
    Clock clock,
    RandomGenerator random,
    Services services,
    TransportMetrics metrics,
    TransportWarningLog warnings,
    SparePayloads spares,
    FailedVisits failedVisits,
    PeerGate gate) {

  TransportLimits limits() {
    return options.limits();
  }

  TransportTimeouts timeouts() {
    return options.timeouts();
  }

  /** The introduction of this node. */
  HelloFrame hello(long nonce, long echo) {
    return hello(nonce, echo, 0);
  }

  HelloFrame hello(long nonce, long echo, long features) {
    return new HelloFrame(
        EndpointCarrier.LOWEST_LEVEL,
        version,
        cluster,
        self,
        incarnation,
        limits().maxPayloadBytes(),
        nonce,
        echo,
        features,
        gate.credentials());
  }
}
