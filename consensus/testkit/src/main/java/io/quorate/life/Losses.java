package io.quorate.life;

import io.quorate.core.sim.SimDisk;
import io.quorate.core.sim.Simulation;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;

/** The periods whose writes may be missing, because disks were destroyed or a command said so. */
final class Losses {
  private final Simulation simulation;
  private final List<Period> periods = new ArrayList<>();

  /** The disks destroyed since the cluster was last found healthy. */
  private int destroyed;

  /** The fewest members since the cluster was last found healthy. */
  private int fewestMembers;

  private long healthyNanos;
  private int era;
  private final List<Consumer<List<SimDisk>>> listeners = new ArrayList<>();
  private boolean forced;

  /** Writes up to the level {@code strongest} that overlap this period may be lost. */
  private static final class Period {
    final Durability strongest;
    final long fromNanos;
    long toNanos = Long.MAX_VALUE;

    Period(Durability strongest, long fromNanos) {
      this.strongest = strongest;
      this.fromNanos = fromNanos;
    }
  }

  Losses(Simulation simulation, int members) {
    this.simulation = simulation;
    this.fewestMembers = members;
  }

  boolean excuse(Durability level, long beganNanos, long acknowledgedNanos) {
    return periods.stream()
        .anyMatch(
            period ->
                level.compareTo(period.strongest) <= 0
                    && acknowledgedNanos >= period.fromNanos
                    && beganNanos <= period.toNanos);
  }

  /** Passes the surviving disks to {@code listener} whenever sole copies may have been lost. */
  void listen(Consumer<List<SimDisk>> listener) {
    listeners.add(listener);
  }

  /** A fault has destroyed a disk, or a command has given one up. */
  void diskDestroyed(List<SimDisk> surviving) {
    destroyed++;
    soleCopiesLost(surviving);
    if (exceedTolerance()) {
      periods.add(new Period(Durability.TWO_DISKS, 0));
    }
  }

  /** The writes so far that were promised only one disk may be gone. */
  void soleCopiesLost(List<SimDisk> surviving) {
    listeners.forEach(listener -> listener.accept(surviving));
    Period period = new Period(Durability.ONE_DISK, 0);
    period.toNanos = simulation.nowNanos();
    periods.add(period);
  }

  /** Returns whether data with three copies may have lost its majority. */
  boolean exceedTolerance() {
    return destroyed >= (fewestMembers < 3 ? 1 : 2);
  }

  /** A command gives up the writes that may not have reached all replicas. */
  void forced() {
    forced = true;
    named(healthyNanos);
  }

  /** A command gives up all writes from {@code fromNanos} until the cluster is healthy again. */
  void named(long fromNanos) {
    periods.add(new Period(Durability.MAJORITY, fromNanos));
    era |= 1;
  }

  /** The cluster had no problem at {@code sinceNanos}, and has none now. */
  void healthy(long sinceNanos, int members) {
    healthyNanos = sinceNanos;
    destroyed = 0;
    fewestMembers = members;
    periods.forEach(period -> period.toNanos = Math.min(period.toNanos, simulation.nowNanos()));
    era += era % 2;
  }

  /** All replicas have the writes before {@code nanos}, unless a loss is still being repaired. */
  void replicated(long nanos) {
    if (!exceedTolerance() && era % 2 == 0) {
      healthyNanos = Math.max(healthyNanos, nanos);
    }
  }

  /** Odd while a command replaces data. */
  int era() {
    return era;
  }

  boolean wereForced() {
    return forced;
  }
}
