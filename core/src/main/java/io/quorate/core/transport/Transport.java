package io.quorate.core.transport;

import io.quorate.core.EventLoop;
import io.quorate.core.NodeId;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

/**
 * Carries messages between the nodes of one cluster. Safe for use by many threads.
 *
 * <p>A component opens an {@link Endpoint} under the name of its service; messages go to the
 * endpoint of the same name on another node. Between two nodes, one-way messages of one service
 * arrive in the order sent, or not at all; there is no promise that any one arrives. Connections
 * are made when first needed, kept, and made again with a jittered back-off after they break.
 *
 * <p>To replace TCP, implement {@link Wire}, which is much smaller. A {@code Cluster} also accepts
 * an environment with another implementation of this interface, including its default methods. The
 * cluster suggests the founders' addresses to it, and adds a handshake that refuses foreign nodes.
 * The implementation must prove the ids of its peers, and report each {@linkplain
 * Handler#onDisconnected disconnection}.
 *
 * <p>With the built-in transport, a restarted node also tries the addresses that are stored in its
 * data directory. The address of a crashed node is dropped after three hours. Slow DNS delays only
 * the connections to that name.
 *
 * <p>Another implementation must also bound its queues. An environment that returns the transport
 * of another one must forward all methods to it, or the cluster refuses it. Open further components
 * on the cluster or on {@code cluster.environment()}, since only those enforce access control and
 * refuse other clusters.
 *
 * <p>A node that returns at another IP address is found within a second. If its peers know it by a
 * host name, the JVM's DNS cache adds up to 30 s; {@code -Dsun.net.inetaddr.ttl=2} shortens that.
 *
 * <p>The built-in transport uses native epoll if {@code netty-transport-native-epoll} is present in
 * the same version as the other Netty jars, and otherwise NIO. On the module path, epoll also needs
 * {@code --add-modules} with {@code io.netty.transport.classes.epoll} and {@code
 * io.netty.transport.epoll.linux.x86_64}.
 */
public interface Transport {
  /** The node whose messages this transport carries. */
  NodeId self();

  /** Where this node accepts its peers, with the port that was really bound. */
  Address address();

  /**
   * Says where {@code peer} is to be reached from here; replaces what was said before and drops a
   * connection to the former address. Messages to a node that was never named are refused.
   *
   * @throws IllegalArgumentException if {@code peer} is this node, which needs no network to itself
   */
  void setPeer(NodeId peer, Address address);

  /**
   * As {@link #setPeer}, for a peer that may be reached only at {@code address}, such as through a
   * proxy. The built-in transport then ignores {@linkplain #suggestPeer suggestions} for the peer,
   * including its own announcements, until {@link #setPeer} is called.
   *
   * @since 0.5.0
   */
  default void pinPeer(NodeId peer, Address address) {
    setPeer(peer, address);
  }

  /**
   * Notes where {@code peer} is said to be, for what finds peers by itself. It counts if nobody has
   * {@linkplain #setPeer set} an address; one that was set is tried again after it.
   */
  default void suggestPeer(NodeId peer, Address address) {
    if (!peer.equals(self())) {
      setPeer(peer, address);
    }
  }

  /**
   * Connects to {@code address} and {@linkplain #suggestPeer records} the nodes there, for callers
   * that know addresses but no ids. All addresses that a name has are tried.
   *
   * @return the other nodes that are there, sorted; it completes on an event loop and does not fail
   */
  default CompletableFuture<List<NodeId>> meet(Address address) {
    return CompletableFuture.completedFuture(List.of());
  }

  /** The reasons why the latest calls of {@link #meet} found no node; empty if there are none. */
  default String failedVisits() {
    return "";
  }

  /**
   * Withdraws what {@link #suggestPeer} has noted, since {@code peer} has left. An address that was
   * {@linkplain #setPeer set} stays, and so does one that is still in use.
   */
  default void forgetPeer(NodeId peer) {}

  /**
   * Where other nodes reach this one: {@link #address}, unless that means all addresses of this
   * machine. Then it is the one from which this node reaches its peers, once that is known.
   */
  default Address advertised() {
    return address();
  }

  /**
   * Accepts the connection of {@code peer} even if other nodes have used up {@link
   * TransportLimits#maxConnections}. Components call this for their members, so that clients cannot
   * lock out a member that restarts. Idempotent; lasts until {@link #removePeer}.
   */
  default void reserveConnection(NodeId peer) {}

  /**
   * Returns whether one message from {@code peer} has been arriving for 50 ms or longer, and is
   * still making progress. The peer is then alive, although its heartbeats wait behind the message.
   *
   * @since 0.2.0
   */
  default boolean isReceivingSlowly(NodeId peer) {
    return false;
  }

  /** The end of the validity of this node's certificate; empty without TLS. */
  default Optional<Instant> certificateExpiry() {
    return Optional.empty();
  }

  /** Returns whether only processes of this machine can connect to this node. */
  default boolean isLocal() {
    return false;
  }

  /** Forgets {@code peer}: closes connections to it; pending requests to it fail. */
  void removePeer(NodeId peer);

  /**
   * Opens the endpoint of {@code service} on this node. Messages, completions and notices of this
   * endpoint run on {@code loop}.
   *
   * @param service a {@linkplain io.quorate.core.NodeId name}
   * @throws IllegalStateException if the service is open already, or the transport is closed
   */
  Endpoint open(String service, EventLoop loop, Handler handler);
}
