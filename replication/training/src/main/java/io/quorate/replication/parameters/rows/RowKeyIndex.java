package io.quorate.replication.parameters.rows;

import io.quorate.core.checksum.SplitMix;
import java.util.Arrays;

/**
 * A hash table from keys to numbers: open addressing in two arrays with 12 bytes per place. At most
 * 80 % of the places are used; in a large table, at least 64 %.
 */
public final class RowKeyIndex {
  /** The key does not exist. */
  static final int ABSENT = -2;

  /** The key exists without a number. */
  static final int NONE = -1;

  private static final int FIRST_PLACES = 16;

  /** From this size on, memory matters more than the time to grow. */
  private static final int MANY_PLACES = 1 << 12;

  private static final int BYTES_A_PLACE = Long.BYTES + Integer.BYTES;

  private final RowMemoryBudget memory;
  private long[] keys = {};

  /** The numbers plus 2, so that 0 marks a free place. */
  private int[] numbers = {};

  private int size;

  public RowKeyIndex(RowMemoryBudget memory) {
    this.memory = memory;
  }

  public int size() {
    return size;
  }

  public int get(long key) {
    return size == 0 ? ABSENT : numbers[placeOf(key)] - 2;
  }

  /** Stores {@code number}, which must be at least {@link #NONE}. */
  public void put(long key, int number) {
    int place = placeToPut(key);
    size += numbers[place] == 0 ? 1 : 0;
    keys[place] = key;
    numbers[place] = number + 2;
  }

  /** Returns the number of {@code key}; stores {@code number} first if the key has none. */
  public int putIfAbsent(long key, int number) {
    int place = placeToPut(key);
    if (numbers[place] == 0) {
      size++;
      keys[place] = key;
      numbers[place] = number + 2;
    }
    return numbers[place] - 2;
  }

  private int placeToPut(long key) {
    if (5L * (size + 1) > 4L * keys.length) {
      grow();
    }
    return placeOf(key);
  }

  void remove(long key) {
    if (size == 0) {
      return;
    }
    int hole = placeOf(key);
    if (numbers[hole] == 0) {
      return;
    }
    size--;
    // Moves displaced keys up, so that no search ends at the hole.
    int next = hole;
    while (true) {
      next = next + 1 == keys.length ? 0 : next + 1;
      if (numbers[next] == 0) {
        break;
      }
      int home = home(keys[next]);
      boolean between = hole < next ? hole < home && home <= next : hole < home || home <= next;
      if (!between) {
        keys[hole] = keys[next];
        numbers[hole] = numbers[next];
        hole = next;
      }
    }
    numbers[hole] = 0;
  }

  /** Removes all keys, and keeps the arrays unless they are far too large. */
  void reset() {
    if (keys.length > 64 && keys.length > 16 * size) {
      clear();
    } else {
      Arrays.fill(numbers, 0);
      size = 0;
    }
  }

  /** Removes all keys, and frees the memory. */
  void clear() {
    memory.give((long) BYTES_A_PLACE * keys.length);
    keys = new long[0];
    numbers = new int[0];
    size = 0;
  }

  /** All keys in ascending order, so that equal contents give equal arrays. */
  long[] keys() {
    long[] all = new long[size];
    int count = 0;
    for (int place = 0; place < keys.length; place++) {
      if (numbers[place] != 0) {
        all[count++] = keys[place];
      }
    }
    Arrays.sort(all);
    return all;
  }

  private void grow() {
    long[] oldKeys = keys;
    int[] oldNumbers = numbers;
    int more = keys.length < MANY_PLACES ? keys.length : keys.length / 4;
    int places = Math.max(FIRST_PLACES, keys.length + more);
    memory.take((long) BYTES_A_PLACE * (places - oldKeys.length));
    keys = new long[places];
    numbers = new int[places];
    for (int place = 0; place < oldKeys.length; place++) {
      if (oldNumbers[place] != 0) {
        int to = placeOf(oldKeys[place]);
        keys[to] = oldKeys[place];
        numbers[to] = oldNumbers[place];
      }
    }
  }

  /** The position of {@code key}, or the free place where it would be stored. */
  private int placeOf(long key) {
    int place = home(key);
    while (numbers[place] != 0 && keys[place] != key) {
      place = place + 1 == keys.length ? 0 : place + 1;
    }
    return place;
  }

  private int home(long key) {
    return (int) ((SplitMix.hash(key) >>> 32) * keys.length >>> 32);
  }
}
