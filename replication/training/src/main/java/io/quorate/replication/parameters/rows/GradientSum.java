package io.quorate.replication.parameters.rows;

import io.quorate.core.codec.ByteReader;
import io.quorate.replication.parameters.core.ParameterJobSettings;
import io.quorate.replication.parameters.core.RowFloatCodec;
import java.nio.FloatBuffer;
import java.util.Arrays;

/**
 * Adds the gradients of several shards, row by row, in the given order. Reuses its arrays. For use
 * by one thread.
 */
final class GradientSum {
  private final RowKeyIndex places = new RowKeyIndex(new RowMemoryBudget(Long.MAX_VALUE));
  private long[] keys = {};
  private float[] sums = {};

  /** Copied as a whole: reading single floats takes several times as long. */
  private float[] row = {};

  private int count;

  /**
   * Sums up the gradients of {@code contributions} for one table, and applies the sums to its rows.
   */
  void apply(
      SlotContribution[] contributions,
      int table,
      ParameterJobSettings job,
      VersionedSlotTable rows,
      float scale,
      long step) {
    places.reset();
    count = 0;
    for (SlotContribution one : contributions) {
      add(one, table, job, rows.format.width);
    }
    rows.apply(keys, count, sums, scale, step);
  }

  private void add(SlotContribution one, int table, ParameterJobSettings job, int width) {
    ByteReader in = new ByteReader(one.content(), one.from(), one.length());
    for (int t = 0; t < table; t++) {
      in.skip(in.varint(Integer.MAX_VALUE, "gradients") * bytes(job, t));
    }
    int rows = in.varint(Integer.MAX_VALUE, "gradients");
    room(count + rows, width);
    int keysAt = in.skip(rows * Long.BYTES);
    ByteReader ids = new ByteReader(in.array(), keysAt, rows * Long.BYTES);
    int floats = rows * width;
    FloatBuffer values = RowFloatCodec.in(in.array(), in.skip(floats * Float.BYTES), floats);
    for (int i = 0; i < rows; i++) {
      long key = ids.int64();
      int place = places.putIfAbsent(key, count);
      if (place == count) {
        keys[count++] = key;
        values.get(i * width, sums, place * width, width);
      } else {
        values.get(i * width, row, 0, width);
        int sum = place * width;
        for (int k = 0; k < width; k++) {
          sums[sum + k] += row[k];
        }
      }
    }
  }

  private static int bytes(ParameterJobSettings job, int table) {
    return Long.BYTES + Float.BYTES * job.table(table).width;
  }

  private void room(int rows, int width) {
    if (keys.length < rows) {
      keys = Arrays.copyOf(keys, Math.max(rows, 2 * keys.length));
    }
    if (sums.length < rows * width) {
      sums = Arrays.copyOf(sums, Math.max(rows * width, 2 * sums.length));
    }
    if (row.length < width) {
      row = new float[width];
    }
  }
}
