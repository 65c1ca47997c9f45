package io.quorate.replication.parameters.core;

import io.quorate.partitioning.KeyHash;
import io.quorate.replication.parameters.ParameterTable;
import io.quorate.replication.training.Speculation;
import io.quorate.replication.training.SyncPolicy;
import io.quorate.replication.training.TrainingOptions;
import java.util.Arrays;
import java.util.List;
import java.util.OptionalInt;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/** The settings of a job that all nodes share, prepared for use. Immutable. */
public final class ParameterJobSettings {
  public final String name;
  public final int shards;

  /** The number of parts of the key space, a power of two. */
  public final int slots;

  /** True if all shards take the same step. */
  public final boolean lockStep;

  /** Without lock step, the number of steps by which a shard may be ahead of the rows it reads. */
  public final long bound;

  private final String description;
  private final RowFormat[] tables;
  private final int shift;

  /**
   * Creates a job from {@code options}, with these tables beside its parameters.
   *
   * @throws IllegalArgumentException if the policy or the codec does not support tables
   */
  public ParameterJobSettings(TrainingOptions options, List<ParameterTable> tables, int slots) {
    SyncPolicy sync = options.sync();
    boolean fits = sync instanceof SyncPolicy.FullSync || !sync.isLockStep();
    if (!fits || options.codec().isStateful()) {
      throw new IllegalArgumentException(
          "tables need FullSync, BoundedStaleness or Async, and a codec without a residual, were "
              + sync
              + " and "
              + options.codec().description());
    }
    if (!sync.isLockStep() && !options.speculation().equals(Speculation.none())) {
      throw new IllegalArgumentException(
          "with "
              + sync
              + " a copy of slow work cannot read the same rows: tables need"
              + " Speculation.none(), was "
              + options.speculation());
    }
    if (tables.stream().map(ParameterTable::name).distinct().count() != tables.size()) {
      throw new IllegalArgumentException("two tables have the same name: " + tables);
    }
    this.name = options.job();
    this.shards = options.shards();
    this.slots = slots;
    this.lockStep = sync.isLockStep();
    this.bound =
        sync instanceof SyncPolicy.BoundedStaleness bounded ? bounded.steps() : Long.MAX_VALUE;
    this.tables =
        tables.stream()
            .map(table -> new RowFormat(table, options.seed()))
            .toArray(RowFormat[]::new);
    this.shift = Long.SIZE - Integer.numberOfTrailingZeros(slots);
    this.description =
        "model="
            + options.model()
            + " shards="
            + shards
            + " seed="
            + options.seed()
            + " sync="
            + sync
            + " slots="
            + slots
            + " tables="
            + tables.stream()
                .map(ParameterJobSettings::description)
                .collect(Collectors.joining("; "));
  }

  public int tables() {
    return tables.length;
  }

  public RowFormat table(int index) {
    return tables[index];
  }

  /** The index of a table. */
  public int indexOf(ParameterTable table) {
    for (int i = 0; i < tables.length; i++) {
      if (tables[i].table == table) {
        return i;
      }
    }
    for (int i = 0; i < tables.length; i++) {
      if (tables[i].table.equals(table)) {
        return i;
      }
    }
    throw new IllegalArgumentException("the job has no table " + table);
  }

  /** The index of the table called {@code name}, if there is one. */
  public OptionalInt indexOf(String name) {
    return IntStream.range(0, tables.length)
        .filter(i -> tables[i].table.name().equals(name))
        .findFirst();
  }

  public int slotOf(long key) {
    return (int) (KeyHash.unseeded().hash(key) >>> shift);
  }

  private static String description(ParameterTable table) {
    return table.name()
        + " width="
        + table.width()
        + " optimizer="
        + table.optimizer()
        + " initialScale="
        + table.initialScale()
        + " expiryAfter="
        + table.expiryAfter();
  }

  /** A hash that lies in {@code slot}. */
  public long hashOf(int slot) {
    return (long) slot << shift;
  }

  /** The settings on which two nodes must agree. */
  public String description() {
    return description;
  }

  /** The form in which this job stores rows. */
  public RowLayout layout() {
    return new RowLayout(
        slots,
        shards,
        Arrays.stream(tables)
            .map(table -> new RowLayout.Table(table.table.name(), table.width, table.floats))
            .toList());
  }
}
