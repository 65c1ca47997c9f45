package io.quorate.core.lsm;

import io.quorate.core.codec.ByteReader;
import java.util.Arrays;

/**
 * Finds the block of a {@link SortedRun} that may contain a key. Each block has a bound, which is
 * at most its first key and greater than the last key of the block before it.
 */
final class RunBlockIndex {
  private static final int MIN_ENTRY_BYTES = 2;

  /** All bounds, one after the other. */
  private final byte[] bounds;

  /** The end of each bound in {@link #bounds}. */
  private final int[] ends;

  /** The offset of each block in the file, and the end of the last one. */
  private final long[] offsets;

  private RunBlockIndex(byte[] bounds, int[] ends, long[] offsets) {
    this.bounds = bounds;
    this.ends = ends;
    this.offsets = offsets;
  }

  /**
   * Reads {@code varint blocks | (block bound | varint length)*}.
   *
   * @param firstOffset the offset of the first block
   */
  static RunBlockIndex read(ByteReader in, long firstOffset) {
    int count = in.count(MIN_ENTRY_BYTES, "blocks");
    byte[] bounds = new byte[in.remaining()];
    int[] ends = new int[count];
    long[] offsets = new long[count + 1];
    offsets[0] = firstOffset;
    int end = 0;
    for (int i = 0; i < count; i++) {
      int length = in.varint(in.remaining(), "bytes of a bound");
      System.arraycopy(in.array(), in.skip(length), bounds, end, length);
      end += length;
      ends[i] = end;
      offsets[i + 1] = offsets[i] + in.varint(Integer.MAX_VALUE, "bytes of a block");
    }
    return new RunBlockIndex(Arrays.copyOf(bounds, end), ends, offsets);
  }

  int blocks() {
    return ends.length;
  }

  long offset(int block) {
    return offsets[block];
  }

  int length(int block) {
    return (int) (offsets[block + 1] - offsets[block]);
  }

  /** The number of the block that contains the byte at {@code offset}. */
  int blockAt(long offset) {
    int found = Arrays.binarySearch(offsets, 0, ends.length, offset);
    return found >= 0 ? found : -found - 2;
  }

  /** The end of the last block. */
  long end() {
    return offsets[ends.length];
  }

  /** The last block whose bound is at most {@code key}; -1 if there is none. */
  int find(byte[] key) {
    int low = 0;
    int high = ends.length;
    while (low < high) {
      int middle = (low + high) >>> 1;
      int from = middle == 0 ? 0 : ends[middle - 1];
      if (Arrays.compareUnsigned(bounds, from, ends[middle], key, 0, key.length) <= 0) {
        low = middle + 1;
      } else {
        high = middle;
      }
    }
    return low - 1;
  }

  long heapBytes() {
    return bounds.length + (long) ends.length * (Integer.BYTES + Long.BYTES);
  }
}
