package io.quorate.replication.training;

import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;

/**
 * A vector of floats in the memory of a {@link Replica}: a sum of gradients, or a part of a
 * snapshot. Several platform threads may read it at once, or change ranges that do not overlap. A
 * call sees the effects of all calls that have returned.
 *
 * <p>A bucket is any memory on the host, in the byte order little-endian. Its size gives the number
 * of values. A method no longer uses its bucket when it returns.
 *
 * @since 0.5.0
 */
public interface ReplicaVector extends AutoCloseable {
  /** The type of the values in a bucket. */
  enum Precision {
    FLOAT32(4),

    /** The upper half of a float, rounded to the nearest value, and to even in a tie. */
    BFLOAT16(2);

    private final int bytes;

    Precision(int bytes) {
      this.bytes = bytes;
    }

    /** The size of one value. */
    public int bytes() {
      return bytes;
    }
  }

  /** The number of floats. */
  long size();

  /** Adds another vector of the same replica, with one rounding to a float for each value. */
  void add(ReplicaVector other);

  /** Adds the values of {@code bucket} to those from index {@code from} on. */
  void add(long from, Precision precision, MemorySegment bucket);

  /** Fills {@code bucket} with the values from index {@code from} on. */
  void read(long from, Precision precision, MemorySegment bucket);

  /** Replaces the values from index {@code from} on with those of {@code bucket}. */
  void write(long from, Precision precision, MemorySegment bucket);

  /**
   * Rounds {@code count} values from index {@code from} on as {@link Precision#BFLOAT16} does. Only
   * jobs with {@link GradientCodec#bf16} call it. The default passes the values through the host.
   */
  default void round(long from, long count) {
    int most = (int) Math.min(count, 1 << 18);
    try (Arena arena = Arena.ofConfined()) {
      MemorySegment room = arena.allocate(ValueLayout.JAVA_SHORT, most);
      for (long done = 0; done < count; done += most) {
        MemorySegment bucket = room.asSlice(0, Short.BYTES * Math.min(most, count - done));
        read(from + done, Precision.BFLOAT16, bucket);
        write(from + done, Precision.BFLOAT16, bucket);
      }
    }
  }

  /** Frees the memory. No other call may be running or follow, but a second close does nothing. */
  @Override
  void close();
}
