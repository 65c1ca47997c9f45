package io.quorate.replication.parameters.core;

import io.quorate.core.checksum.SplitMix;
import io.quorate.replication.parameters.ParameterTable;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.zip.CRC32C;

/**
 * The record format of the rows of one table: the values, the optimizer's state, and the step of
 * the last gradient in two floats, each a whole number below 2^24.
 */
public final class RowFormat {
  private static final int STEP_BITS = 24;
  private static final int STEP_MASK = (1 << STEP_BITS) - 1;

  public final ParameterTable table;
  public final int width;

  /** The length of a record. */
  public final int floats;

  private final RowUpdateRule rule;
  private final long seed;

  RowFormat(ParameterTable table, long seed) {
    this.table = table;
    this.width = table.width();
    this.rule = (RowUpdateRule) table.optimizer();
    this.floats = width + rule.stateFloats(width) + 2;
    CRC32C name = new CRC32C();
    name.update(table.name().getBytes(StandardCharsets.US_ASCII));
    this.seed = SplitMix.hash(seed, name.getValue());
  }

  /** Writes the values of a key without a row. */
  public void initial(long key, float[] out, int at) {
    float scale = table.initialScale();
    long own = SplitMix.hash(seed, key);
    for (int i = 0; i < width; i++) {
      // 23 bits, uniform from -1 to 1, both exclusive.
      float even = ((SplitMix.hash(own + i) >>> 41) * 2 + 1) * 0x1p-23f - 1;
      out[at + i] = scale * even + 0f;
    }
  }

  /** Initializes a record as a row without a gradient. */
  public void begin(long key, float[] record, int at) {
    initial(key, record, at);
    Arrays.fill(record, at + width, at + floats, 0);
  }

  /** Initializes a record as a row with these values, whose last gradient came in {@code step}. */
  public void begin(long key, float[] record, int at, float[] values, int from, long step) {
    begin(key, record, at);
    System.arraycopy(values, from, record, at, width);
    setLastStep(record, at, step);
  }

  long lastStep(float[] record, int at) {
    int end = at + floats;
    return (long) record[end - 2] << STEP_BITS | (long) record[end - 1];
  }

  private void setLastStep(float[] record, int at, long step) {
    int end = at + floats;
    record[end - 2] = step >>> STEP_BITS;
    record[end - 1] = step & STEP_MASK;
  }

  /** Returns whether the values of a row stay constant until the next gradient. */
  public boolean isSteady() {
    return table.expiryAfter() == Long.MAX_VALUE && !rule.movesOn();
  }

  /** Returns whether a row counts as new when {@code step} is taken. */
  public boolean isExpired(float[] record, int at, long step) {
    return step - lastStep(record, at) > table.expiryAfter();
  }

  /**
   * Updates a record.
   *
   * @param isNew whether the record has had no gradient yet
   */
  public void apply(
      float[] record, int at, boolean isNew, float[] sum, int sumAt, float scale, long step) {
    long rested = isNew ? 0 : Math.max(0, step - lastStep(record, at) - 1);
    rule.apply(record, at, width, sum, sumAt, scale, step, rested);
    setLastStep(record, at, isNew ? step : Math.max(step, lastStep(record, at)));
  }

  /** Writes the values as needed for {@code step}. */
  public void look(float[] record, int at, float[] out, int outAt, long step) {
    long rested = Math.max(0, step - lastStep(record, at) - 1);
    rule.look(record, at, width, out, outAt, step, rested);
  }
}
