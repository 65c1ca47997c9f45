package io.quorate.resilience.serving;

import io.quorate.resilience.Deadline;
import io.quorate.resilience.Timer;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicBoolean;

/**
 * Runs an action at the deadline of each request that has not ended. Thread-safe.
 *
 * <p>The timer has one lock for the whole process, and most requests end long before their
 * deadline. So a request gets a task of the timer only once its deadline is near, or it has proved
 * slow. Until then, one periodic task looks at all requests.
 */
final class DeadlineWatcher {
  private static final long PERIOD_NANOS = 10_000_000;

  /** The periods after which a request gets its own task, so that the periodic one can stop. */
  private static final int MAX_PERIODS = 10;

  private record Watch(
      Deadline deadline, CompletableFuture<?> answer, Runnable expire, int periods) {}

  private final Timer timer;
  private final Queue<Watch> deferred = new ConcurrentLinkedQueue<>();
  private final AtomicBoolean isPlanned = new AtomicBoolean();

  DeadlineWatcher(Timer timer) {
    this.timer = timer;
  }

  /** Runs {@code expire} at the deadline, unless {@code answer} has completed by then. */
  void watch(Deadline deadline, CompletableFuture<?> answer, Runnable expire) {
    watch(new Watch(deadline, answer, expire, 0));
  }

  @SuppressWarnings("FutureReturnValueIgnored") // the owner of the answer reports its failure
  private void watch(Watch watch) {
    long remainingNanos = watch.deadline.remainingNanos();
    if (remainingNanos == Long.MAX_VALUE) {
      return;
    }
    if (remainingNanos < 2 * PERIOD_NANOS || watch.periods == MAX_PERIODS) {
      Runnable cancel = timer.schedule(remainingNanos, watch.expire);
      watch.answer.whenComplete((_, _) -> cancel.run());
      return;
    }
    deferred.add(watch);
    if (!isPlanned.get() && isPlanned.compareAndSet(false, true)) {
      try {
        timer.schedule(PERIOD_NANOS, this::sweep);
      } catch (RuntimeException e) {
        isPlanned.set(false);
        throw e;
      }
    }
  }

  private void sweep() {
    isPlanned.set(false);
    List<Watch> open = new ArrayList<>();
    for (Watch each = deferred.poll(); each != null; each = deferred.poll()) {
      if (!each.answer.isDone()) {
        open.add(new Watch(each.deadline, each.answer, each.expire, each.periods + 1));
      }
    }
    open.forEach(this::watch);
  }
}
