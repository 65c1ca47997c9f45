package io.quorate.core.transport.tcp;

import io.netty.channel.Channel;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import java.net.InetSocketAddress;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.RejectedExecutionException;

/**
 * The bulk connections of one transport, and their event loops. The loops start with the first such
 * connection, so that large copies and their encryption delay no other work. Thread-safe.
 */
final class BulkConnections {
  /** The connections to one service of a peer. One alone is limited by the speed of a core. */
  private static final int LANES = Math.clamp(Runtime.getRuntime().availableProcessors() / 2, 2, 6);

  /** A further connection of a peer closes its oldest one, which may be dead. */
  private static final int MAX_ACCEPTED_OF_A_PEER = 64;

  record Route(NodeId peer, InetSocketAddress address, String service) {}

  private record Lane(Route route, int index) {}

  private final TcpContext shared;

  /** Only looked up by key. Each entry belongs to the loop with its index. */
  private final Map<Lane, BulkClient> clients = new ConcurrentHashMap<>();

  // The remaining fields are guarded by this object.
  private final Map<NodeId, Deque<Channel>> accepted = new TreeMap<>();

  /** The first {@link #LANES} loops dial and receive, and the others send. */
  private Optional<NettyLoops> loops = Optional.empty();

  /** The open requests of each lane. */
  private final int[] load = new int[LANES];

  private int nextSender;
  private boolean closed;

  BulkConnections(TcpContext shared) {
    this.shared = shared;
  }

  private synchronized NettyLoop loop(int index) {
    if (closed) {
      throw new RejectedExecutionException("transport is closed");
    }
    if (loops.isEmpty()) {
      String prefix = "quorate-" + shared.self() + "-bulk-";
      loops = Optional.of(new NettyLoops(prefix, 2 * LANES, shared.clock()::monotonicNanos));
    }
    return loops.get().all().get(index);
  }

  /** Sends {@code fetch} on the lane with the fewest open requests. */
  void fetch(ChannelConnector connector, Route route, BulkClient.Fetch fetch) {
    Lane lane = new Lane(route, takeLane());
    fetch.answer().whenComplete((bytes, failure) -> giveLane(lane.index));
    try {
      NettyLoop loop = loop(lane.index);
      loop.execute(() -> fetch(connector, lane, loop, fetch));
    } catch (RejectedExecutionException e) {
      fetch.answer().completeExceptionally(new RefusedException("transport is closed", e));
    }
  }

  private synchronized int takeLane() {
    int best = 0;
    for (int i = 1; i < LANES; i++) {
      best = load[i] < load[best] ? i : best;
    }
    load[best]++;
    return best;
  }

  private synchronized void giveLane(int index) {
    load[index]--;
  }

  private void fetch(
      ChannelConnector connector, Lane lane, NettyLoop loop, BulkClient.Fetch fetch) {
    BulkClient known = clients.get(lane);
    if (known != null) {
      known.fetch(fetch);
      return;
    }
    Route route = lane.route;
    BulkClient client =
        new BulkClient(shared, route.peer, route.service, loop, () -> clients.remove(lane));
    clients.put(lane, client);
    client.fetch(fetch);
    connector.connect(route.address, loop, client.handshake(), (why, refused) -> client.close(why));
  }

  /** Moves a connection to a loop for bulk traffic, if its peer may use {@code service}. */
  void accept(AcceptedConnection connection, String service) {
    HelloFrame peer = connection.hello();
    String refusal = shared.gate().refusal(peer.node(), service);
    if (!refusal.isEmpty()) {
      connection.close(CloseReason.HANDSHAKE_REFUSED, refusal);
      return;
    }
    Channel channel = connection.context().channel();
    NettyLoop loop;
    try {
      loop = admit(peer.node(), channel);
    } catch (RejectedExecutionException e) {
      connection.close(CloseReason.CLOSED_HERE, e.getMessage());
      return;
    }
    Admission.proven(channel);
    BulkServer server = new BulkServer(shared, peer, service);
    connection.handOver(server);
    channel.deregister().addListener(left -> move(channel, loop, server));
  }

  private static void move(Channel channel, NettyLoop loop, BulkServer server) {
    // Netty closes a channel that it cannot register.
    loop.netty()
        .register(channel)
        .addListener(moved -> {
          if (moved.isSuccess()) {
            server.begin();
          }
        });
  }

  private synchronized NettyLoop admit(NodeId peer, Channel channel) {
    NettyLoop loop = loop(LANES + nextSender);
    nextSender = (nextSender + 1) % LANES;
    Deque<Channel> its = accepted.computeIfAbsent(peer, none -> new ArrayDeque<>());
    its.add(channel);
    if (its.size() > MAX_ACCEPTED_OF_A_PEER) {
      its.remove().close();
    }
    channel.closeFuture().addListener(gone -> remove(peer, channel));
    return loop;
  }

  private synchronized void remove(NodeId peer, Channel channel) {
    accepted.computeIfPresent(
        peer, (same, its) -> its.remove(channel) && its.isEmpty() ? null : its);
  }

  /** Closes all connections with their loops. */
  void close() {
    Optional<NettyLoops> started;
    synchronized (this) {
      closed = true;
      started = loops;
    }
    started.ifPresent(NettyLoops::close);
    // A connection that was still being made has not noticed the end of its loop.
    clients.values().forEach(client -> client.close("transport is closed"));
  }
}
