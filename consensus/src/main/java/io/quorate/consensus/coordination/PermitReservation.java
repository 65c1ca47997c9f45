package io.quorate.consensus.coordination;

import java.util.concurrent.atomic.AtomicLong;

/**
 * The permits of a limit that this process may use without a message. Any thread takes permits; all
 * other changes belong to the loop of the limit.
 */
final class PermitReservation {
  /** The value of {@link #refillAt} while no refill is to be requested. */
  static final long NEVER = -1;

  private final AtomicLong left = new AtomicLong();
  private final AtomicLong refillAt = new AtomicLong(NEVER);
  private volatile long untilNanos;

  /** The permits that are left, plus the used ones that are in no slot yet. */
  private long size;

  PermitReservation(long nowNanos) {
    this.untilNanos = nowNanos;
  }

  /**
   * Takes {@code permits} permits if {@code kept} more remain. The caller may use them only if the
   * reservation is still valid afterwards, since its thread may be suspended in between.
   */
  boolean take(long permits, long kept) {
    long before = left.get();
    while (before - kept >= permits) {
      if (left.compareAndSet(before, before - permits)) {
        return true;
      }
      before = left.get();
    }
    return false;
  }

  /** The time for which the permits may still be used; not positive if that time is over. */
  long validNanos(long nowNanos) {
    return untilNanos - nowNanos;
  }

  void validUntil(long nanos) {
    untilNanos = nanos;
  }

  /** Returns true once after the permits have fallen to the level of {@link #refillAt(long)}. */
  boolean claimRefill() {
    return left.get() <= refillAt.get() && refillAt.getAndSet(NEVER) != NEVER;
  }

  void refillAt(long level) {
    refillAt.set(level);
  }

  long left() {
    return left.get();
  }

  long size() {
    return size;
  }

  void add(long permits) {
    size += permits;
    left.addAndGet(permits);
  }

  /** Removes the unused permits above {@code most}, and returns their number. */
  long reduceTo(long most) {
    long removed = Math.max(0, left.getAndUpdate(before -> Math.min(before, most)) - most);
    size -= removed;
    return removed;
  }

  /** Records that {@code used} permits are in a slot now. */
  void reported(long used) {
    size -= used;
  }

  /** Removes all permits, and returns the number of the used ones. */
  long clear() {
    reduceTo(0);
    long used = size;
    size = 0;
    return used;
  }
}
