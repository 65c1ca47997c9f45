package io.quorate.core.transport.rpc;

import io.quorate.core.NodeId;

/** The checks of peers and of their calls. Thread-safe; its methods must not block. */
public interface PeerGate {
  /** The bytes that this node presents to its peers; at most 512. */
  default byte[] credentials() {
    return new byte[0];
  }

  /**
   * The reason to refuse {@code peer}, whose name and certificate have been checked; empty if there
   * is none.
   *
   * @param credentials empty if the peer has presented none
   * @param incoming true if the peer has made the connection
   */
  default String refusal(NodeId peer, byte[] credentials, boolean incoming) {
    return "";
  }

  /** Returns whether a peer that was admitted with {@code credentials} has proved a copy. */
  default boolean isSuperseded(NodeId peer, byte[] credentials) {
    return false;
  }

  /** Notes that the application has given the address of {@code peer}. */
  default void configured(NodeId peer) {}

  /** Returns whether {@code peer} may connect even if clients have used up the connections. */
  default boolean isPrivileged(NodeId peer) {
    return false;
  }

  /** The reason why {@code peer} may not use {@code service}; empty if there is none. */
  default String refusal(NodeId peer, String service) {
    return "";
  }
}
