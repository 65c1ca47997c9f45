package io.quorate.models;

import io.quorate.core.lifecycle.Scope;
import java.util.concurrent.CompletableFuture;

/**
 * Records, in advance, that the code of a version on trial is about to run. A crash at any other
 * time does not count against the version. Thread-safe.
 */
final class TrialActivityRecorder {
  /** The idle time after which the mark on disk is deleted. */
  private static final long MARK_NANOS = 250_000_000L;

  /** The idle time after which the driver is informed. Longer, to save heartbeats. */
  private static final long REPORT_NANOS = 3_000_000_000L;

  /** The longest wait of a call for a slow disk. */
  private static final long DISK_NANOS = 20_000_000L;

  private final Scope scope;
  private final Mark mark;
  private final Runnable report;

  /** Null while there is no mark. Guarded by this, as are the fields below. */
  private CompletableFuture<Void> recorded;

  private int running;
  private long lastNanos;

  /** The mark on disk. Its implementation logs failures, so its results never fail. */
  interface Mark {
    CompletableFuture<?> set(boolean isRunning);
  }

  /** Runs {@code mark} and {@code report} on the event loop. */
  TrialActivityRecorder(Scope scope, Mark mark, Runnable report) {
    this.scope = scope;
    this.mark = mark;
    this.report = report;
    this.lastNanos = scope.nowNanos() - REPORT_NANOS;
  }

  synchronized boolean isActive() {
    return running > 0 || scope.nowNanos() - lastNanos < REPORT_NANOS;
  }

  /**
   * Begins a load or a call, which may run once the result is complete. Call {@link #exit}
   * afterwards.
   */
  synchronized CompletableFuture<Void> enter() {
    boolean isNews = !isActive();
    running++;
    if (recorded == null) {
      CompletableFuture<Void> next = new CompletableFuture<>();
      recorded = next;
      if (!scope.offer(() -> record(next, isNews))) {
        next.complete(null);
      }
    }
    return recorded;
  }

  private void record(CompletableFuture<Void> done, boolean isNews) {
    if (isNews) {
      report.run();
    }
    scope.then(mark.set(true), (marked, never) -> done.complete(null));
    scope.finishAfter(DISK_NANOS, () -> done.complete(null));
    scope.later(MARK_NANOS, this::settle);
  }

  /** Sends the replica's state to the driver, unless the registry is closed. */
  void reportNow() {
    scope.offer(report);
  }

  synchronized void exit() {
    running--;
    lastNanos = scope.nowNanos();
  }

  private synchronized void settle() {
    if (running > 0 || scope.nowNanos() - lastNanos < MARK_NANOS) {
      scope.later(MARK_NANOS, this::settle);
    } else {
      recorded = null;
      mark.set(false);
    }
  }
}
