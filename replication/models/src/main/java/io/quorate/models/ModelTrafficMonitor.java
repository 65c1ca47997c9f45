package io.quorate.models;

import java.util.HashSet;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.LongAdder;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Monitors the calls to one model on this node, with the outcomes that the callers see.
 * Thread-safe.
 */
final class ModelTrafficMonitor {
  private static final Logger log = LoggerFactory.getLogger(ModelTrafficMonitor.class);
  private static final long BUSY_NANOS = 3_000_000_000L;
  private static final long SAMPLE_NANOS = 100_000_000L;

  /** The weight that earlier calls keep with each tick, so that they fade within a minute. */
  private static final double KEPT = 0.97;

  private static final double FAILING_SHARE = 0.05;
  private static final double FEWEST_FAILURES = 2.5;

  /** A recent call, with which a candidate is tried even while the callers pause. */
  interface Sample {
    /** Computes the call as a pair, with the versions that {@code route} has loaded. */
    CompletableFuture<Void> compare(ReplicaTrial trial, ModelRoute route);
  }

  private final String name;
  private final LongAdder calls = new LongAdder();
  private final LongAdder failures = new LongAdder();
  private volatile Optional<Sample> sample = Optional.empty();
  private volatile long sampledNanos;
  private volatile Throwable lastFailure;
  private volatile Optional<String> failing = Optional.empty();

  // Owned by the event loop.
  private double recentCalls;
  private double recentFailures;

  /** The kinds of failure that were logged since the model began to fail. */
  private final Set<String> logged = new HashSet<>();

  ModelTrafficMonitor(String name, long nowNanos) {
    this.name = name;
    sampledNanos = nowNanos - BUSY_NANOS;
  }

  /** Samples failed calls too, or the samples would favour the version that has answered them. */
  void ended(Sample call, long nowNanos) {
    calls.increment();
    if (nowNanos - sampledNanos >= SAMPLE_NANOS) {
      sampledNanos = nowNanos;
      sample = Optional.of(call);
    }
  }

  void failed(Throwable failure) {
    lastFailure = failure;
    failures.increment();
  }

  Optional<Sample> sample() {
    return sample;
  }

  /** Returns whether the model has had a call in the last seconds. */
  boolean isBusy(long nowNanos) {
    return nowNanos - sampledNanos < BUSY_NANOS;
  }

  /** Describes the recent failures, if they are more than a few. */
  Optional<String> failing() {
    return failing;
  }

  /** Call this every second. Only later calls end a failure: silence is no recovery. */
  void tick() {
    long failed = failures.sumThenReset();
    long all = calls.sumThenReset();
    if (all > 0) {
      recentFailures = KEPT * recentFailures + failed;
      recentCalls = KEPT * recentCalls + all;
      if (recentFailures < Math.max(FEWEST_FAILURES, FAILING_SHARE * recentCalls)) {
        failing = Optional.empty();
        logged.clear();
      } else {
        long percent = Math.round(100 * recentFailures / recentCalls);
        failing = Optional.of("fails " + percent + " % of its calls: " + describe(lastFailure));
      }
    }
  }

  /** Returns the text for reports, and logs the message of each kind of failure once. */
  private String describe(Throwable failure) {
    String kind = CallFailureText.forReport(failure);
    if (logged.add(kind)) {
      log.warn("model fails calls name={} reason={}", name, CallFailureText.forLog(failure));
    }
    return kind;
  }

  /** Drops the counts, since another version serves from now on. */
  void reset() {
    calls.reset();
    failures.reset();
    recentCalls = 0;
    recentFailures = 0;
    logged.clear();
    failing = Optional.empty();
  }
}
