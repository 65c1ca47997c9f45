package io.quorate.parquet;

import java.util.Arrays;
import java.util.BitSet;

/**
 * The values of one {@link LeafColumn} in one row, as they are stored. Floats are widened to
 * doubles.
 */
final class LeafValueBuffer {
  private static final int MAX_RESERVED_VALUES = 4_096;
  private static final long[] NO_BITS = {};
  private static final byte[][] NO_BINARIES = {};

  private long[] bits = NO_BITS;
  private byte[][] binaries = NO_BINARIES;
  private int count;
  private long bytes;

  /** The definition level of the first entry, which shows the enclosing fields that are null. */
  int firstLevel;

  /** True if the value, a list or a nested list is null. */
  boolean hasNull;

  /** The positions of the null elements among all elements of a list; null if there are none. */
  private BitSet gaps;

  private int gapCount;

  void addGap() {
    gaps = gaps == null ? new BitSet() : gaps;
    gaps.set(count + gapCount++);
    bytes += Long.BYTES;
  }

  /** The number of elements, including nulls. */
  int length() {
    return count + gapCount;
  }

  boolean isGap(int position) {
    return gaps != null && gaps.get(position);
  }

  void add(long value) {
    if (count == bits.length) {
      bits = Arrays.copyOf(bits, Math.max(1, 2 * count));
    }
    bits[count++] = value;
    bytes += Long.BYTES;
  }

  /** Adds the next {@code more} numbers of a page. */
  void add(NumberPageReader numbers, int more) {
    for (int end = count + more; count < end; ) {
      if (count == bits.length) {
        // A damaged page may claim any number of values.
        bits = Arrays.copyOf(bits, 2 * count + Math.min(more, MAX_RESERVED_VALUES));
      }
      count += numbers.next(bits, count, Math.min(end, bits.length) - count);
    }
    bytes += (long) Long.BYTES * more;
  }

  void add(byte[] value) {
    if (count == binaries.length) {
      binaries = Arrays.copyOf(binaries, Math.max(1, 2 * count));
    }
    binaries[count++] = value;
    bytes += value.length;
  }

  int count() {
    return count;
  }

  long bytes() {
    return bytes;
  }

  long bits(int index) {
    return bits[index];
  }

  byte[] binary(int index) {
    return binaries[index];
  }
}
