package io.quorate.resilience;

import java.lang.ref.WeakReference;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReferenceArray;

/**
 * Remembers the latest calls that failed after retries. An outer guard does not retry such a
 * failure if the call was part of its own attempt; otherwise three attempts would become nine.
 *
 * <p>Guards nested by users' code do not know each other, and equal failures prove nothing: many
 * calls fail with the same status or constant exception. A call is part of an attempt if the
 * attempt started it, or if the attempt ends while the call reports its result. Both cases are
 * recognized by the current thread. These records are used only when calls fail, and keep no
 * failure and no result reachable.
 */
final class ExhaustedRetryTracker {
  private static final int SIZE = 256;
  private static final int MAX_CAUSES = 16;
  private static final AtomicLong COUNT = new AtomicLong();
  private static final AtomicReferenceArray<GiveUp> LATEST = new AtomicReferenceArray<>(SIZE);

  /** One failed call. */
  static final class GiveUp {
    private final long number;
    private final long threadId;
    private final long beginThreadId;

    /** Number of calls that had failed when this one began. */
    private final long beginCount;

    private final boolean isSynchronous;
    private final boolean isNull;

    /** The identity of the failure, or the result that counts as one. */
    private final WeakReference<Object> end;

    /** The result, if it may be boxed again before it is compared, such as a status; else null. */
    private final Object boxed;

    /** True if the call is completing its future, on its thread. */
    private volatile boolean isTelling;

    private GiveUp(
        Object end, long number, long beginThreadId, long beginCount, boolean isSynchronous) {
      this.number = number;
      this.threadId = SyncCall.threadId();
      this.beginThreadId = beginThreadId;
      this.beginCount = beginCount;
      this.isSynchronous = isSynchronous;
      this.isNull = end == null;
      this.end =
          new WeakReference<>(
              end instanceof Throwable failure ? Failures.identityOf(failure) : end);
      this.boxed =
          end instanceof Number || end instanceof Boolean || end instanceof Character ? end : null;
    }

    /** Returns whether this call ended with {@code other}, or with one of its causes. */
    private boolean endedWith(Object other) {
      Object each = other;
      for (int depth = 0; depth < MAX_CAUSES && each instanceof Throwable failure; depth++) {
        if (end.refersTo(failure) || end.refersTo(Failures.identityOf(failure))) {
          return true;
        }
        each = failure.getCause();
      }
      return other == null ? isNull : end.refersTo(other) || other.equals(boxed);
    }
  }

  private ExhaustedRetryTracker() {}

  /**
   * The number of failed calls so far. Read it before an attempt to find the calls that fail later.
   */
  static long count() {
    return COUNT.get();
  }

  /** Records that a call on this thread has failed with {@code failure}. */
  static void add(Throwable failure) {
    add(failure, SyncCall.threadId(), 0, true);
  }

  /**
   * Records that an asynchronous call has failed with {@code failure}, and runs {@code tell}, which
   * completes the call's future.
   */
  static void tell(Throwable failure, long beginThreadId, long beginCount, Runnable tell) {
    GiveUp giveUp = add(failure, beginThreadId, beginCount, false);
    giveUp.isTelling = true;
    try {
      tell.run();
    } finally {
      giveUp.isTelling = false;
    }
  }

  private static GiveUp add(
      Throwable failure, long beginThreadId, long beginCount, boolean isSynchronous) {
    long number = COUNT.incrementAndGet();
    GiveUp giveUp = new GiveUp(endOf(failure), number, beginThreadId, beginCount, isSynchronous);
    LATEST.set((int) (number % SIZE), giveUp);
    return giveUp;
  }

  /**
   * Returns whether {@code failure} comes from a call within an attempt that has occupied this
   * thread since {@code count}.
   */
  static boolean areWithin(Throwable failure, long count) {
    return anySince(count, endOf(failure), true);
  }

  /** The same for work that has returned {@code result}, unless {@code thrown} is not null. */
  static boolean areWithin(Throwable thrown, Object result, long count) {
    Object end = thrown == null ? result : endOf(Failures.unwrapped(thrown));
    return anySince(count, end, true);
  }

  /**
   * Returns whether {@code failure} comes from a call that is reporting its result on this thread.
   */
  static boolean areTelling(Throwable failure, long count) {
    return anySince(count, endOf(failure), false);
  }

  private static boolean anySince(long count, Object end, boolean isThreadOurs) {
    long threadId = SyncCall.threadId();
    long last = COUNT.get();
    for (long each = last; each > count && each > last - SIZE; each--) {
      GiveUp giveUp = LATEST.get((int) (each % SIZE));
      if (giveUp == null || giveUp.number <= count || !giveUp.endedWith(end)) {
        continue;
      }
      boolean isHere = giveUp.threadId == threadId;
      boolean isOurs =
          isThreadOurs
              ? isHere || giveUp.beginThreadId == threadId && giveUp.beginCount >= count
              // A synchronous call in a task whose stage completes on the same thread.
              : isHere && (giveUp.isTelling || giveUp.isSynchronous && end instanceof Throwable);
      if (isOurs) {
        return true;
      }
    }
    return false;
  }

  private static Object endOf(Throwable failure) {
    return failure instanceof BadResultException bad ? bad.result() : failure;
  }
}
