package io.quorate.core.pubsub.broker;

import java.util.Arrays;
import java.util.Comparator;

/**
 * A priority queue of numbers by due time, with the lowest number first among equal times. A binary
 * heap in two arrays: 16 bytes per number.
 */
final class DueQueue {
  /** Orders queues that are not empty as their first numbers are ordered. */
  static final Comparator<DueQueue> BY_FIRST =
      Comparator.comparingLong(DueQueue::firstMillis).thenComparingLong(DueQueue::first);

  private static final int FIRST_SIZE = 16;

  private long[] millis = new long[FIRST_SIZE];
  private long[] numbers = new long[FIRST_SIZE];
  private int size;

  int size() {
    return size;
  }

  boolean isEmpty() {
    return size == 0;
  }

  /** The due time of the first number. */
  long firstMillis() {
    return millis[0];
  }

  long first() {
    return numbers[0];
  }

  /** Returns whether the first number is due at {@code nowMillis}. */
  boolean isDue(long nowMillis) {
    return size > 0 && millis[0] <= nowMillis;
  }

  void add(long atMillis, long number) {
    if (size == millis.length) {
      int more = size + (size >> 1);
      millis = Arrays.copyOf(millis, more);
      numbers = Arrays.copyOf(numbers, more);
    }
    int hole = size++;
    while (hole > 0) {
      int parent = (hole - 1) >>> 1;
      if (!isBefore(atMillis, number, parent)) {
        break;
      }
      move(parent, hole);
      hole = parent;
    }
    millis[hole] = atMillis;
    numbers[hole] = number;
  }

  /** Removes the first and returns its number. */
  long poll() {
    long first = numbers[0];
    size--;
    long atMillis = millis[size];
    long number = numbers[size];
    int hole = 0;
    while (2 * hole + 1 < size) {
      int child = 2 * hole + 1;
      if (child + 1 < size && isBefore(millis[child + 1], numbers[child + 1], child)) {
        child++;
      }
      if (isBefore(atMillis, number, child)) {
        break;
      }
      move(child, hole);
      hole = child;
    }
    millis[hole] = atMillis;
    numbers[hole] = number;
    return first;
  }

  private boolean isBefore(long atMillis, long number, int index) {
    return atMillis < millis[index] || (atMillis == millis[index] && number < numbers[index]);
  }

  private void move(int from, int to) {
    millis[to] = millis[from];
    numbers[to] = numbers[from];
  }
}
