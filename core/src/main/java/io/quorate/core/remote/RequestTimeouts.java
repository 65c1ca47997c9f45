package io.quorate.core.remote;

import io.quorate.core.Clock;
import io.quorate.core.NodeId;
import io.quorate.core.OperationException;
import io.quorate.core.flow.RoundTripEstimator;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.transport.failure.PeerRefusedException;
import java.time.Duration;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;

/**
 * The time-outs for requests of similar cost. They follow each peer's round trips, and double while
 * requests time out, so a repeated request succeeds over a slow link too. The transport detects
 * dead peers and fails their requests earlier. Thread-safe.
 */
public final class RequestTimeouts {
  static final Duration NO_LIMIT = Duration.ofDays(36_500);

  /** Consecutive time-outs after which a peer no longer counts as slow. */
  private static final int MAX_TIMEOUTS = 3;

  private final Clock clock;
  private final long minNanos;
  private final long maxNanos;

  /** The peers that the transport has not reported as unreachable since their last request. */
  private final Map<NodeId, Peer> peers = new TreeMap<>();

  private static final class Peer {
    final RoundTripEstimator roundTrip;

    /** 0 before the first answer. */
    long shortestNanos;

    /** The time-outs since the last answer or refusal. */
    int timeouts;

    /** True if the last request that has ended was refused by the peer. */
    boolean refused;

    /** Counts all time-outs. Requests that time out together count once. */
    long round;

    Peer(long minNanos) {
      this.roundTrip = new RoundTripEstimator(minNanos);
    }
  }

  /** Creates time-outs of at least {@code min}. */
  public RequestTimeouts(Clock clock, Duration min) {
    this(clock, min, NO_LIMIT);
  }

  /** Creates time-outs from {@code min} to {@code max}. */
  public RequestTimeouts(Clock clock, Duration min, Duration max) {
    this.clock = clock;
    this.minNanos = nanosOf(min);
    this.maxNanos = nanosOf(max);
  }

  /** At most a century, so that deadlines can be compared. */
  static long nanosOf(Duration timeout) {
    return (timeout.compareTo(NO_LIMIT) > 0 ? NO_LIMIT : timeout).toNanos();
  }

  /** Calls {@code request} with the present time-out of {@code to}, and returns its result. */
  public <T> CompletableFuture<T> ask(NodeId to, Function<Duration, CompletableFuture<T>> request) {
    Peer peer;
    long round;
    long timeoutNanos;
    synchronized (this) {
      peer = peers.computeIfAbsent(to, id -> new Peer(minNanos));
      round = peer.round;
      timeoutNanos = timeoutNanos(to);
    }
    long sentNanos = clock.monotonicNanos();
    // Callers get the later stage, so that they see the measurement of their own request.
    return request
        .apply(Duration.ofNanos(timeoutNanos))
        .whenComplete((answer, failure) -> {
          long nanos = clock.monotonicNanos() - sentNanos;
          if (failure == null || FailureInspector.cause(failure) instanceof PeerRefusedException) {
            responded(to, peer, nanos, failure != null);
          } else if (nanos >= timeoutNanos - timeoutNanos / 16) {
            // Timers may fire slightly early by this clock.
            timedOut(peer, round, !OperationException.hadNoEffect(failure));
          } else {
            remove(to);
          }
        });
  }

  private synchronized void responded(NodeId to, Peer peer, long nanos, boolean refused) {
    peer.roundTrip.answered(nanos);
    peer.shortestNanos = peer.shortestNanos == 0 ? nanos : Math.min(peer.shortestNanos, nanos);
    peer.timeouts = 0;
    peer.refused = refused;
    peers.putIfAbsent(to, peer);
  }

  private synchronized void timedOut(Peer peer, long round, boolean wasSent) {
    if (peer.round == round) {
      peer.round++;
      peer.timeouts++;
      peer.refused = false;
      // A request that never left says nothing about the round trip.
      if (wasSent) {
        peer.roundTrip.timedOut();
      }
    }
  }

  /** The lower limit of all time-outs. */
  public Duration min() {
    return Duration.ofNanos(minNanos);
  }

  /** The time-out of the next request to {@code to}. */
  public synchronized long timeoutNanos(NodeId to) {
    Peer peer = peers.get(to);
    return Math.min(maxNanos, peer == null ? minNanos : peer.roundTrip.timeoutNanos());
  }

  /**
   * Returns whether a failed request to {@code to} may only have needed more time: the peer has
   * neither refused it nor been reported as unreachable, and longer time-outs are still to be
   * tried.
   */
  public synchronized boolean mayBeSlow(NodeId to) {
    Peer peer = peers.get(to);
    return peer != null && !peer.refused && peer.timeouts < MAX_TIMEOUTS;
  }

  /** The shortest round trip to {@code to} so far; 0 before its first answer. */
  public synchronized long shortestNanos(NodeId to) {
    Peer peer = peers.get(to);
    return peer == null ? 0 : peer.shortestNanos;
  }

  /** Drops the measurements of a peer that has left or is unreachable. */
  public synchronized void remove(NodeId peer) {
    peers.remove(peer);
  }
}
