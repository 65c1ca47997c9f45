package io.quorate.core.storage.io;

import io.quorate.core.Environment;
import java.util.ArrayList;
import java.util.List;
import java.util.OptionalLong;
import java.util.function.LongSupplier;

/**
 * Tracks the unfinished writes and syncs of all components of one node. It only observes their
 * calls, and never touches the disk. Thread-safe.
 */
public final class DiskWaitMonitor {
  /** Even a slow disk syncs a megabyte in a second. */
  private static final long NANOS_PER_BYTE = 1_000;

  /** Limits the time that a large sync is granted. */
  private static final long MAX_EXCUSED_NANOS = 300_000_000_000L;

  private final LongSupplier nowNanos;

  /** Guarded by this. Has about one call for each thread that uses the disk. */
  private final List<Call> calls = new ArrayList<>();

  private record Call(long beganNanos, OptionalLong endNanos, long bytes) {}

  public DiskWaitMonitor(LongSupplier nowNanos) {
    this.nowNanos = nowNanos;
  }

  /** The monitor of a node. It sees no calls in an environment that a user has implemented. */
  public static DiskWaitMonitor of(Environment environment) {
    return environment.shared(
        DiskWaitMonitor.class, () -> new DiskWaitMonitor(environment.clock()::monotonicNanos));
  }

  /** Runs and observes a call that has to store {@code bytes}. */
  public void observe(long bytes, Runnable work) {
    Runnable end = begin(bytes);
    try {
      work.run();
    } finally {
      end.run();
    }
  }

  /** Observes a call that has to store {@code bytes}, until the returned action runs. */
  public synchronized Runnable begin(long bytes) {
    Call call = new Call(nowNanos.getAsLong(), OptionalLong.empty(), bytes);
    calls.add(call);
    return () -> {
      synchronized (this) {
        calls.remove(call);
      }
    };
  }

  /** Records a simulated call, whose end is known in advance. */
  public synchronized void expect(long beganNanos, long endNanos, long bytes) {
    removeFinished();
    calls.add(new Call(beganNanos, OptionalLong.of(endNanos), bytes));
  }

  private void removeFinished() {
    long now = nowNanos.getAsLong();
    calls.removeIf(call -> call.endNanos.isPresent() && now - call.endNanos.getAsLong() >= 0);
  }

  /**
   * The age of the oldest unfinished call, less the time that a slow disk needs for the bytes of
   * all unfinished calls; at least 0.
   */
  public synchronized long overdueMillis() {
    removeFinished();
    long now = nowNanos.getAsLong();
    long ageNanos = 0;
    long bytes = 0;
    for (Call call : calls) {
      if (now - call.beganNanos >= 0) {
        ageNanos = Math.max(ageNanos, now - call.beganNanos);
        bytes += call.bytes;
      }
    }
    return Math.max(0, ageNanos - Math.min(MAX_EXCUSED_NANOS, bytes * NANOS_PER_BYTE)) / 1_000_000;
  }
}
