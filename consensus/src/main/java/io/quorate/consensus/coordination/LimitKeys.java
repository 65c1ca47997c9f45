package io.quorate.consensus.coordination;

import io.quorate.consensus.coordination.LimitUsage.Name;
import io.quorate.consensus.coordination.SharedLimitCore.Need;
import io.quorate.consensus.coordination.SharedLimitCore.Update;
import io.quorate.consensus.store.Transaction;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.TimeUnit;

/**
 * The stored form of a limit, and the transactions with which one process changes it. All keys
 * expire. A limit has at most about 200 slots, and up to four keys for each process.
 *
 * <pre>
 * mark                        the limit in force; every reservation changes this key on condition
 *                             of its version, so that only one of two concurrent ones succeeds;
 *                             a claim changes it without that condition
 * used/INDEX-PROCESS          a slot: used permits, kept for a period after the last addition
 * used-open                   0; exists for a hundredth of a period after a slot has begun
 * held/PROCESS                a reservation, kept for a period after its last possible use
 * named/RANK/PERMITS/PROCESS  0; the number that a running process names
 * need/PROCESS                the demand per period of a process with a shortage
 * waiting/PROCESS             0; exists while callers of that process wait
 * </pre>
 *
 * <p>The former format has {@code mark}, {@code need/}, and keys without a slash for reserved and
 * used permits. Its readers count the value of every unknown key as used, and use the same
 * condition on {@code mark}. Keys that hold no permits therefore have the value 0, and processes of
 * both formats can share a limit.
 */
final class LimitKeys {
  static final String MARK = "mark";
  static final String USED = "used/";
  static final String OPEN = "used-open";
  static final String HELD = "held/";
  static final String NAMED = "named/";
  static final String NEED = "need/";
  static final String WAITING = "waiting/";

  /** Slots are shared only beyond this number, since an addition delays the expiry of a slot. */
  static final int SLOTS = 100;

  private static final int DRIFT_PART = 32;
  private static final long MIN_NAME_NANOS = TimeUnit.SECONDS.toNanos(10);
  private static final long MAX_NAME_NANOS = TimeUnit.MINUTES.toNanos(2);

  private final String process;
  private final long periodNanos;
  private final Duration usedTtl;

  /** Creates the keys of {@code process}, whose name is unique and does not end with a hyphen. */
  LimitKeys(String process, long periodNanos) {
    this.process = process;
    this.periodNanos = periodNanos;
    this.usedTtl = withDrift(periodNanos);
  }

  /** Adds three percent, for clocks that run at different speeds. */
  static Duration withDrift(long nanos) {
    return Duration.ofMillis(TimeUnit.NANOSECONDS.toMillis(nanos + nanos / DRIFT_PART) + 1);
  }

  /** Adds {@code update} to {@code next}, on condition that no process has reserved meanwhile. */
  Transaction<String, Long> reserve(Transaction<String, Long> next, LimitUsage use, Update update) {
    requireMark(next, use);
    write(next, use, update);
    return next;
  }

  /** Returns whether a {@link #claim} changes no key that another process may have changed. */
  static boolean allowsClaim(LimitUsage use) {
    return !use.ownNames().isEmpty() && use.slotCount() < SLOTS;
  }

  /**
   * Adds {@code update} to {@code next}, whatever other processes have reserved meanwhile. Every
   * write of this process changes its name, so a delayed claim cannot replace a later write.
   */
  Transaction<String, Long> claim(Transaction<String, Long> next, LimitUsage use, Update update) {
    write(next.ifVersion(keyOf(use.ownNames().get(0)), use.nameVersion()), use, update);
    return next;
  }

  private void write(Transaction<String, Long> next, LimitUsage use, Update update) {
    mark(next, update.limit());
    addUsed(next, use, update.used());
    if (update.held() > 0) {
      next.put(HELD + process, update.held(), reservationTtl(update.validNanos()));
    } else {
      next.delete(HELD + process);
    }
    for (Name earlier : use.ownNames()) {
      if (!earlier.equals(update.name())) {
        next.delete(keyOf(earlier));
      }
    }
    name(next, update);
    update.need().ifPresent(need -> publish(next, need));
  }

  /** Adds only the name of the process to {@code next}. */
  Transaction<String, Long> name(Transaction<String, Long> next, Update update) {
    long nameNanos = Math.max(MIN_NAME_NANOS, Math.min(MAX_NAME_NANOS, 2 * update.validNanos()));
    return next.put(keyOf(update.name()), 0L, Duration.ofNanos(nameNanos));
  }

  /**
   * Reduces the reservation to its {@code used} permits, and deletes the other keys of the process.
   * Needs no read and cannot conflict, since a closing node has little time.
   */
  Transaction<String, Long> release(
      Transaction<String, Long> last, Optional<Name> name, long used) {
    name.ifPresent(own -> last.delete(keyOf(own)));
    last.delete(NEED + process).delete(WAITING + process);
    return used > 0 ? last.put(HELD + process, used, usedTtl) : last.delete(HELD + process);
  }

  /** Moves a released reservation into a slot, so that closed limits leave no key behind. */
  Transaction<String, Long> merge(Transaction<String, Long> next, LimitUsage use) {
    requireMark(next, use);
    mark(next, use.markedLimit());
    addUsed(next, use, use.held());
    return next.delete(HELD + process);
  }

  private static void requireMark(Transaction<String, Long> next, LimitUsage use) {
    if (use.markVersion() > 0) {
      next.ifVersion(MARK, use.markVersion());
    } else {
      next.ifAbsent(MARK);
    }
  }

  private void mark(Transaction<String, Long> next, long limit) {
    // The mark outlives every reservation, so its absence proves that no permit is taken.
    next.put(MARK, limit, reservationTtl(Math.max(periodNanos, SharedLimitCore.IDLE_VALID_NANOS)));
  }

  private void addUsed(Transaction<String, Long> next, LimitUsage use, long permits) {
    if (permits == 0) {
      return;
    }
    Optional<String> shared = use.slotCount() < SLOTS ? Optional.empty() : use.openSlot();
    String slot = shared.orElse(USED + use.index() + "-" + process);
    next.put(slot, use.usedIn(slot) + permits, usedTtl);
    if (shared.isEmpty()) {
      next.put(OPEN, 0L, Duration.ofNanos(periodNanos / SLOTS));
    }
  }

  private void publish(Transaction<String, Long> next, Need need) {
    next.put(NEED + process, need.permits(), usedTtl);
    if (need.waiting()) {
      next.put(WAITING + process, 0L, usedTtl);
    } else {
      next.delete(WAITING + process);
    }
  }

  private Duration reservationTtl(long validNanos) {
    return withDrift(periodNanos + validNanos + validNanos / 10);
  }

  private String keyOf(Name name) {
    return NAMED + name.rank() + "/" + name.permits() + "/" + process;
  }
}
