package io.quorate.consensus.store.state;

import io.quorate.consensus.memory.BytePages;
import io.quorate.consensus.memory.LongRowQueue;
import io.quorate.core.codec.ByteReader;
import java.util.Arrays;

/** A buffer of changes by position, which removes the oldest ones first. */
final class ChangeRing {
  private static final int DELETED = -1;
  private static final int EXPIRED = -2;

  private static final int INDEX = 0;
  private static final int PLACE = 1;
  private static final int KEY_LENGTH = 2;

  /** The length of the value, or {@link #DELETED} or {@link #EXPIRED}. */
  private static final int VALUE_LENGTH = 3;

  private final BytePages pages = new BytePages();
  private final LongRowQueue rows = new LongRowQueue(4);
  private long first;
  private long bytes;

  /** The position of the oldest change kept. */
  long first() {
    return first;
  }

  /** The position of the next change. */
  long end() {
    return first + rows.size();
  }

  /** The size of all keys and values. */
  long bytes() {
    return bytes;
  }

  /** Adds a change to the remaining bytes of {@code value}, or a deletion if that is null. */
  void add(long index, byte[] key, ByteReader value, boolean expired) {
    int length = key.length + (value == null ? 0 : value.remaining());
    long place = pages.reserve(end(), length, bytes);
    byte[] array = pages.array(place);
    System.arraycopy(key, 0, array, BytePages.offset(place), key.length);
    if (value != null) {
      int to = BytePages.offset(place) + key.length;
      System.arraycopy(value.array(), value.position(), array, to, value.remaining());
    }
    int row = rows.add(index, place);
    rows.set(row, KEY_LENGTH, key.length);
    rows.set(row, VALUE_LENGTH, value != null ? value.remaining() : expired ? EXPIRED : DELETED);
    bytes += length;
  }

  void removeFirst() {
    bytes -= length(first);
    rows.removeFirst(1);
    pages.forget(first);
    first++;
  }

  /** Removes all changes, and skips one position. */
  void clear() {
    while (!rows.isEmpty()) {
      removeFirst();
    }
    first++;
  }

  /** The log index of the change at {@code position}. */
  long index(long position) {
    return field(position, INDEX);
  }

  /** The size of the key and value at {@code position}. */
  int length(long position) {
    return (int) (field(position, KEY_LENGTH) + Math.max(0, field(position, VALUE_LENGTH)));
  }

  boolean concerns(KeyFilter filter, long position) {
    long place = field(position, PLACE);
    return filter.admits(
        pages.array(place), BytePages.offset(place), (int) field(position, KEY_LENGTH));
  }

  KeyChange get(long position) {
    long place = field(position, PLACE);
    byte[] array = pages.array(place);
    int from = BytePages.offset(place);
    int valueFrom = from + (int) field(position, KEY_LENGTH);
    int valueLength = (int) field(position, VALUE_LENGTH);
    return new KeyChange(
        index(position),
        Arrays.copyOfRange(array, from, valueFrom),
        valueLength < 0 ? null : Arrays.copyOfRange(array, valueFrom, valueFrom + valueLength),
        valueLength == EXPIRED);
  }

  private long field(long position, int column) {
    return rows.get((int) (position - first), column);
  }
}
