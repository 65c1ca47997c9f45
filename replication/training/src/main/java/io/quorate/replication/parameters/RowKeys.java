package io.quorate.replication.parameters;

import io.quorate.replication.parameters.core.ParameterJobSettings;
import io.quorate.replication.parameters.rows.RowKeyIndex;
import io.quorate.replication.parameters.rows.RowMemoryBudget;
import java.util.Arrays;

/** Collects the rows that a batch needs. Repeated keys are cheap: each row is fetched once. */
public final class RowKeys {
  private final ParameterJobSettings job;

  /** The keys of each table. */
  private final RowKeyIndex[] places;

  private final long[][] keys;
  private final int[][] uses;
  private final int[] useCounts;

  RowKeys(ParameterJobSettings job) {
    this.job = job;
    int tables = job.tables();
    this.places = new RowKeyIndex[tables];
    Arrays.setAll(places, t -> new RowKeyIndex(new RowMemoryBudget(Long.MAX_VALUE)));
    this.keys = new long[tables][16];
    this.uses = new int[tables][16];
    this.useCounts = new int[tables];
  }

  /**
   * Adds the row of {@code key}. The order of the calls is the order for {@link Rows#offset}.
   *
   * @throws IllegalArgumentException if the job has no such table
   */
  public void add(ParameterTable table, long key) {
    int t = job.indexOf(table);
    int next = places[t].size();
    int place = places[t].putIfAbsent(key, next);
    if (place == next) {
      if (place == keys[t].length) {
        keys[t] = Arrays.copyOf(keys[t], 2 * place);
      }
      keys[t][place] = key;
    }
    if (useCounts[t] == uses[t].length) {
      uses[t] = Arrays.copyOf(uses[t], 2 * uses[t].length);
    }
    uses[t][useCounts[t]++] = place;
  }

  /** The keys of a table, without duplicates. */
  long[] distinct(int table) {
    return Arrays.copyOf(keys[table], places[table].size());
  }

  /** For each use, the index of its key in {@link #distinct}. */
  int[] uses(int table) {
    return Arrays.copyOf(uses[table], useCounts[table]);
  }
}
