package io.quorate.core.callback;

import io.quorate.core.Environment;
import io.quorate.core.Metrics;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import java.util.function.LongSupplier;

/**
 * Reports the rate, the failures and the latency of one store's reads or writes. All calls are
 * counted, and a sample of frequent calls is timed. Thread-safe.
 */
public final class StoreCallMeter {
  /** Reports nothing. */
  public static final StoreCallMeter NONE = new StoreCallMeter(Metrics.NONE, () -> 0, List.of());

  private static final String CALLS = "store_calls_total";
  private static final String FAILURES = "store_call_failures_total";
  private static final String LATENCY = "store_call_latency_nanos";

  /** Further stores share one label, since each histogram takes 4 KiB and 30 lines of text. */
  private static final int MAX_METERS = 500;

  private static final long FREQUENT_NANOS = 1_000_000;
  private static final int MAX_STRIDE = 64;

  private final Metrics metrics;
  private final LongSupplier clock;
  private final List<String> labels;
  private final Consumer<Throwable> untimed = this::countFailure;

  /** Null until the first call, so that an unused store reports nothing. */
  private volatile Series series;

  /** The calls to skip before the next sample. Races only shift the sample. */
  private int skipped;

  private int stride = 1;
  private long sampledNanos;

  private record Series(
      Metrics.Counter calls, Metrics.Counter failures, Metrics.Histogram latency) {}

  /** The meters of one node, by their labels. */
  private static final class Registry {
    final Map<List<String>, StoreCallMeter> meters = new ConcurrentHashMap<>();
  }

  /** The two meters of a store. */
  public record Pair(StoreCallMeter reads, StoreCallMeter writes) {
    public static final Pair NONE = new Pair(StoreCallMeter.NONE, StoreCallMeter.NONE);

    /** Returns the meters of a store, which all its handles on this node share. */
    public static Pair of(Environment environment, String kind, String store) {
      return new Pair(
          find(environment, kind, store, "read"), find(environment, kind, store, "write"));
    }

    /** Removes the meters of a store that has closed. */
    public void remove(Environment environment) {
      reads.remove(environment);
      writes.remove(environment);
    }
  }

  private StoreCallMeter(Metrics metrics, LongSupplier clock, List<String> labels) {
    this.metrics = metrics;
    this.clock = clock;
    this.labels = labels;
    this.sampledNanos = clock.getAsLong() - FREQUENT_NANOS;
  }

  private Series series() {
    Series known = series;
    return known == null ? register() : known;
  }

  private Series register() {
    String[] all = labels.toArray(String[]::new);
    metrics.describe(CALLS, "Reads and writes that this node has begun.");
    metrics.describe(FAILURES, "Reads and writes that were refused, or whose outcome is unknown.");
    metrics.describe(LATENCY, "Time until the answer, for a sample of the calls.");
    series =
        new Series(
            metrics.counter(CALLS, all),
            metrics.counter(FAILURES, all),
            metrics.histogram(LATENCY, all));
    return series;
  }

  private static StoreCallMeter find(
      Environment environment, String kind, String store, String operation) {
    Map<List<String>, StoreCallMeter> meters =
        environment.shared(Registry.class, Registry::new).meters;
    List<String> own = List.of("kind", kind, "store", store, "operation", operation);
    List<String> labels =
        meters.size() < MAX_METERS || meters.containsKey(own)
            ? own
            : List.of("kind", kind, "store", "", "operation", operation);
    return meters.computeIfAbsent(
        labels,
        first ->
            new StoreCallMeter(environment.metrics(), environment.clock()::monotonicNanos, first));
  }

  private void remove(Environment environment) {
    boolean isShared = labels.contains("");
    if (this != NONE
        && !isShared
        && environment.shared(Registry.class, Registry::new).meters.remove(labels, this)) {
      String[] all = labels.toArray(String[]::new);
      List.of(CALLS, FAILURES, LATENCY).forEach(name -> metrics.remove(name, all));
    }
  }

  /** Returns the observer to pass to {@link #observe} once the call has begun. */
  public Consumer<Throwable> begin() {
    if (this == NONE || skipped-- > 0) {
      return untimed;
    }
    long beganNanos = clock.getAsLong();
    stride = beganNanos - sampledNanos < FREQUENT_NANOS ? Math.min(2 * stride, MAX_STRIDE) : 1;
    skipped = stride - 1;
    sampledNanos = beganNanos;
    return failure -> {
      series().latency().record(clock.getAsLong() - beganNanos);
      countFailure(failure);
    };
  }

  /** Counts a call that has no future. The result must receive its failure, or null. */
  public Consumer<Throwable> beginAndCount() {
    series().calls().increment();
    return begin();
  }

  /** Counts a call, and returns its {@code result}. */
  public <T> CompletableFuture<T> observe(Consumer<Throwable> begun, CompletableFuture<T> result) {
    if (this == NONE) {
      return result;
    }
    series().calls().increment();
    if (result.isDone() && !result.isCompletedExceptionally()) {
      begun.accept(null);
    } else if (result instanceof ReplyFuture<T> reply) {
      reply.observe(begun);
    } else {
      result.whenComplete((value, failure) -> begun.accept(failure));
    }
    return result;
  }

  private void countFailure(Throwable failure) {
    if (failure != null) {
      series().failures().increment();
    }
  }
}
