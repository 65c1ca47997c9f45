package io.quorate.replication.training.core;

import io.quorate.core.NodeId;
import java.util.Comparator;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;

/**
 * The master's knowledge of the replicas of a job: their states, their running copies, and the
 * pauses of those that have spoiled an exchange or a copy.
 */
final class ReplicaTracker {
  private static final long FIRST_PAUSE_NANOS = 1_000_000_000L;
  private static final int MAX_DOUBLINGS = 8;
  private static final long LONGEST_PAUSE_NANOS = FIRST_PAUSE_NANOS << MAX_DOUBLINGS;

  /** A worker that has delayed the others pauses for at least this multiple of the delay. */
  private static final int PAUSE_PER_WAIT = 4;

  /** A failure that follows a pause after this time counts as the first again. */
  private static final long PROBATION_NANOS = 300_000_000_000L;

  private record Pause(int doublings, long endNanos) {}

  private final Map<NodeId, ReplicaStamp> states = new TreeMap<>();

  /** The running copies, by their receiver. */
  private final Map<NodeId, MasterCore.CopyState> copies = new TreeMap<>();

  /** A pause outlasts a new join, which does not repair a link between two workers. */
  private final Map<NodeId, Pause> pauses = new TreeMap<>();

  void holds(NodeId worker, ReplicaStamp state) {
    states.put(worker, state);
  }

  boolean has(NodeId worker, ReplicaStamp state) {
    return state.equals(states.get(worker));
  }

  void discardState(NodeId worker) {
    states.remove(worker);
  }

  /**
   * The replica with the most steps among those that are ahead of {@code state}; among equals, one
   * that is {@code active}.
   */
  Optional<Map.Entry<NodeId, ReplicaStamp>> ahead(
      ReplicaStamp state, long lastStep, Set<NodeId> active) {
    return states.entrySet().stream()
        .filter(its -> its.getValue().mayReplace(state))
        .filter(its -> its.getValue().step() > state.step() && its.getValue().step() <= lastStep)
        .max(
            Comparator.<Map.Entry<NodeId, ReplicaStamp>>comparingLong(its -> its.getValue().step())
                .thenComparing(its -> active.contains(its.getKey())));
  }

  void begin(MasterCore.CopyState copy) {
    copies.put(copy.worker(), copy);
  }

  /** Removes a copy; returns false if it was obsolete. */
  boolean end(MasterCore.CopyState copy) {
    return copies.remove(copy.worker(), copy);
  }

  void abandonCopy(NodeId worker) {
    copies.remove(worker);
  }

  /** The workers that are copying a state. */
  Set<NodeId> copying() {
    return copies.keySet();
  }

  /**
   * Excludes {@code worker} for a pause that doubles with each failure, and returns its length.
   *
   * @param waitedNanos the time for which the others have waited in vain
   */
  long pause(NodeId worker, long waitedNanos, long nowNanos) {
    pauses.values().removeIf(old -> nowNanos - old.endNanos > PROBATION_NANOS);
    Pause last = pauses.get(worker);
    int doublings = last == null ? 0 : Math.min(MAX_DOUBLINGS, last.doublings + 1);
    long firstNanos = Math.max(FIRST_PAUSE_NANOS, PAUSE_PER_WAIT * waitedNanos);
    long nanos =
        firstNanos > LONGEST_PAUSE_NANOS
            ? firstNanos
            : Math.min(firstNanos << doublings, LONGEST_PAUSE_NANOS);
    pauses.put(worker, new Pause(doublings, nowNanos + nanos));
    return nanos;
  }

  boolean isPaused(NodeId worker, long nowNanos) {
    Pause last = pauses.get(worker);
    return last != null && nowNanos - last.endNanos < 0;
  }
}
