package io.quorate.replication.replica;

import io.quorate.core.Clock;
import io.quorate.core.EventLoop;
import io.quorate.core.NodeId;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;

/**
 * Lets a replica receive missing cells from one source at a time. Hints, its own comparisons and
 * those of its peers would otherwise send the same cells over its link at once.
 *
 * <p>A source that delivers more than 256 KiB a second takes precedence for its set of nodes, and
 * hints take precedence for all sets. Other sources wait before each piece. That wait is limited,
 * so no source is starved. Owned by the event loop.
 */
final class RepairSourceArbiter {
  /** The longest wait of one piece; below the shortest time-out of a push. */
  private static final long MAX_WAIT_NANOS = 2_000_000_000L;

  private static final long POLL_NANOS = 50_000_000;

  /** A delivery earns credit that drains in real time, up to a limit. */
  private static final long CREDIT_NANOS_PER_BYTE = 1_000_000_000L / (256 << 10);

  private static final long MAX_CREDIT_NANOS = 1_000_000_000L;
  private static final Feed HINTS = new Feed(List.of(), "hints");

  private final EventLoop loop;
  private final Clock clock;

  /** The time at which the credit of each feed has drained. */
  private final Map<Feed, Long> drainedNanos = new LinkedHashMap<>();

  /** The feed that takes precedence for each set, for as long as it is busy. */
  private final Map<List<NodeId>, Feed> first = new LinkedHashMap<>();

  private record Feed(List<NodeId> set, Object source) {}

  RepairSourceArbiter(EventLoop loop, Clock clock) {
    this.loop = loop;
    this.clock = clock;
  }

  /** Records a hint that this replica has accepted. */
  void hintArrived(int bytes) {
    credit(HINTS, bytes);
  }

  /** Records cells of {@code set} from {@code source}: a peer that pushes, or an exchange. */
  void arrived(List<NodeId> set, Object source, int bytes) {
    Feed feed = new Feed(set, source);
    first.values().removeIf(other -> !isBusy(other));
    credit(feed, bytes);
    first.putIfAbsent(set, feed);
  }

  private void credit(Feed feed, int bytes) {
    long nowNanos = clock.monotonicNanos();
    drainedNanos.values().removeIf(nanos -> nanos - nowNanos < 0);
    long creditNanos = drainedNanos.getOrDefault(feed, nowNanos) - nowNanos;
    drainedNanos.put(
        feed, nowNanos + Math.min(MAX_CREDIT_NANOS, creditNanos + bytes * CREDIT_NANOS_PER_BYTE));
  }

  /** Completes when {@code source} may deliver its next piece; at once unless another is busy. */
  CompletableFuture<Void> turn(List<NodeId> set, Object source) {
    CompletableFuture<Void> turn = new CompletableFuture<>();
    await(new Feed(set, source), clock.monotonicNanos() + MAX_WAIT_NANOS, turn);
    return turn;
  }

  private void await(Feed feed, long endNanos, CompletableFuture<Void> turn) {
    if (mustYield(feed) && clock.monotonicNanos() - endNanos < 0) {
      loop.schedule(POLL_NANOS, () -> await(feed, endNanos, turn));
    } else {
      turn.complete(null);
    }
  }

  private boolean mustYield(Feed feed) {
    Feed other = first.getOrDefault(feed.set, feed);
    return isBusy(HINTS) || !other.equals(feed) && isBusy(other);
  }

  private boolean isBusy(Feed feed) {
    Long nanos = drainedNanos.get(feed);
    return nanos != null && nanos - clock.monotonicNanos() > MAX_CREDIT_NANOS / 2;
  }
}
