package io.quorate.consensus.raft.node;

/** Detects that a node leads several busy groups. Owned by the host's loop. */
final class BusyLeaderDetector {
  private static final long RECENT_NANOS = 10_000_000;

  private long lastGroup;

  /** The end of the time for which the last change of {@link #lastGroup} counts. */
  private long untilNanos;

  BusyLeaderDetector(long nowNanos) {
    this.untilNanos = nowNanos;
  }

  /** Records commands for {@code group}; returns whether groups have recently taken turns. */
  boolean proposed(long group, long nowNanos) {
    if (group != lastGroup) {
      lastGroup = group;
      untilNanos = nowNanos + RECENT_NANOS;
    }
    return nowNanos - untilNanos < 0;
  }
}
