package io.quorate.consensus.coordination;

import java.util.ArrayDeque;
import java.util.Deque;

/**
 * The permits of one process that still count as used, in about a hundred sums. Serves fairness
 * only: the store enforces the limit. Not thread-safe.
 */
final class RecentPermitUsage {
  private record Sum(long beganNanos, long permits) {}

  private final long keptNanos;
  private final Deque<Sum> sums = new ArrayDeque<>();
  private long total;

  RecentPermitUsage(long keptNanos) {
    this.keptNanos = keptNanos;
  }

  void add(long permits, long nowNanos) {
    if (permits == 0) {
      return;
    }
    total += permits;
    if (sums.isEmpty() || nowNanos - sums.getLast().beganNanos() > keptNanos / LimitKeys.SLOTS) {
      sums.addLast(new Sum(nowNanos, permits));
    } else {
      Sum last = sums.removeLast();
      sums.addLast(new Sum(last.beganNanos(), last.permits() + permits));
    }
  }

  /** Drops the sums that no longer count at {@code nowNanos}. */
  void expire(long nowNanos) {
    while (!sums.isEmpty() && nowNanos - sums.getFirst().beganNanos() >= keptNanos) {
      total -= sums.removeFirst().permits();
    }
  }

  long total() {
    return total;
  }
}
