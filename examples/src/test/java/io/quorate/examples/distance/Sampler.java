package io.quorate.examples.distance;

import io.quorate.core.EventLoop;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import java.util.stream.LongStream;

/** Repeats one operation beside a transfer, and keeps its times. Owned by the event loop. */
final class Sampler {
  private static final long INTERVAL_NANOS = 20_000_000;

  private final EventLoop loop;
  private final Supplier<CompletableFuture<Long>> timedOperation;
  private Period present = new Period();
  private Period last = new Period();

  private static final class Period {
    final List<Long> nanos = new ArrayList<>();

    /** Null if all operations have succeeded. */
    Throwable failure;
  }

  Sampler(EventLoop loop, Supplier<CompletableFuture<Long>> timedOperation) {
    this.loop = loop;
    this.timedOperation = timedOperation;
  }

  /** Starts operations at a fixed rate, so that a long link also gives enough samples. */
  void begin() {
    loop.schedule(INTERVAL_NANOS, this::begin);
    timedOperation
        .get()
        .whenCompleteAsync(
            (nanos, failure) -> {
              // The node at the far end is down for a part of each measurement.
              if (failure == null) {
                present.nanos.add(nanos);
              } else {
                present.failure = failure;
              }
            },
            loop);
  }

  /** Begins the next period; returns the number of operations that succeeded in the last one. */
  long endPeriod() {
    last = present;
    present = new Period();
    return last.nanos.size();
  }

  long medianNanos() {
    return lastTimes().sorted().toArray()[last.nanos.size() / 2];
  }

  long meanNanos() {
    return lastTimes().sum() / last.nanos.size();
  }

  private LongStream lastTimes() {
    if (last.nanos.isEmpty() || last.failure != null) {
      throw new IllegalStateException(
          "operations beside the transfer had no answer: " + last.failure);
    }
    return last.nanos.stream().mapToLong(Long::longValue);
  }
}
