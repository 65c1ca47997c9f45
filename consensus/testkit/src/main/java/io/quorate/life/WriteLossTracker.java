package io.quorate.life;

import io.quorate.core.sim.SimDisk;
import io.quorate.core.sim.Simulation;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.ObjLongConsumer;

/**
 * Tracks the periods whose writes may be missing, because disks were destroyed or a command
 * reported a loss.
 */
final class WriteLossTracker {
  private final Simulation simulation;
  private final List<Period> periods = new ArrayList<>();

  /** The periods whose writes may not have reached the survivor of a forced recovery. */
  private final List<Period> unreplicated = new ArrayList<>();

  /** The periods whose writes a restore has deleted. */
  private final List<Period> reverted = new ArrayList<>();

  /** The disks destroyed since the cluster was last found healthy. */
  private int destroyed;

  /** The fewest members since the cluster was last found healthy. */
  private int fewestMembers;

  private long healthyNanos;

  /** The time before which repair has brought even weak writes to all their replicas. */
  private long repairedNanos;

  /** The end of the last change of nodes; {@link Long#MAX_VALUE} while one is in progress. */
  private long movedNanos = Long.MIN_VALUE;

  private int era;
  private final List<ObjLongConsumer<List<SimDisk>>> listeners = new ArrayList<>();
  private final List<ObjLongConsumer<SimDisk>> recoveryListeners = new ArrayList<>();
  private final List<Consumer<List<SimDisk>>> backupListeners = new ArrayList<>();
  private final List<ObjLongConsumer<List<SimDisk>>> copyCheckers = new ArrayList<>();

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

  WriteLossTracker(Simulation simulation, int members) {
    this.simulation = simulation;
    this.fewestMembers = members;
  }

  private static Period ended(Durability strongest, long fromNanos, long toNanos) {
    Period period = new Period(strongest, fromNanos);
    period.toNanos = toNanos;
    return period;
  }

  boolean excuse(Durability level, long beganNanos, long acknowledgedNanos) {
    return excuseTraced(level, beganNanos, acknowledgedNanos)
        || overlap(unreplicated, level, beganNanos, acknowledgedNanos);
  }

  /** As {@link #excuse}, for a write that was on the survivor's disk in each forced recovery. */
  boolean excuseTraced(Durability level, long beganNanos, long acknowledgedNanos) {
    return overlap(periods, level, beganNanos, acknowledgedNanos);
  }

  /** Returns whether a write must be gone. A forced recovery may undo a restore. */
  boolean isReverted(long beganNanos, long acknowledgedNanos) {
    return !wereForced()
        && reverted.stream()
            .anyMatch(
                period -> beganNanos > period.fromNanos && acknowledgedNanos < period.toNanos);
  }

  /** A restore has promised to delete the writes between these times. */
  void reverted(long fromNanos, long toNanos) {
    reverted.add(ended(Durability.MAJORITY, fromNanos, toNanos));
  }

  private static boolean overlap(
      List<Period> periods, Durability level, long beganNanos, long acknowledgedNanos) {
    return periods.stream()
        .anyMatch(period ->
            level.compareTo(period.strongest) <= 0
                && acknowledgedNanos >= period.fromNanos
                && beganNanos <= period.toNanos);
  }

  /**
   * Passes the surviving disks to {@code listener} whenever sole copies may have been lost, and the
   * time from which on their writes were acknowledged.
   */
  void listen(ObjLongConsumer<List<SimDisk>> listener) {
    listeners.add(listener);
  }

  /** Passes the survivor's disk in each forced recovery, and the time since which it may lag. */
  void listenToRecoveries(ObjLongConsumer<SimDisk> listener) {
    recoveryListeners.add(listener);
  }

  /** Passes the disks whose writes each new archive must have. */
  void listenToBackups(Consumer<List<SimDisk>> listener) {
    backupListeners.add(listener);
  }

  /** Passes the arguments of each {@link #requireTwoCopies} to {@code checker}. */
  void checkCopiesWith(ObjLongConsumer<List<SimDisk>> checker) {
    copyCheckers.add(checker);
  }

  /** The writes since {@code sinceNanos} must survive the loss of any one of {@code disks}. */
  void requireTwoCopies(List<SimDisk> disks, long sinceNanos) {
    copyCheckers.forEach(checker -> checker.accept(disks, sinceNanos));
  }

  /** A backup has claimed all writes that are on {@code sources}. */
  void archived(List<SimDisk> sources) {
    backupListeners.forEach(listener -> listener.accept(sources));
  }

  /** A fault has destroyed a disk, or a command has discarded one. */
  void diskDestroyed(List<SimDisk> surviving) {
    destroyed++;
    listeners.forEach(listener -> listener.accept(surviving, 0));
    periods.add(ended(Durability.ONE_DISK, repairedNanos, simulation.nowNanos()));
    if (exceedTolerance()) {
      periods.add(new Period(Durability.TWO_DISKS, 0));
    }
  }

  /** The writes so far that were promised only one disk may be gone. */
  void soleCopiesLost(List<SimDisk> surviving) {
    diskReplaced(surviving, 0);
  }

  /** A disk is gone whose writes before {@code askedNanos} were promised to be on other disks. */
  void diskReplaced(List<SimDisk> surviving, long askedNanos) {
    listeners.forEach(listener -> listener.accept(surviving, askedNanos));
    periods.add(ended(Durability.ONE_DISK, askedNanos, simulation.nowNanos()));
  }

  /** A command has rebuilt the replicas of a disk that it had discarded. */
  void diskRebuilt() {
    destroyed = Math.max(0, destroyed - 1);
  }

  /** A change of nodes has begun. */
  void keysMove() {
    movedNanos = Long.MAX_VALUE;
  }

  /** A change of nodes has ended. */
  void keysMoved() {
    movedNanos = simulation.nowNanos();
  }

  /** Returns whether a write may have left a copy on a node that is no longer its replica. */
  boolean mayHaveMoved(long beganNanos) {
    return beganNanos <= movedNanos;
  }

  /** Repair has spread the weak writes before {@code nanos}. */
  void repaired(long nanos) {
    if (!exceedTolerance() && era % 2 == 0) {
      repairedNanos = Math.max(repairedNanos, nanos);
    }
  }

  /** Returns whether data with three copies may have lost its majority. */
  boolean exceedTolerance() {
    return destroyed >= (fewestMembers < 3 ? 1 : 2);
  }

  /**
   * Records that a command accepts the loss of the writes that have not reached {@code survivor}.
   */
  void forced(SimDisk survivor) {
    unreplicated.add(ended(Durability.MAJORITY, healthyNanos, simulation.nowNanos()));
    recoveryListeners.forEach(listener -> listener.accept(survivor, healthyNanos));
    era |= 1;
  }

  /**
   * Records that a command accepts the loss of all writes from {@code fromNanos} until the cluster
   * is healthy again.
   */
  void named(long fromNanos) {
    repairedNanos = Math.min(repairedNanos, fromNanos);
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

  /** The time before which all replicas have all writes. */
  long replicatedNanos() {
    return healthyNanos;
  }

  /**
   * A disk has returned to an image that was taken when {@link #replicatedNanos} was {@code nanos}.
   */
  void rolledBack(long nanos) {
    healthyNanos = Math.min(healthyNanos, nanos);
    repairedNanos = Math.min(repairedNanos, nanos);
  }

  /** Odd while a command replaces data. */
  int era() {
    return era;
  }

  boolean wereForced() {
    return !unreplicated.isEmpty();
  }
}
