package io.quorate.core.transport.rpc;

import io.quorate.core.Clock;
import io.quorate.core.NodeId;
import io.quorate.core.transport.Endpoint;

/** Functions that a {@link ServiceEndpoint} needs from its transport. Thread-safe. */
public interface EndpointCarrier extends PeerCheckingTransport {
  /**
   * The {@linkplain Endpoint#level level} of the previous release, 0.4.0. The handshake refuses
   * peers that speak only lower levels.
   */
  int LOWEST_LEVEL = 4;

  /** The newest level of this release. A release that adds a kind of message raises it by one. */
  int NEWEST_LEVEL = 5;

  /** A request of this single byte asks for the newest level, which follows it in the answer. */
  byte LEVEL_PROBE = -1;

  /** See {@link io.quorate.core.transport.Transport#isReceivingSlowly}. */
  long SLOW_FRAME_NANOS = 50_000_000;

  boolean send(ServiceEndpoint from, NodeId to, byte[] payload);

  /** Takes over {@code request}, whose future it completes in every case. */
  void request(OutgoingRequest request);

  /** Called when the caller has cancelled {@code request}, whose future is complete. */
  void cancel(OutgoingRequest request);

  boolean isWritable(NodeId to);

  /** See {@link Endpoint#isCrowded}. */
  default boolean isCrowded(NodeId to) {
    return false;
  }

  /** Fails the requests of {@code endpoint}, which has closed. */
  void closed(ServiceEndpoint endpoint);

  int maxPayloadBytes();

  /** See {@link Endpoint#level}. */
  int level(NodeId peer);

  /** See {@link Endpoint#flush}. */
  default void flush() {}

  /** See {@link Endpoint#array}. */
  default byte[] array(int bytes) {
    return new byte[bytes];
  }

  /** See {@link Endpoint#recycle}. */
  default void recycle(byte[] payload) {}

  Clock clock();

  /** The reason why {@code peer} may not use {@code service}; empty if there is none. */
  String refusal(NodeId peer, String service);
}
