package io.quorate.replication.parameters.node;

import io.quorate.core.codec.ByteWriter;
import io.quorate.replication.parameters.core.ParameterJobSettings;
import io.quorate.replication.parameters.core.ParameterRequest;
import io.quorate.replication.parameters.core.RowFloatCodec;
import io.quorate.replication.parameters.core.RowFormat;
import io.quorate.replication.parameters.rows.SlotContribution;
import io.quorate.replication.training.TrainingException;
import io.quorate.replication.training.codec.FloatVectorKernels;
import java.nio.FloatBuffer;
import java.util.List;

/** The gradients of one batch, encoded as a {@link SlotContribution} for each slot. */
public final class SlotGradientEncoder {
  private final ParameterJobSettings job;
  private final long[][] keys;
  private final float[][] sums;

  /** For each table, the indexes of its keys sorted by slot. */
  private final int[][] orders;

  /** For each table and slot, the end of the slot in that order. */
  private final int[][] ends;

  /**
   * Creates the gradients of a batch; the arrays are not copied.
   *
   * @param keys the keys of each table, without duplicates
   * @param sums the sums of the gradients of each table, in the order of its keys
   * @throws TrainingException if a gradient is NaN or infinite
   */
  public SlotGradientEncoder(ParameterJobSettings job, long[][] keys, float[][] sums) {
    this.job = job;
    this.keys = keys;
    this.sums = sums;
    this.orders = new int[job.tables()][];
    this.ends = new int[job.tables()][];
    for (int t = 0; t < orders.length; t++) {
      requireFinite(sums[t], job.table(t));
      ends[t] = new int[job.slots];
      orders[t] = order(job, keys[t], ends[t]);
    }
  }

  private static void requireFinite(float[] sums, RowFormat table) {
    if (!FloatVectorKernels.isFinite(sums)) {
      throw new TrainingException(
          "the gradient of table " + table.table.name() + " has NaN or infinity");
    }
  }

  private static int[] order(ParameterJobSettings job, long[] keys, int[] ends) {
    int[] slots = new int[keys.length];
    for (int i = 0; i < keys.length; i++) {
      slots[i] = job.slotOf(keys[i]);
      ends[slots[i]]++;
    }
    int[] next = new int[ends.length];
    for (int slot = 1; slot < ends.length; slot++) {
      next[slot] = ends[slot - 1];
      ends[slot] += ends[slot - 1];
    }
    int[] order = new int[keys.length];
    for (int i = 0; i < keys.length; i++) {
      order[next[slots[i]]++] = i;
    }
    return order;
  }

  private int begin(int table, int slot) {
    return slot == 0 ? 0 : ends[table][slot - 1];
  }

  /**
   * The end of the range of slots from {@code from} on that fit into a message of {@code maxBytes}.
   */
  int fitting(List<Integer> slots, int from, int maxBytes) {
    int bytes = 0;
    int to = from;
    while (to < slots.size() && (to == from || bytes + length(slots.get(to)) <= maxBytes)) {
      bytes += length(slots.get(to));
      to++;
    }
    return to;
  }

  private int length(int slot) {
    int bytes = 0;
    for (int t = 0; t < orders.length; t++) {
      int rows = ends[t][slot] - begin(t, slot);
      int rowBytes = Long.BYTES + Float.BYTES * job.table(t).width;
      bytes += ByteWriter.varintBytes(rows) + rowBytes * rows;
    }
    return bytes;
  }

  /** Creates the message with the contributions to {@code slots}. */
  ParameterRequest question(
      long term, long epoch, long step, int shard, double weight, List<Integer> slots) {
    int bytes = ByteWriter.varintBytes(slots.size());
    for (int slot : slots) {
      bytes += ByteWriter.varintBytes(slot) + length(slot);
    }
    return ParameterRequest.add(
        term,
        epoch,
        step,
        shard,
        weight,
        bytes,
        out -> {
          out.varint(slots.size());
          for (int slot : slots) {
            write(slot, out.varint(slot));
          }
        });
  }

  private void write(int slot, ByteWriter out) {
    for (int t = 0; t < orders.length; t++) {
      int from = begin(t, slot);
      int count = ends[t][slot] - from;
      int width = job.table(t).width;
      out.varint(count);
      for (int i = 0; i < count; i++) {
        out.int64(keys[t][orders[t][from + i]]);
      }
      int at = out.reserve(Float.BYTES * width * count);
      FloatBuffer floats = RowFloatCodec.in(out.array(), at, width * count);
      for (int i = 0; i < count; i++) {
        floats.put(i * width, sums[t], orders[t][from + i] * width, width);
      }
    }
  }
}
