package io.quorate.life;

import io.quorate.core.NodeId;
import io.quorate.core.sim.Simulation;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.ObjIntConsumer;

/** One simulated life, as an {@link Application} sees it. */
public final class Life {
  private final Simulation simulation;
  private final long seed;
  final WriteLossTracker losses;

  /** The version of each node that has been updated. */
  final Map<NodeId, Integer> versions = new TreeMap<>();

  /** Counts an event of the application in the table of occurrences. */
  ObjIntConsumer<String> occurred = (kind, times) -> {};

  /** The completed work whose effects are outside the cluster, on whichever machine it ran. */
  Set<String> effects = new TreeSet<>();

  /** The first violation; null if there is none. */
  volatile Violation violation;

  /** The time since which no fault has been in force; in the far future during one. */
  long calmSinceNanos;

  Life(Simulation simulation, long seed, int initialMembers) {
    this.simulation = simulation;
    this.seed = seed;
    this.losses = new WriteLossTracker(simulation, initialMembers);
  }

  /** The seed of this life. A foreign cluster has another one. */
  public long seed() {
    return seed;
  }

  /** The simulation, for its time and its timers. */
  public Simulation simulation() {
    return simulation;
  }

  /** The version of the application on {@code node}: 0 at first, and one more after each update. */
  public int version(NodeId node) {
    return versions.getOrDefault(node, 0);
  }

  /**
   * A number that rises when a restore or a forced recovery begins, and again when the cluster is
   * healthy after it. Values may go back while it is odd.
   */
  public int era() {
    return losses.era();
  }

  /** Returns whether a recovery has been forced, after which components may disagree. */
  public boolean wasForced() {
    return losses.wereForced();
  }

  /**
   * Returns whether data of different times has been mixed by a forced recovery. An invariant
   * across several keys may then be false. The report counts such a life as one whose invariant was
   * skipped.
   *
   * @since 0.2.0
   */
  public boolean isMixed() {
    return wasForced();
  }

  /** Returns whether the cluster was healthy at {@code nanos}, and has had no fault since. */
  public boolean isCalmSince(long nanos) {
    return calmSinceNanos <= nanos;
  }

  /**
   * Returns whether the cluster still owes a write that began and was acknowledged at these times
   * of {@link Simulation#nowNanos}.
   */
  public boolean owes(Durability level, long beganNanos, long acknowledgedNanos) {
    return !losses.excuse(level, beganNanos, acknowledgedNanos);
  }

  /** Ends this life with a violation, after the present event. */
  public void fail(Check check, String what) {
    fail(new Violation(check, what));
  }

  void fail(Violation found) {
    violation = violation == null ? found : violation;
  }
}
