package io.quorate.replication.calls;

import io.quorate.core.Clock;
import io.quorate.core.NodeId;
import io.quorate.core.flow.RoundTrip;
import io.quorate.core.transport.Endpoint;
import java.time.Duration;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;

/**
 * Sends requests whose time-outs follow each peer's round trips, and double while requests time
 * out. A repeated request therefore succeeds over a slow link too. The transport detects dead peers
 * and fails their requests earlier. Owned by the endpoint's event loop.
 */
public final class Requests {
  /** Consecutive time-outs, each twice as long, after which a peer no longer counts as slow. */
  private static final int MAX_TIMEOUTS = 3;

  private final Endpoint endpoint;
  private final Clock clock;
  private final long minTimeoutNanos;
  private final long maxTimeoutNanos;
  private final Map<NodeId, Peer> peers = new TreeMap<>();

  /** A peer that has neither refused its last request nor been unreachable. */
  private static final class Peer {
    final RoundTrip roundTrip;

    /** 0 before the first answer. */
    long shortestNanos;

    /** The time-outs since the last answer. */
    int timeouts;

    /** Counts all time-outs. Requests that time out together count once. */
    long round;

    Peer(long minTimeoutNanos) {
      this.roundTrip = new RoundTrip(minTimeoutNanos);
    }
  }

  /** Creates a sender for requests of similar cost; no time-out is below {@code minTimeout}. */
  public Requests(Endpoint endpoint, Clock clock, Duration minTimeout) {
    this(endpoint, clock, minTimeout, Calls.NO_LIMIT);
  }

  /** As the other constructor; no time-out is above {@code maxTimeout}. */
  public Requests(Endpoint endpoint, Clock clock, Duration minTimeout, Duration maxTimeout) {
    this.endpoint = endpoint;
    this.clock = clock;
    this.minTimeoutNanos = Calls.nanosOf(minTimeout);
    this.maxTimeoutNanos = Calls.nanosOf(maxTimeout);
  }

  /** As {@link Endpoint#request}, with the present time-out of {@code to}. */
  public CompletableFuture<byte[]> send(NodeId to, byte[] payload) {
    Peer peer = peers.computeIfAbsent(to, id -> new Peer(minTimeoutNanos));
    long timeoutNanos = Math.min(maxTimeoutNanos, peer.roundTrip.timeoutNanos());
    long round = peer.round;
    long sentNanos = nowNanos();
    CompletableFuture<byte[]> asked = endpoint.request(to, payload, Duration.ofNanos(timeoutNanos));
    asked.whenComplete(
        (answer, failure) -> {
          long nanos = nowNanos() - sentNanos;
          // Timers may fire slightly early by this clock.
          boolean timedOut = nanos >= timeoutNanos - timeoutNanos / 16;
          if (failure == null) {
            peer.roundTrip.answered(nanos);
            peer.shortestNanos =
                peer.shortestNanos == 0 ? nanos : Math.min(peer.shortestNanos, nanos);
            peer.timeouts = 0;
            peers.putIfAbsent(to, peer);
          } else if (!timedOut) {
            // The peer has refused or is unreachable, so a longer wait would not help.
            peers.remove(to);
          } else if (peer.round == round) {
            peer.round++;
            peer.timeouts++;
            peer.roundTrip.timedOut();
          }
        });
    return asked;
  }

  /**
   * Returns whether a failed request to {@code to} may only have needed more time: the transport
   * has not reported the peer as unreachable, and longer time-outs are still to be tried. Call this
   * in a later turn of the loop than the failure.
   */
  public boolean mayBeSlow(NodeId to) {
    Peer peer = peers.get(to);
    return peer != null && peer.timeouts < MAX_TIMEOUTS;
  }

  /** The shortest round trip to {@code to} so far; 0 before its first answer. */
  public long shortestNanos(NodeId to) {
    Peer peer = peers.get(to);
    return peer == null ? 0 : peer.shortestNanos;
  }

  /** Drops the measurements of a peer that has left. */
  public void remove(NodeId peer) {
    peers.remove(peer);
  }

  /** Sends a request whose quick answer must not shorten the time-out of the others. */
  CompletableFuture<byte[]> sendUnmeasured(NodeId to, byte[] payload) {
    return endpoint.request(to, payload, Duration.ofNanos(minTimeoutNanos));
  }

  boolean isWritable(NodeId to) {
    return endpoint.isWritable(to);
  }

  boolean isCrowded(NodeId to) {
    return endpoint.isCrowded(to);
  }

  long nowNanos() {
    return clock.monotonicNanos();
  }
}
