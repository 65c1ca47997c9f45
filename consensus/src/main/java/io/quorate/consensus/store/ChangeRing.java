package io.quorate.consensus.store;

import io.quorate.consensus.memory.BytePages;
import java.util.Arrays;

/** A buffer of changes by position, which removes the oldest ones first. */
final class ChangeRing {
  private static final int DELETED = -1;
  private static final int EXPIRED = -2;

  private final BytePages pages = new BytePages();
  private Columns columns = new Columns(64);
  private long first;
  private long end;
  private long bytes;

  /** The position of the oldest change kept. */
  long first() {
    return first;
  }

  /** The position of the next change. */
  long end() {
    return end;
  }

  /** The size of all keys and values. */
  long bytes() {
    return bytes;
  }

  void add(long index, byte[] key, byte[] value, boolean expired) {
    if (end - first == columns.size) {
      grow();
    }
    int length = key.length + (value == null ? 0 : value.length);
    int from = pages.reserve(end, length, bytes);
    System.arraycopy(key, 0, pages.last(), from, key.length);
    if (value != null) {
      System.arraycopy(value, 0, pages.last(), from + key.length, value.length);
    }
    int slot = slot(end++);
    columns.indexes[slot] = index;
    columns.arrays[slot] = pages.last();
    columns.from[slot] = from;
    columns.keyLengths[slot] = key.length;
    columns.valueLengths[slot] = value != null ? value.length : expired ? EXPIRED : DELETED;
    bytes += length;
  }

  void removeFirst() {
    bytes -= length(first);
    columns.arrays[slot(first)] = null;
    pages.forget(first);
    first++;
  }

  /** Removes all changes, and skips one position. */
  void clear() {
    while (first < end) {
      removeFirst();
    }
    first = ++end;
  }

  /** The log index of the change at {@code position}. */
  long index(long position) {
    return columns.indexes[slot(position)];
  }

  /** The size of the key and value at {@code position}. */
  int length(long position) {
    int slot = slot(position);
    return columns.keyLengths[slot] + Math.max(0, columns.valueLengths[slot]);
  }

  boolean concerns(KeyFilter filter, long position) {
    int slot = slot(position);
    return filter.admits(columns.arrays[slot], columns.from[slot], columns.keyLengths[slot]);
  }

  Happening get(long position) {
    int slot = slot(position);
    byte[] array = columns.arrays[slot];
    int from = columns.from[slot];
    int valueFrom = from + columns.keyLengths[slot];
    int valueLength = columns.valueLengths[slot];
    return new Happening(
        columns.indexes[slot],
        Arrays.copyOfRange(array, from, valueFrom),
        valueLength < 0 ? null : Arrays.copyOfRange(array, valueFrom, valueFrom + valueLength),
        valueLength == EXPIRED);
  }

  private int slot(long position) {
    return (int) position & (columns.size - 1);
  }

  private void grow() {
    Columns wider = new Columns(2 * columns.size);
    for (long position = first; position < end; position++) {
      wider.take(columns, slot(position), (int) position & (wider.size - 1));
    }
    columns = wider;
  }

  /** The fields of all changes, in parallel arrays. */
  private static final class Columns {
    final int size;
    final long[] indexes;
    final byte[][] arrays;
    final int[] from;
    final int[] keyLengths;
    final int[] valueLengths;

    Columns(int size) {
      this.size = size;
      this.indexes = new long[size];
      this.arrays = new byte[size][];
      this.from = new int[size];
      this.keyLengths = new int[size];
      this.valueLengths = new int[size];
    }

    void take(Columns other, int otherSlot, int slot) {
      indexes[slot] = other.indexes[otherSlot];
      arrays[slot] = other.arrays[otherSlot];
      from[slot] = other.from[otherSlot];
      keyLengths[slot] = other.keyLengths[otherSlot];
      valueLengths[slot] = other.valueLengths[otherSlot];
    }
  }
}
