package io.quorate.consensus.memory;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;

/**
 * Stores bytes that are added and released in order, in a few reused arrays. The garbage collector
 * moves these arrays once or twice and then leaves them in place, whereas it would copy many small
 * ones at each pause until they are released.
 *
 * <p>Contents are addressed by a place: a number that encodes the page and the offset in it.
 *
 * <p>Released bytes will be overwritten: readers must copy them.
 */
public final class BytePages {
  private static final int MIN_BYTES = 4 << 10;

  /**
   * The number of pages that share the contents, at least, so that little of their space is unused.
   */
  private static final int PARTS = 8;

  /** With its header, an array fills exactly one region of the G1 collector. */
  private static final int MAX_BYTES = (1 << 20) - 16;

  private static final class Page {
    final byte[] bytes;
    int used;
    long lastPosition;

    Page(int size) {
      this.bytes = new byte[size];
    }
  }

  /** The pages in the order of their contents. */
  private final List<Page> pages = new ArrayList<>();

  /** The last of {@link #pages}, which is being filled; null if there is none. */
  private Page last;

  /** The numbers of the first page and of the next new one. They may wrap around. */
  private int firstNumber;

  private int nextNumber;

  private final Deque<Page> free = new ArrayDeque<>();

  /**
   * Reserves space behind the present contents, and returns its place.
   *
   * @param position the position of the new contents; usually higher than earlier ones
   * @param retained the size of the present contents, which determines the size of new pages
   */
  public long reserve(long position, int length, long retained) {
    if (last == null || last.bytes.length - last.used < length) {
      long size = Math.min(MAX_BYTES, Math.max(MIN_BYTES, retained / PARTS));
      last = next(Math.max(length, (int) size));
      pages.add(last);
      nextNumber++;
    }
    long place = ((long) (nextNumber - 1) << Integer.SIZE) + last.used;
    last.used += length;
    last.lastPosition = position;
    return place;
  }

  private Page next(int size) {
    for (Page used = free.pollFirst(); used != null; used = free.pollFirst()) {
      if (used.bytes.length >= size) {
        used.used = 0;
        return used;
      }
      // The page was allocated when there was less data: no later page will be as small.
    }
    return new Page(size);
  }

  /** The array that contains {@code place}, which must not have been released. */
  public byte[] array(long place) {
    int number = (int) (place >> Integer.SIZE);
    return (number == nextNumber - 1 ? last : pages.get(number - firstNumber)).bytes;
  }

  /** The offset of {@code place} in its array. */
  public static int offset(long place) {
    return (int) place;
  }

  /** Releases all contents up to {@code position}. */
  public void forget(long position) {
    int count = 0;
    while (count < pages.size() && pages.get(count).lastPosition <= position) {
      free.addLast(pages.get(count++));
    }
    if (count > 0) {
      pages.subList(0, count).clear();
      firstNumber += count;
      last = pages.isEmpty() ? null : last;
    }
  }
}
