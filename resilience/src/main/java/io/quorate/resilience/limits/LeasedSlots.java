package io.quorate.resilience.limits;

import java.util.Set;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongSupplier;

/**
 * Numbered slots, called places, each leased to at most one holder. Safe for use by many threads,
 * lock free; taking and releasing allocate nothing.
 *
 * <p>A place remembers when it was taken, and no place is taken twice at one tick. Place and tick
 * together thus name one holding: releasing it a second time, or after its lease has been taken
 * over, does nothing.
 *
 * <p>Invariant: marks of busy places never outnumber {@code inUse}. Taking counts first and then
 * marks; releasing unmarks first and then counts. So every counted caller finds a free place.
 */
public final class LeasedSlots {
  public static final int MAX_SIZE = 1_000_000;
  public static final long NONE = -1;

  private static final int SLOT_BITS = 20;

  /** Bounds the memory for callers that never report their outcome. */
  private static final int MAX_OVERDUE = 1000;

  private final AtomicInteger inUse = new AtomicInteger();
  private final LeasedSlotBlock first;

  /** Since when the clock has been seen behind, shifted by one, bit 0 set; 0 while it is not. */
  private final AtomicLong behindSince = new AtomicLong();

  /** Holdings whose place was taken over; null if they are not tracked. */
  private final Set<Long> overdue;

  public LeasedSlots(int size) {
    this(size, null);
  }

  /** Adds the holdings whose places are taken over to {@code overdue}, which must be concurrent. */
  public LeasedSlots(int size, Set<Long> overdue) {
    this.first = new LeasedSlotBlock(0, size);
    this.overdue = overdue;
  }

  /** Makes sure that there are {@code size} places. */
  public void grow(int size) {
    LeasedSlotBlock last = first;
    while (last.end() < size) {
      LeasedSlotBlock next = last.next.get();
      if (next == null) {
        // At least as many again, so that many small steps do not make a long chain.
        int more = Math.min(MAX_SIZE - last.end(), Math.max(size - last.end(), last.end()));
        last.next.compareAndSet(null, new LeasedSlotBlock(last.end(), more));
        next = last.next.get();
      }
      last = next;
    }
  }

  /**
   * Takes a place, or the place of a holder whose lease has run out.
   *
   * @param limit how many places may be taken now, at most the size
   * @param leaseTicks how long a holder may keep its place while others want it; 0 for ever
   * @param clock asked again if {@code nowTick} is from before a holder came; may be null
   * @return a holding, not negative, or {@link #NONE}
   */
  public long take(int limit, long nowTick, long leaseTicks, LongSupplier clock) {
    int count;
    do {
      count = inUse.get();
      if (count >= limit) {
        return leaseTicks == 0 ? NONE : takeOver(nowTick, leaseTicks, clock);
      }
    } while (!inUse.compareAndSet(count, count + 1));
    LeasedSlotBlock block = first;
    while (true) {
      long holding = block.take(nowTick);
      if (holding != NONE) {
        return holding;
      }
      LeasedSlotBlock next = block.next.get();
      block = next == null ? first : next;
    }
  }

  /**
   * A reading of the clock from before a place was taken says nothing about its lease. Such a lease
   * is over only if the clock has been set back: a fresh reading confirms that, or the readings
   * stay behind for a whole lease.
   */
  private long takeOver(long nowTick, long leaseTicks, LongSupplier clock) {
    long behind = behindSince.get();
    boolean wasBehind = behind != 0 && TickArithmetic.since(behind >>> 1, nowTick) > leaseTicks;
    boolean isBehind = false;
    for (LeasedSlotBlock block = first; block != null; block = block.next.get()) {
      for (int i = 0; i < block.size; i++) {
        long held = block.holding(i);
        if ((held & 1) == 0) {
          continue;
        }
        long heldTicks = TickArithmetic.since(held >>> 1, nowTick);
        boolean over = heldTicks > leaseTicks;
        if (TickArithmetic.isSetBack(heldTicks)) {
          isBehind = true;
          over = clock == null ? wasBehind : isSetBack(held >>> 1, clock);
        }
        long tick = TickArithmetic.after(held >>> 1, nowTick);
        if (over && block.takeOver(i, held, tick)) {
          if (overdue != null && overdue.size() < MAX_OVERDUE) {
            overdue.add(holding(block.base + i, held >>> 1));
          }
          return holding(block.base + i, tick);
        }
      }
    }
    if (isBehind != (behind != 0)) {
      behindSince.compareAndSet(behind, isBehind ? nowTick << 1 | 1 : 0);
    }
    return NONE;
  }

  /**
   * Counts a holder without giving it a place. Use this only without leases, for a holder that
   * calls {@link #leave} exactly once. The holder marks no place, so other holders still find
   * theirs.
   */
  public boolean enter(int limit) {
    int count;
    do {
      count = inUse.get();
      if (count >= limit) {
        return false;
      }
    } while (!inUse.compareAndSet(count, count + 1));
    return true;
  }

  /** Releases a holder that {@link #enter} has counted. */
  public void leave() {
    inUse.decrementAndGet();
  }

  private static boolean isSetBack(long heldTick, LongSupplier clock) {
    return TickArithmetic.isSetBack(
        TickArithmetic.since(heldTick, TickArithmetic.of(clock.getAsLong())));
  }

  /** Gives the place back; false if this holding has ended before. */
  public boolean release(long holding) {
    int slot = slot(holding);
    LeasedSlotBlock block = first;
    while (block != null && slot >= block.end()) {
      block = block.next.get();
    }
    if (block == null || !block.release(slot - block.base, tick(holding))) {
      return false;
    }
    inUse.decrementAndGet();
    return true;
  }

  public int inUse() {
    return inUse.get();
  }

  /** The number of slots that have been held for longer than {@code ticks}. */
  public int heldLongerThan(long ticks, long nowTick) {
    int count = 0;
    for (LeasedSlotBlock block = first; block != null; block = block.next.get()) {
      for (int i = 0; i < block.size; i++) {
        long held = block.holding(i);
        if ((held & 1) != 0 && TickArithmetic.since(held >>> 1, nowTick) > ticks) {
          count++;
        }
      }
    }
    return count;
  }

  public static long holding(int slot, long tick) {
    return tick << SLOT_BITS | slot;
  }

  public static int slot(long holding) {
    return (int) holding & (1 << SLOT_BITS) - 1;
  }

  public static long tick(long holding) {
    return holding >>> SLOT_BITS;
  }
}
