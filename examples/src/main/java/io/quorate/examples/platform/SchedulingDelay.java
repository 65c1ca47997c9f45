package io.quorate.examples.platform;

import io.quorate.examples.serving.Latencies;
import java.util.Locale;

/**
 * Measures how late the machine wakes a sleeping thread. Every thread on a request's way suffers
 * that delay.
 */
final class SchedulingDelay implements AutoCloseable {
  private static final long PERIOD_NANOS = 10_000_000;

  /** A request passes about ten threads, so this delay alone uses up its 100 ms. */
  private static final double HARMFUL_P99_MILLIS = 10;

  /** A stall of this length leaves too little of a request's 250 ms. */
  private static final double HARMFUL_STALL_MILLIS = 150;

  private final Latencies delays = new Latencies();
  private volatile boolean closed;

  /** Begins to measure. */
  SchedulingDelay() {
    Thread thread = new Thread(this::measure, "scheduling-delay");
    thread.setDaemon(true);
    thread.start();
  }

  private void measure() {
    while (!closed) {
      long dueNanos = System.nanoTime() + PERIOD_NANOS;
      Waiting.untilNanos(dueNanos);
      delays.add(System.nanoTime() - dueNanos);
    }
  }

  /**
   * Adds the delays so far to the score, and names them as a cause if they can explain its misses.
   */
  void addTo(Scorecard score) {
    double p99 = delays.millis(0.99);
    double longest = delays.millis(1);
    score.tell("scheduling delay of this machine: p99", p99, "ms");
    score.tell("scheduling delay of this machine: longest", longest, "ms");
    if (p99 > HARMFUL_P99_MILLIS || longest > HARMFUL_STALL_MILLIS) {
      score.explainTimes(
          String.format(
              Locale.ROOT,
              "This machine was too busy: it woke a thread %.0f ms late in one of 100 cases, and"
                  + " once %.0f ms late.",
              p99,
              longest));
    }
  }

  @Override
  public void close() {
    closed = true;
  }
}
