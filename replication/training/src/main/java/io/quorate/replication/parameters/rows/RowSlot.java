package io.quorate.replication.parameters.rows;

import io.quorate.replication.parameters.core.ParameterJobSettings;
import io.quorate.replication.parameters.core.SnapshotId;
import java.util.Arrays;
import java.util.TreeMap;
import java.util.function.Consumer;

/**
 * The rows of one slot on one node, as a pure state machine. Its state depends only on the
 * contributions, so that all copies of a slot with the same contributions are equal.
 *
 * <p>Invariants:
 *
 * <ul>
 *   <li>each (shard, step) is applied once, however often it arrives, as {@link #clocks} ensure;
 *   <li>in lock step, a step is applied when all shards have contributed and the next step is
 *       requested, in the order of the shards, whatever the order of arrival;
 *   <li>a slot that has missed a contribution detects this at the next one of the same shard.
 * </ul>
 */
final class RowSlot {
  /** The outcome of a contribution. */
  enum Outcome {
    /** Accepted, now or before. */
    TAKEN,
    /** An earlier contribution of this shard is missing, so this copy is unusable. */
    MISSED,
    /** A different contribution for the same shard and step was accepted before. */
    DIFFERS
  }

  final int number;
  final VersionedSlotTable[] tables;
  private final ParameterJobSettings job;
  private final GradientSum sum;

  /** For each shard, the next step to which it can contribute. */
  private final long[] clocks;

  /** Contributions not applied yet, by step and shard. */
  private final TreeMap<Long, SlotContribution[]> waiting = new TreeMap<>();

  /** The number of applied steps, in lock step. */
  private long step;

  /** True if the rows are here; until then, contributions are kept. */
  private boolean complete;

  /** Messages of an earlier placement are refused, since another node has taken a copy. */
  private long fence;

  /** The slot has new owners: it may only be copied once more. */
  private boolean retired;

  RowSlot(int number, ParameterJobSettings job, VersionedSlotTable[] tables, GradientSum sum) {
    this.number = number;
    this.job = job;
    this.tables = tables;
    this.sum = sum;
    this.clocks = new long[job.shards];
  }

  boolean isComplete() {
    return complete;
  }

  long step() {
    return step;
  }

  long[] clocks() {
    return clocks;
  }

  TreeMap<Long, SlotContribution[]> waiting() {
    return waiting;
  }

  /** Returns whether {@code shard} has contributed to {@code step}, which is not applied yet. */
  boolean hasWaiting(int shard, long step) {
    SlotContribution[] all = waiting.get(step);
    return all != null && all[shard] != null;
  }

  /** Marks the present rows as those of a snapshot, so that they can be read later. */
  void snapshot(SnapshotId id) {
    for (VersionedSlotTable rows : tables) {
      rows.snapshot(id);
    }
  }

  boolean isRetired() {
    return retired;
  }

  void retire() {
    retired = true;
  }

  boolean isFenced(long epoch) {
    return epoch < fence;
  }

  void fence(long epoch) {
    fence = Math.max(fence, epoch);
  }

  /**
   * Completes the slot with its rows after {@code step} steps; contributions received since are
   * kept.
   *
   * @param taken contributions that are counted in the clocks but not applied yet
   */
  Outcome complete(long step, long[] clocks, TreeMap<Long, SlotContribution[]> taken) {
    this.step = step;
    System.arraycopy(clocks, 0, this.clocks, 0, clocks.length);
    complete = true;
    TreeMap<Long, SlotContribution[]> early = new TreeMap<>(waiting);
    waiting.clear();
    waiting.putAll(taken);
    Outcome worst = Outcome.TAKEN;
    for (long at : early.keySet()) {
      for (int shard = 0; shard < job.shards; shard++) {
        SlotContribution one = early.get(at)[shard];
        if (one != null && take(shard, at, one) == Outcome.MISSED) {
          worst = Outcome.MISSED;
        }
      }
    }
    return worst;
  }

  Outcome take(int shard, long at, SlotContribution contribution) {
    if (!complete) {
      waiting.computeIfAbsent(at, key -> new SlotContribution[job.shards])[shard] = contribution;
      return Outcome.TAKEN;
    }
    if (at > clocks[shard]) {
      return Outcome.MISSED;
    }
    if (at < clocks[shard]) {
      return isOther(shard, at, contribution) ? Outcome.DIFFERS : Outcome.TAKEN;
    }
    clocks[shard]++;
    if (job.lockStep) {
      waiting.computeIfAbsent(at, key -> new SlotContribution[job.shards])[shard] = contribution;
    } else {
      apply(new SlotContribution[] {contribution}, contribution.weight(), at);
    }
    return Outcome.TAKEN;
  }

  private boolean isOther(int shard, long at, SlotContribution contribution) {
    SlotContribution[] all = waiting.get(at);
    return all != null && !all[shard].isLike(contribution);
  }

  /**
   * Applies steps until {@code target} of them are done.
   *
   * @param beforeEach called before each step is applied
   * @return false if contributions are missing
   */
  boolean advanceTo(long target, Consumer<RowSlot> beforeEach) {
    while (step < target) {
      if (lowestClock() <= step) {
        return false;
      }
      beforeEach.accept(this);
      SlotContribution[] all = waiting.remove(step);
      double weight = 0;
      for (SlotContribution one : all) {
        weight += one.weight();
      }
      apply(all, weight, step);
      step++;
    }
    return true;
  }

  /** The first step for which contributions are missing. */
  long lowestClock() {
    return Arrays.stream(clocks).min().orElseThrow();
  }

  private void apply(SlotContribution[] all, double weight, long at) {
    if (weight > 0) {
      for (int t = 0; t < tables.length; t++) {
        sum.apply(all, t, job, tables[t], (float) (1 / weight), at);
      }
    }
  }

  void clear() {
    for (VersionedSlotTable rows : tables) {
      rows.clear();
    }
    waiting.clear();
    complete = false;
  }
}
