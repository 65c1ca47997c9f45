package io.quorate.consensus.raft.node;

import io.quorate.core.EventLoop;
import java.util.ArrayList;
import java.util.List;
import java.util.function.LongPredicate;
import java.util.function.LongSupplier;

/**
 * Calls the groups of a node that are awake at regular intervals, with one timer for all. If the
 * calls take long, the intervals become longer, so that messages are still handled on an overloaded
 * machine. Owned by the host's loop.
 */
final class GroupTicker {
  /** The least time between two rounds of calls, in multiples of the time for one round. */
  private static final int REST = 3;

  private final EventLoop loop;
  private final LongSupplier clock;
  private final long intervalNanos;
  private List<LongPredicate> groups = new ArrayList<>();
  private boolean running;

  GroupTicker(EventLoop loop, LongSupplier clock, long intervalNanos) {
    this.loop = loop;
    this.clock = clock;
    this.intervalNanos = intervalNanos;
  }

  long intervalNanos() {
    return intervalNanos;
  }

  /**
   * Calls {@code group} with the time, now and at each interval, until a call returns false. The
   * group must not be added again before that.
   */
  void add(LongPredicate group) {
    try {
      call(group, clock.getAsLong());
    } finally {
      if (!running && !groups.isEmpty()) {
        running = true;
        loop.schedule(intervalNanos, this::callAll);
      }
    }
  }

  private void callAll() {
    long begunNanos = clock.getAsLong();
    RuntimeException failure = null;
    List<LongPredicate> due = groups;
    groups = new ArrayList<>(due.size());
    for (LongPredicate group : due) {
      try {
        call(group, begunNanos);
      } catch (RuntimeException e) {
        failure = e;
      }
    }
    running = !groups.isEmpty();
    if (running) {
      long tookNanos = clock.getAsLong() - begunNanos;
      loop.schedule(Math.max(intervalNanos, REST * tookNanos), this::callAll);
    }
    if (failure != null) {
      throw failure;
    }
  }

  /** Calls {@code group}, and keeps it for the next round unless it returns false. */
  private void call(LongPredicate group, long nowNanos) {
    boolean again = true;
    try {
      again = group.test(nowNanos);
    } finally {
      if (again) {
        groups.add(group);
      }
    }
  }
}
