package io.quorate.consensus.memory;

import java.util.Objects;

/**
 * A queue of rows of numbers in one array. A row is addressed by its distance from the oldest one.
 * Unlike a queue of objects, it gives the garbage collector nothing to track, and the numbers of a
 * row share a cache line. Not thread-safe.
 */
public final class LongRowQueue {
  private static final int MIN_ROWS = 4;

  private final int columns;
  private long[] numbers;

  /** The number of rows that fit into {@link #numbers}, a power of two. */
  private int capacity = MIN_ROWS;

  private int first;
  private int size;

  /** Creates an empty queue whose rows have {@code columns} numbers. */
  public LongRowQueue(int columns) {
    this.columns = columns;
    this.numbers = new long[capacity * columns];
  }

  public int size() {
    return size;
  }

  public boolean isEmpty() {
    return size == 0;
  }

  public long get(int row, int column) {
    return numbers[offset(row) + column];
  }

  public void set(int row, int column, long number) {
    numbers[offset(row) + column] = number;
  }

  /** Appends a row with its first two numbers, and returns it. The caller sets any others. */
  public int add(long number0, long number1) {
    if (size == capacity) {
      resize(2 * capacity);
    }
    int row = size++;
    int offset = offset(row);
    numbers[offset] = number0;
    numbers[offset + 1] = number1;
    return row;
  }

  /** Removes the oldest {@code count} rows. */
  public void removeFirst(int count) {
    size -= Objects.checkIndex(count, size + 1);
    // An empty queue returns to the cache line that it has used before.
    first = size == 0 ? 0 : (first + count) & (capacity - 1);
  }

  /** Removes all rows but the oldest {@code count}. */
  public void truncate(int count) {
    size = Objects.checkIndex(count, size + 1);
  }

  /** Shrinks the array if most of it is unused. */
  public void trim() {
    int enough = Math.max(MIN_ROWS, 2 * Integer.highestOneBit(size));
    if (enough < capacity / 2) {
      resize(enough);
    }
  }

  /** The memory of the array. */
  public long allocatedBytes() {
    return (long) capacity * columns * Long.BYTES;
  }

  private int offset(int row) {
    return ((first + Objects.checkIndex(row, size)) & (capacity - 1)) * columns;
  }

  private void resize(int newCapacity) {
    long[] moved = new long[Math.multiplyExact(newCapacity, columns)];
    int untilEnd = Math.min(size, capacity - first);
    System.arraycopy(numbers, first * columns, moved, 0, untilEnd * columns);
    System.arraycopy(numbers, 0, moved, untilEnd * columns, (size - untilEnd) * columns);
    numbers = moved;
    capacity = newCapacity;
    first = 0;
  }
}
