package io.quorate.consensus.raft;

import io.quorate.core.argument.DurationClamp;
import java.time.Duration;

/**
 * The required freshness of a read.
 *
 * <p>On a user's state machine, a majority of the machines must answer a linearizable read. With a
 * node down, one long query therefore delays these reads on all nodes. After a command has thrown,
 * reads with a lease wait for the comparison too.
 */
public sealed interface Read {
  /**
   * Sees everything that was acknowledged before the read began. Costs a round trip to a majority,
   * shared by all concurrent reads. On a user's state machine, a read after new commands costs a
   * second one, in which a majority confirms which commands threw.
   */
  Read LINEARIZABLE = new Linearizable(false);

  /**
   * As {@link #LINEARIZABLE}, but the leader answers at once while a majority has promised not to
   * elect another one. Requires clocks that differ by less than a quarter of the election time-out
   * during a lease. The monotonic clock may stop while a machine is suspended or migrated: when it
   * resumes, a former leader can return stale values until its lease ends.
   */
  Read LEASE = new Linearizable(true);

  /** The state that this node has applied so far, however old. */
  Read LOCAL = new AtLeast(0);

  /** State that holds all up to {@code index}: one's own writes, for instance. */
  static Read atLeast(long index) {
    return new AtLeast(index);
  }

  /**
   * Reads what this node has applied, if it has heard from a leader within {@code bound}; otherwise
   * the read is refused. A node that is catching up first applies the entries that the leader had
   * committed by then.
   */
  static Read stale(Duration bound) {
    return new Stale(bound);
  }

  /** Confirmed by a majority, or by a lease. */
  record Linearizable(boolean lease) implements Read {}

  /** Waits until {@code index} is applied here. */
  record AtLeast(long index) implements Read {
    public AtLeast {
      if (index < 0) {
        throw new IllegalArgumentException("index must not be negative, was " + index);
      }
    }
  }

  /** Only while the leader was heard within {@code bound}. */
  record Stale(Duration bound) implements Read {
    public Stale {
      bound = DurationClamp.countable(bound);
      if (bound.isNegative() || bound.isZero()) {
        throw new IllegalArgumentException("bound must be more than 0, was " + bound);
      }
    }
  }
}
