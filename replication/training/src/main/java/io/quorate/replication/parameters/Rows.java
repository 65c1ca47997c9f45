package io.quorate.replication.parameters;

import io.quorate.replication.parameters.core.ParameterJobSettings;

/**
 * The rows of a batch, and arrays for their gradients. Valid only during the call that receives
 * them.
 */
public final class Rows {
  private final ParameterJobSettings job;
  private final int[][] uses;
  final long[][] keys;
  final float[][] values;
  final float[][] sums;

  /** Creates room for the rows in {@code wanted}; their values are filled in later. */
  Rows(ParameterJobSettings job, RowKeys wanted) {
    int tables = job.tables();
    this.job = job;
    this.uses = new int[tables][];
    this.keys = new long[tables][];
    this.values = new float[tables][];
    this.sums = new float[tables][];
    for (int t = 0; t < tables; t++) {
      uses[t] = wanted.uses(t);
      keys[t] = wanted.distinct(t);
      values[t] = new float[keys[t].length * job.table(t).width];
      sums[t] = new float[values[t].length];
    }
  }

  /** The values of all rows of a table, each row once, concatenated. Read-only. */
  public float[] values(ParameterTable table) {
    return values[job.indexOf(table)];
  }

  /**
   * The array to which to add the sum, not the mean, of the gradients: with the same layout as
   * {@link #values}, initially zero.
   */
  public float[] gradientSums(ParameterTable table) {
    return sums[job.indexOf(table)];
  }

  /**
   * The offset of a row in these arrays.
   *
   * @param use the index of the {@link RowKeys#add call of add} for this table, from 0 on
   */
  public int offset(ParameterTable table, int use) {
    int t = job.indexOf(table);
    return uses[t][use] * job.table(t).width;
  }
}
