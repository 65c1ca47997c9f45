package io.quorate.core.pubsub.broker;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.function.BiConsumer;

/**
 * A map ordered by its keys, for keys that usually arrive in ascending order, such as sequences.
 * Each operation then costs O(1) if the keys are consecutive, otherwise O(log n), and allocates
 * nothing. Values must not be null. Not thread-safe.
 */
public final class AscendingMap<V> {
  private long[] keys = {};

  /** Null for a removed key, which keeps its slot until the arrays are full. */
  private Object[] values = {};

  /** The slot of the lowest key; the slots in use are {@code [first, end)}. */
  private int first;

  private int end;
  private int size;

  public int size() {
    return size;
  }

  public boolean isEmpty() {
    return size == 0;
  }

  /** The lowest key of a map that is not empty. */
  public long firstKey() {
    return keys[first];
  }

  /** Returns the value of {@code key}, or null. */
  V get(long key) {
    int slot = find(key);
    return slot < 0 ? null : value(slot);
  }

  /** The value of the highest key up to {@code key}; may be null if that key has been removed. */
  V floor(long key) {
    int slot = find(key);
    slot = slot < 0 ? -slot - 2 : slot;
    return slot < first ? null : value(slot);
  }

  public void put(long key, V value) {
    if (end == keys.length) {
      makeRoom();
    }
    int slot = find(key);
    if (slot < 0) {
      slot = -slot - 1;
      if (slot < end) {
        System.arraycopy(keys, slot, keys, slot + 1, end - slot);
        System.arraycopy(values, slot, values, slot + 1, end - slot);
      }
      keys[slot] = key;
      end++;
      size++;
    } else if (values[slot] == null) {
      size++;
    }
    values[slot] = value;
  }

  /** Removes {@code key} and returns its value, or null if it has none. */
  public V remove(long key) {
    int slot = find(key);
    V removed = slot < 0 ? null : value(slot);
    if (removed != null) {
      values[slot] = null;
      size--;
      while (first < end && values[first] == null) {
        first++;
      }
    }
    return removed;
  }

  /** Visits the present entries in the order of their keys; {@code visitor} may change the map. */
  public void forEach(BiConsumer<Long, ? super V> visitor) {
    for (long key : Arrays.copyOfRange(keys, first, end)) {
      V value = get(key);
      if (value != null) {
        visitor.accept(key, value);
      }
    }
  }

  /** A copy of the values, in the order of their keys. */
  List<V> values() {
    List<V> all = new ArrayList<>(size);
    for (int slot = first; slot < end; slot++) {
      if (values[slot] != null) {
        all.add(value(slot));
      }
    }
    return all;
  }

  /** Returns the slot of {@code key} in the form of {@link Arrays#binarySearch}. */
  private int find(long key) {
    if (first == end || key > keys[end - 1]) {
      return -end - 1;
    }
    long distance = key - keys[first];
    if (distance >= 0 && distance < end - first && keys[first + (int) distance] == key) {
      return first + (int) distance;
    }
    return Arrays.binarySearch(keys, first, end, key);
  }

  /** Drops the slots of removed keys, and grows the arrays unless half of them is then free. */
  private void makeRoom() {
    int kept = 0;
    for (int slot = first; slot < end; slot++) {
      if (values[slot] != null) {
        keys[kept] = keys[slot];
        values[kept++] = values[slot];
      }
    }
    Arrays.fill(values, kept, end, null);
    first = 0;
    end = kept;
    if (2 * kept >= keys.length) {
      keys = Arrays.copyOf(keys, Math.max(8, 2 * keys.length));
      values = Arrays.copyOf(values, keys.length);
    }
  }

  @SuppressWarnings("unchecked") // Only put stores values.
  private V value(int slot) {
    return (V) values[slot];
  }
}
