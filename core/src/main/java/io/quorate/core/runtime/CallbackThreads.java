package io.quorate.core.runtime;

import io.quorate.core.EventLoop;
import io.quorate.core.Metrics;
import io.quorate.core.lifecycle.LoopWakeup;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs users' code. Callbacks begin in the order given, each after the one before, and one that
 * blocks delays the others by about a millisecond. Urgent callbacks, such as those about lost locks
 * and elections, have threads of their own. Thread-safe.
 */
final class CallbackThreads implements Executor {
  /**
   * If more callbacks of one kind block, the others run on virtual threads. The limit is high
   * because a few callbacks that block in native code would stop all virtual threads.
   */
  static final int PLATFORM_THREADS = 1_024;

  private static final Logger log = LoggerFactory.getLogger(CallbackThreads.class);
  private static final long DRAIN_NANOS = TimeUnit.SECONDS.toNanos(2);
  private static final long INTERRUPT_NANOS = TimeUnit.SECONDS.toNanos(1);

  /** Checks by the watchdog after which a blocked callback is reported. */
  private static final int REPORTED_AFTER_LOOKS = 40;

  /** Blocked callbacks whose stacks are logged. The metric counts all. */
  private static final int MAX_REPORTED = 4;

  private final List<ElasticThreads> pools;
  private final ElasticThreads ordinary;
  private final ElasticThreads urgent;
  private final Source[] sources;
  private final Metrics.Counter failures;

  /** Callbacks that were running at the last check, by thread. Owned by the watchdog's thread. */
  private Map<Thread, Seen> seen = new HashMap<>();

  private volatile long blocked;

  /** A callback that has run for {@code looks} checks. */
  private record Seen(long task, int looks) {}

  /** Wakes a thread for the callbacks of {@code loop}. */
  private record Source(EventLoop loop, LoopWakeup attending) {}

  /** The first of {@code loops} schedules the checks for blocked callbacks. */
  CallbackThreads(String threadPrefix, List<? extends EventLoop> loops, Metrics metrics) {
    EventLoop timers = loops.get(0);
    metrics.describe("callback_failures_total", "Application callbacks that threw an exception.");
    metrics.describe("callbacks_blocked", "Application callbacks that have blocked for 10 s.");
    this.failures = metrics.counter("callback_failures_total");
    this.urgent =
        new ElasticThreads(threadPrefix + "urgent-", 1, PLATFORM_THREADS, timers, this::failed);
    this.ordinary = new ElasticThreads(threadPrefix, 1, PLATFORM_THREADS, timers, this::failed);
    this.pools = List.of(urgent, ordinary);
    this.sources =
        loops.stream()
            .map(loop -> new Source(loop, new LoopWakeup(loop, ordinary::attend)))
            .toArray(Source[]::new);
    metrics.gauge("callbacks_blocked", () -> blocked);
  }

  @Override
  public void execute(Runnable callback) {
    ordinary.add(callback);
    if (!attendsLater()) {
      ordinary.attend();
    }
  }

  /**
   * On an event loop, wakes a thread after the present task. That task often completes many
   * futures, and a thread would otherwise wake and sleep again for each of them.
   */
  private boolean attendsLater() {
    for (Source source : sources) {
      if (source.loop.inLoop()) {
        return source.attending.wake();
      }
    }
    return false;
  }

  /** Runs callbacks that must not wait for ordinary ones. */
  Executor urgent() {
    return urgent;
  }

  private void failed(Throwable failure) {
    failures.increment();
    log.error("callback failed", failure);
  }

  /**
   * Logs callbacks that have blocked for long. Runs on the watchdog's thread, four times a second.
   */
  void report() {
    Map<Thread, Seen> now = new HashMap<>();
    for (ElasticThreads threads : pools) {
      for (ElasticThreads.Worker worker : threads.workers()) {
        long task = worker.task();
        if ((task & 1) == 1) {
          now.put(worker.thread(), seenAgain(worker.thread(), task));
        }
      }
    }
    seen = now;
    blocked = now.values().stream().filter(each -> each.looks >= REPORTED_AFTER_LOOKS).count();
  }

  private Seen seenAgain(Thread thread, long task) {
    Seen before = seen.get(thread);
    int looks = before != null && before.task == task ? before.looks + 1 : 0;
    if (looks == REPORTED_AFTER_LOOKS && blocked++ < MAX_REPORTED) {
      log.warn(
          "callback blocked for over 10 s thread={} at={}",
          thread.getName(),
          List.of(thread.getStackTrace()));
    }
    return new Seen(task, looks);
  }

  /**
   * Gives running and waiting callbacks two seconds, then interrupts them. Threads end when they
   * are idle. If a callback calls this method, it waits only for the others.
   */
  void close() {
    // A loop may have ended before it could wake a thread.
    ordinary.attend();
    pools.forEach(ElasticThreads::close);
    if (!join(DRAIN_NANOS)) {
      log.warn("callbacks still running after close are interrupted");
      pools.forEach(ElasticThreads::interrupt);
      join(INTERRUPT_NANOS);
    }
  }

  private boolean join(long nanos) {
    long endNanos = System.nanoTime() + nanos;
    return pools.stream().allMatch(pool -> pool.join(endNanos));
  }
}
