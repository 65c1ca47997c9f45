package io.quorate.consensus.raft.node;

import io.quorate.core.EventLoop;
import java.util.Collection;
import java.util.List;
import java.util.function.BooleanSupplier;

/**
 * Makes all groups of a node take snapshots while its disk is full. Deleted and overwritten data
 * takes space until a snapshot replaces the log, and a log that accepts no new data never grows
 * enough for one. Idle groups take part, since they share the log's files with the others. Owned by
 * the host's loop.
 */
final class DiskRelief {
  private static final long FIRST_PAUSE_NANOS = 125_000_000L;

  /** A snapshot that does not fit uses all free space for a moment, so attempts become rarer. */
  private static final long MAX_PAUSE_NANOS = 16_000_000_000L;

  private final EventLoop loop;
  private final Collection<RaftDriver<?, ?>> groups;
  private final BooleanSupplier full;

  /** The next attempt; null while the disk has room. */
  private EventLoop.Timer next;

  /** {@code groups} is a live view of the node's groups. */
  DiskRelief(EventLoop loop, Collection<RaftDriver<?, ?>> groups, BooleanSupplier full) {
    this.loop = loop;
    this.groups = groups;
    this.full = full;
  }

  /** Begins if the disk is full, and ends once it has room. */
  void check() {
    if (full.getAsBoolean()) {
      if (next == null) {
        attemptAfter(FIRST_PAUSE_NANOS);
      }
    } else if (next != null) {
      next.cancel();
      next = null;
    }
  }

  private void attemptAfter(long pauseNanos) {
    next =
        loop.schedule(
            pauseNanos,
            () -> {
              next = null;
              if (full.getAsBoolean()) {
                attemptAfter(Math.min(2 * pauseNanos, MAX_PAUSE_NANOS));
                List.copyOf(groups).stream()
                    .filter(RaftDriver::isRunning)
                    .forEach(group -> group.snapshots().freeLog());
              }
            });
  }
}
