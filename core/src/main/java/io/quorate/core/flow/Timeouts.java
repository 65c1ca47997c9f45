package io.quorate.core.flow;

import io.quorate.core.Clock;
import io.quorate.core.NodeId;
import io.quorate.core.OperationException;
import java.time.Duration;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;

/**
 * The time-outs of a small request that is repeated, with a {@link RoundTrip} for each slow peer. A
 * peer that is connected therefore gets as much time as it needs. Thread-safe.
 */
public final class Timeouts {
  private final Clock clock;
  private final long minNanos;

  /** The peers whose time-out is above the minimum. */
  private final Map<NodeId, RoundTrip> slow = new TreeMap<>();

  /** Creates time-outs of at least {@code min}, which is a second or more. */
  public Timeouts(Clock clock, Duration min) {
    this.clock = clock;
    this.minNanos = min.toNanos();
  }

  /** Calls {@code request} with the present time-out of {@code peer}, and returns its result. */
  public <T> CompletableFuture<T> ask(
      NodeId peer, Function<Duration, CompletableFuture<T>> request) {
    long timeoutNanos = timeoutNanos(peer);
    long sentNanos = clock.monotonicNanos();
    return request
        .apply(Duration.ofNanos(timeoutNanos))
        .whenComplete(
            (answer, failure) ->
                ended(peer, clock.monotonicNanos() - sentNanos, timeoutNanos, failure));
  }

  /** The time-out of the next request to {@code peer}. */
  public synchronized long timeoutNanos(NodeId peer) {
    RoundTrip known = slow.get(peer);
    return known == null ? minNanos : known.timeoutNanos();
  }

  private synchronized void ended(NodeId peer, long nanos, long timeoutNanos, Throwable failure) {
    RoundTrip roundTrip = slow.computeIfAbsent(peer, id -> new RoundTrip(minNanos));
    // Timers may fire slightly early by this clock.
    if (failure == null || nanos < timeoutNanos - timeoutNanos / 16) {
      roundTrip.answered(nanos);
    } else if (!OperationException.hadNoEffect(failure)
        && roundTrip.timeoutNanos() <= timeoutNanos) {
      // Unsent requests say nothing about the peer, and those that time out together count once.
      roundTrip.timedOut();
    }
    if (roundTrip.timeoutNanos() == minNanos) {
      slow.remove(peer);
    }
  }
}
