package io.quorate.core.runtime;

import io.quorate.core.Clock;
import io.quorate.core.EventLoop;
import io.quorate.core.Metrics;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Reports event loops that are blocked: gives each loop a small task again and again, and if one
 * has not run for a second, logs where the loop's thread is and counts {@code
 * event_loop_stalls_total}. Callbacks are looked after in the same rhythm.
 */
final class LoopWatchdog implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(LoopWatchdog.class);
  private static final long PERIOD_MILLIS = 250;
  private static final long STALL_NANOS = TimeUnit.SECONDS.toNanos(1);

  private final Clock clock;
  private final List<Beat> beats = new ArrayList<>();
  private final Duties duties;
  private final Metrics.Counter stalls;
  private final Thread thread;
  private volatile boolean closed;

  /** Tasks of the environment on the watchdog's thread. */
  interface Duties {
    /**
     * Called four times a second.
     *
     * @return whether to look after the event loops now, which takes a little memory
     */
    boolean look();

    /** An event loop has ended though the watchdog was not closed: the node cannot go on. */
    void loopEnded(RejectedExecutionException cause);
  }

  /** Sent to one loop; at most one is on its way to each. */
  private final class Beat implements Runnable {
    private final EventLoop loop;
    private final int number;
    private volatile Thread loopThread;
    private volatile boolean waiting;
    private long sentNanos;
    private boolean reported;

    private Beat(EventLoop loop, int number) {
      this.loop = loop;
      this.number = number;
    }

    @Override
    public void run() {
      loopThread = Thread.currentThread();
      waiting = false;
    }

    /** On the watchdog's thread. */
    private void look() {
      long now = clock.monotonicNanos();
      if (!waiting) {
        reported = false;
        waiting = true;
        sentNanos = now;
        loop.execute(this);
      } else if (!reported && now - sentNanos > STALL_NANOS) {
        reported = true;
        stalls.increment();
        Thread busy = loopThread;
        log.warn(
            "event loop is blocked loop={} millis={} at={}",
            number,
            TimeUnit.NANOSECONDS.toMillis(now - sentNanos),
            busy == null ? "unknown" : List.of(busy.getStackTrace()));
      }
    }
  }

  LoopWatchdog(
      String threadName, List<EventLoop> loops, Duties duties, Clock clock, Metrics metrics) {
    this.duties = duties;
    this.clock = clock;
    metrics.describe("event_loop_stalls_total", "Times an event loop was busy for over a second.");
    this.stalls = metrics.counter("event_loop_stalls_total");
    for (EventLoop loop : loops) {
      beats.add(new Beat(loop, beats.size()));
    }
    this.thread = new Thread(null, this::watch, threadName, 0, false);
    thread.setDaemon(true);
    thread.start();
  }

  @Override
  public void close() {
    closed = true;
    thread.interrupt();
  }

  /** One failure ends no watch: this thread has to notice when the heap is full. */
  private void look() {
    if (!duties.look()) {
      return;
    }
    try {
      beats.forEach(Beat::look);
    } catch (RejectedExecutionException e) {
      throw e;
    } catch (RuntimeException | OutOfMemoryError e) {
      report(e);
    }
  }

  static void report(Throwable failure) {
    try {
      log.warn("the node has failed", failure);
    } catch (OutOfMemoryError e) {
      // No memory to say so either: the next look finds out whether the heap stays full.
    }
  }

  private void watch() {
    try {
      while (true) {
        Thread.sleep(PERIOD_MILLIS);
        look();
      }
    } catch (InterruptedException e) {
      log.debug("watchdog stopped cause={}", e.toString());
    } catch (RejectedExecutionException e) {
      if (!closed) {
        duties.loopEnded(e);
      }
    }
  }
}
