package io.quorate.models;

import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;

/**
 * The computing times of one loaded version, without the time that calls wait in its queue.
 * Thread-safe.
 */
final class BatchTimeTracker {
  /** A runtime allocates and compiles during its first batches, so their times are not compared. */
  private static final int WARM_UP_BATCHES = 5;

  /** The computing time of one input, which gets a batch of its own. */
  final class Stopwatch {
    private final Object input;
    private OptionalLong nanos = OptionalLong.empty();

    private Stopwatch(Object input) {
      this.input = input;
    }

    /** Ends the request; empty if the warmed-up version has not computed the input. */
    OptionalLong stop() {
      synchronized (BatchTimeTracker.this) {
        requested.remove(input, this);
        return nanos;
      }
    }
  }

  private final Map<Object, Stopwatch> requested = new IdentityHashMap<>();
  private int concurrency = 1;
  private long batches;
  private int running;
  private int lastInputs = 1;
  private long beganNanos;
  private long endedNanos;
  private double nanosPerInput;
  private long longestNanos;

  /** Begins again, since a new copy of the version has been loaded. */
  synchronized void reset(int lanes, long nowNanos) {
    concurrency = lanes;
    batches = 0;
    beganNanos = nowNanos;
    endedNanos = nowNanos;
  }

  /** Asks for the time of {@code input}, which is recognized by its identity. */
  synchronized Stopwatch time(Object input) {
    return requested.computeIfAbsent(input, Stopwatch::new);
  }

  /** The position of an input that must be computed alone; -1 if there is none. */
  synchronized int indexToTime(List<?> inputs) {
    for (int i = 0; !requested.isEmpty() && i < inputs.size(); i++) {
      if (requested.containsKey(inputs.get(i))) {
        return i;
      }
    }
    return -1;
  }

  synchronized void begin(int inputs, long nowNanos) {
    running++;
    lastInputs = inputs;
    beganNanos = nowNanos;
  }

  synchronized void end(List<?> inputs, long nanos, long nowNanos) {
    running--;
    endedNanos = nowNanos;
    batches++;
    double weight = Math.max(1.0 / batches, 1.0 / 16);
    nanosPerInput += weight * ((double) nanos / inputs.size() - nanosPerInput);
    longestNanos = Math.max(nanos, longestNanos - longestNanos / 64);
    Stopwatch watch = inputs.size() == 1 ? requested.remove(inputs.get(0)) : null;
    if (watch != null && batches > WARM_UP_BATCHES) {
      watch.nanos = OptionalLong.of(nanos);
    }
  }

  /** The time by which one more call lengthens the queue, at the recent size of batches. */
  synchronized double nanosPerCall() {
    return nanosPerInput / concurrency;
  }

  /** The time of the slowest recent batch. */
  synchronized long longestNanos() {
    return longestNanos;
  }

  /** The time for each input that the newest batch has taken so far; 0 if no batch is running. */
  synchronized long runningNanosPerInput(long nowNanos) {
    // A simulated batch returns at once, and ends at a later virtual time.
    boolean isRunning = running > 0 || endedNanos - nowNanos > 0;
    return isRunning ? Math.max(0, nowNanos - beganNanos) / lastInputs : 0;
  }
}
