package io.quorate.inference;

import io.quorate.core.Metrics;
import io.quorate.core.MetricsRegistry;
import io.quorate.core.Registration;
import io.quorate.resilience.serving.ModelServer;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongSupplier;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Counts the requests of each version, and logs their failures. Thread-safe. */
final class InferenceMetrics implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(InferenceServer.class);
  private static final String REQUESTS = "inference_requests_total";
  private static final String LATENCY = "inference_latency_nanos";
  private static final String SLOW = "inference_slow_requests_total";

  /** The usual goals for latency, which the histogram's powers of two cannot check. */
  private static final long[] GOALS_MILLIS = {5, 10, 25, 50, 100, 250, 500, 1_000, 5_000};

  /** The series of a closed version outlive its last request by this time, for a last scrape. */
  private static final long KEPT_NANOS = 300_000_000_000L;

  /** With more versions, the series of those that are not loaded are removed. */
  private static final int MAX_SERIES = 1_000;

  private static final long WARNING_NANOS = 10_000_000_000L;

  /** The labels of a request. Both are empty for a request that has reached no model. */
  record Target(String model, String version) {
    static final Target NONE = new Target("", "");
  }

  private final MetricsRegistry metrics;
  private final ModelServer<?, ?> models;
  private final LongSupplier clock;
  private final Registration included;
  private final Map<Target, Series> series = new ConcurrentHashMap<>();

  InferenceMetrics(MetricsRegistry metrics, ModelServer<?, ?> models, LongSupplier clock) {
    this.clock = clock;
    this.metrics = metrics;
    this.models = models;
    metrics.describe(REQUESTS, "Inference requests, by the HTTP status of their response.");
    metrics.describe(LATENCY, "Time from a complete request to its successful response.");
    metrics.describe(SLOW, "Successful inference requests that took longer than a goal.");
    // The registry asks at each scrape, even if that goes to another port.
    this.included =
        metrics.include(() -> {
          removeClosedVersions(KEPT_NANOS);
          return models.measuredAs("models").samples();
        });
  }

  void answered(Target target, long nanos) {
    Series its = seriesOf(target, 200);
    its.count(200);
    its.latency.record(nanos);
    for (int i = 0; i < GOALS_MILLIS.length && nanos > GOALS_MILLIS[i] * 1_000_000; i++) {
      its.slow.get(i).increment();
    }
  }

  void failed(Target target, boolean isInference, int status, Throwable failure) {
    Series its = seriesOf(target, status);
    if (isInference) {
      its.count(status);
    }
    if (status == 500) {
      its.warn(failure);
    }
  }

  /** Clients may name any model, so only a version that exists gets series of its own. */
  private Series seriesOf(Target target, int status) {
    Series known = series.get(target);
    if (known != null) {
      known.usedNanos = clock.getAsLong();
      return known;
    }
    boolean exists = status == 200 || status == 500 || loaded().contains(target);
    if (exists) {
      removeClosedVersions(series.size() < MAX_SERIES ? KEPT_NANOS : 0);
    }
    return series.computeIfAbsent(exists ? target : Target.NONE, Series::new);
  }

  private void removeClosedVersions(long idleNanos) {
    Set<Target> loaded = loaded();
    for (Target target : series.keySet()) {
      if (!loaded.contains(target) && !target.equals(Target.NONE)) {
        series.computeIfPresent(
            target,
            (same, its) -> {
              if (clock.getAsLong() - its.usedNanos < idleNanos) {
                return its;
              }
              its.remove();
              return null;
            });
      }
    }
  }

  private Set<Target> loaded() {
    return models.loaded().stream()
        .map(loaded -> new Target(loaded.name(), loaded.version()))
        .collect(Collectors.toSet());
  }

  /** All metrics in the text format of Prometheus. */
  InferenceHttpResponse page() {
    StringBuilder text = new StringBuilder();
    try {
      metrics.writePrometheus(text);
    } catch (IOException e) {
      throw new UncheckedIOException("writing to memory failed", e);
    }
    byte[] bytes = text.toString().getBytes(StandardCharsets.UTF_8);
    return new InferenceHttpResponse(
        200,
        new InferenceHttpBody(bytes, bytes.length, -1),
        Optional.empty(),
        "text/plain; version=0.0.4; charset=utf-8");
  }

  @Override
  public void close() {
    included.close();
  }

  private final class Series {
    final Target target;
    final Metrics.Histogram latency;
    final Map<Integer, Metrics.Counter> byStatus = new ConcurrentHashMap<>();
    final AtomicLong warnedNanos = new AtomicLong(clock.getAsLong() - WARNING_NANOS);
    final AtomicLong unlogged = new AtomicLong();
    final List<Metrics.Counter> slow = new ArrayList<>();
    volatile long usedNanos = clock.getAsLong();

    Series(Target target) {
      this.target = target;
      this.latency = metrics.histogram(LATENCY, labels(""));
      for (long millis : GOALS_MILLIS) {
        slow.add(metrics.counter(SLOW, goalLabels(millis)));
      }
    }

    String[] goalLabels(long millis) {
      return new String[] {
        "model", target.model(), "version", target.version(), "over", millis + "ms"
      };
    }

    /** The registry leaves out empty labels. */
    String[] labels(Object status) {
      return new String[] {
        "model", target.model(), "version", target.version(), "status", status.toString()
      };
    }

    void count(int status) {
      byStatus.computeIfAbsent(status, key -> metrics.counter(REQUESTS, labels(key))).increment();
    }

    void warn(Throwable failure) {
      unlogged.incrementAndGet();
      long lastNanos = warnedNanos.get();
      long nowNanos = clock.getAsLong();
      if (nowNanos - lastNanos >= WARNING_NANOS && warnedNanos.compareAndSet(lastNanos, nowNanos)) {
        log.warn(
            "request failed model={} version={} failures={}",
            target.model(),
            target.version(),
            unlogged.getAndSet(0),
            failure);
      } else {
        log.debug("request failed model={} version={}", target.model(), target.version(), failure);
      }
    }

    void remove() {
      metrics.remove(LATENCY, labels(""));
      byStatus.keySet().forEach(status -> metrics.remove(REQUESTS, labels(status)));
      for (long millis : GOALS_MILLIS) {
        metrics.remove(SLOW, goalLabels(millis));
      }
    }
  }
}
