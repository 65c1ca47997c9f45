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
  private final Endpoint endpoint;
  private final Clock clock;
  private final long minTimeoutNanos;
  private final Map<NodeId, RoundTrip> roundTrips = new TreeMap<>();

  /** Creates a sender for requests of similar cost; no time-out is below {@code minTimeout}. */
  public Requests(Endpoint endpoint, Clock clock, Duration minTimeout) {
    this.endpoint = endpoint;
    this.clock = clock;
    this.minTimeoutNanos = minTimeout.toNanos();
  }

  /** As {@link Endpoint#request}, with the present time-out of {@code peer}. */
  public CompletableFuture<byte[]> send(NodeId peer, byte[] payload) {
    RoundTrip roundTrip = roundTrips.computeIfAbsent(peer, id -> new RoundTrip(minTimeoutNanos));
    long timeoutNanos = roundTrip.timeoutNanos();
    long sentNanos = clock.monotonicNanos();
    CompletableFuture<byte[]> asked =
        endpoint.request(peer, payload, Duration.ofNanos(timeoutNanos));
    asked.whenComplete(
        (answer, failure) -> {
          long nanos = clock.monotonicNanos() - sentNanos;
          // Timers may fire slightly early by this clock.
          boolean timedOut = nanos >= timeoutNanos - timeoutNanos / 16;
          if (failure == null) {
            roundTrip.answered(nanos);
          } else if (!timedOut) {
            // The peer has refused or is unreachable, so a longer wait would not help.
            roundTrips.remove(peer);
          } else if (roundTrip.timeoutNanos() == timeoutNanos) {
            // Requests that time out together double the time-out only once.
            roundTrip.timedOut();
          }
        });
    return asked;
  }
}
