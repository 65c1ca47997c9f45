package io.quorate.core.sim;

import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.BitSet;

/** The bytes of a file. Pages of zeros take no memory, and copies share their equal pages. */
final class Pages {
  private static final int PAGE = 4_096;
  private static final byte[] ZEROS = new byte[PAGE];

  private byte[][] pages = new byte[4][];

  /** The pages that another instance may use too; they are copied before a change. */
  private final BitSet shared = new BitSet();

  /** Fills {@code target} with what is at {@code position} and behind. */
  void read(long position, ByteBuffer target) {
    long at = position;
    while (target.hasRemaining()) {
      int offset = (int) (at % PAGE);
      int count = Math.min(PAGE - offset, target.remaining());
      byte[] page = page(at);
      target.put(page == null ? ZEROS : page, offset, count);
      at += count;
    }
  }

  byte[] read(long position, int length) {
    ByteBuffer target = ByteBuffer.allocate(length);
    read(position, target);
    return target.array();
  }

  void write(long position, byte[] source, int from, int length) {
    long at = position;
    int index = from;
    int end = from + length;
    while (index < end) {
      int offset = (int) (at % PAGE);
      int count = Math.min(PAGE - offset, end - index);
      if (page(at) != null || !isZero(source, index, count)) {
        System.arraycopy(source, index, madePage(at), offset, count);
      }
      at += count;
      index += count;
    }
  }

  void zero(long from, long to) {
    long at = from;
    while (at < to && at / PAGE < pages.length) {
      int offset = (int) (at % PAGE);
      int count = (int) Math.min(PAGE - offset, to - at);
      if (count == PAGE) {
        pages[(int) (at / PAGE)] = null;
      } else if (page(at) != null) {
        Arrays.fill(madePage(at), offset, offset + count, (byte) 0);
      }
      at += count;
    }
  }

  Pages copy() {
    Pages copy = new Pages();
    copy.pages = pages.clone();
    shared.set(0, pages.length);
    copy.shared.set(0, pages.length);
    return copy;
  }

  /** Shares the pages that end within {@code [from, to)} with {@code other}, if they are equal. */
  void share(Pages other, long from, long to) {
    for (long at = from - from % PAGE; at + PAGE <= to; at += PAGE) {
      if (page(at) != null && Arrays.equals(page(at), other.page(at))) {
        int number = (int) (at / PAGE);
        pages[number] = other.pages[number];
        shared.set(number);
        other.shared.set(number);
      }
    }
  }

  static boolean isZero(byte[] bytes, int from, int length) {
    for (int at = from; at < from + length; at += PAGE) {
      int count = Math.min(PAGE, from + length - at);
      if (Arrays.mismatch(bytes, at, at + count, ZEROS, 0, count) >= 0) {
        return false;
      }
    }
    return true;
  }

  private byte[] page(long position) {
    long number = position / PAGE;
    return number < pages.length ? pages[(int) number] : null;
  }

  private byte[] madePage(long position) {
    int number = Math.toIntExact(position / PAGE);
    if (number >= pages.length) {
      pages = Arrays.copyOf(pages, Math.max(number + 1, 2 * pages.length));
    }
    if (pages[number] == null) {
      pages[number] = new byte[PAGE];
    } else if (shared.get(number)) {
      pages[number] = pages[number].clone();
    }
    shared.clear(number);
    return pages[number];
  }
}
