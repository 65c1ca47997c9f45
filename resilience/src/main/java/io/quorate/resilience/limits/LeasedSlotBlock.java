package io.quorate.resilience.limits;

import java.util.concurrent.atomic.AtomicLongArray;
import java.util.concurrent.atomic.AtomicReference;

/**
 * A block of places of {@link LeasedSlots}, starting at {@code base}, with a link to the next
 * block.
 */
final class LeasedSlotBlock {
  final int base;
  final int size;
  final AtomicReference<LeasedSlotBlock> next = new AtomicReference<>();

  private final AtomicLongArray busy;

  /**
   * For each place, the time when it was last taken, shifted by one; bit 0 is set while it is
   * taken.
   */
  private final AtomicLongArray holdings;

  /** The last known position of a free place. Racy on purpose: the search may start at any word. */
  private int hint;

  LeasedSlotBlock(int base, int size) {
    this.base = base;
    this.size = size;
    this.busy = new AtomicLongArray((size + 63) / 64);
    this.holdings = new AtomicLongArray(size);
  }

  int end() {
    return base + size;
  }

  long holding(int index) {
    return holdings.get(index);
  }

  /** Takes a free place, if any. */
  long take(long nowTick) {
    int words = busy.length();
    int begin = words == 1 ? 0 : hint;
    for (int i = 0; i < words; i++) {
      int word = begin + i < words ? begin + i : begin + i - words;
      long marks = busy.get(word);
      long free = ~marks & existing(word);
      while (free != 0) {
        long mark = Long.lowestOneBit(free);
        if (busy.compareAndSet(word, marks, marks | mark)) {
          seenFree(word);
          int index = word * 64 + Long.numberOfTrailingZeros(mark);
          long tick = TickArithmetic.after(holdings.get(index) >>> 1, nowTick);
          holdings.set(index, tick << 1 | 1);
          return LeasedSlots.holding(base + index, tick);
        }
        marks = busy.get(word);
        free = ~marks & existing(word);
      }
    }
    return LeasedSlots.NONE;
  }

  boolean takeOver(int index, long held, long tick) {
    return holdings.compareAndSet(index, held, tick << 1 | 1);
  }

  boolean release(int index, long tick) {
    long held = tick << 1 | 1;
    if (!holdings.compareAndSet(index, held, held - 1)) {
      return false;
    }
    int word = index >>> 6;
    long mark = 1L << index;
    long marks;
    do {
      marks = busy.get(word);
    } while (!busy.compareAndSet(word, marks, marks & ~mark));
    seenFree(word);
    return true;
  }

  private void seenFree(int word) {
    if (hint != word) {
      hint = word;
    }
  }

  private long existing(int word) {
    int last = size - word * 64;
    return last >= 64 ? -1 : (1L << last) - 1;
  }
}
