package io.quorate.replication.parameters.rows;

import io.quorate.core.codec.ByteReader;
import io.quorate.replication.parameters.core.ParameterJobSettings;
import java.util.Arrays;

/**
 * The contribution of one shard to the rows of one slot in one step. The gradients stay encoded:
 *
 * <pre>
 *  for each table    varint count; count keys as int64; for each key its gradient, as Floats has them
 * </pre>
 *
 * @param weight the weight of the shard's examples in this step, for all rows
 * @param content the array with the encoded gradients, which may contain other data too
 */
public record SlotContribution(double weight, byte[] content, int from, int length) {
  /** Returns whether both have the same effect, bit for bit. */
  boolean isLike(SlotContribution other) {
    return weight == other.weight
        && Arrays.equals(
            content, from, from + length, other.content, other.from, other.from + other.length);
  }

  /** Reads a contribution without decoding it, but checks its lengths. */
  static SlotContribution read(ByteReader in, double weight, ParameterJobSettings job) {
    int from = in.position();
    for (int t = 0; t < job.tables(); t++) {
      int bytes = Long.BYTES + Float.BYTES * job.table(t).width;
      int count = in.count(bytes, "gradients");
      in.skip(count * bytes);
    }
    return new SlotContribution(weight, in.array(), from, in.position() - from);
  }
}
