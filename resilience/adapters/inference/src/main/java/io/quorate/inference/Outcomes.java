package io.quorate.inference;

import io.quorate.core.Metrics;
import io.quorate.core.MetricsRegistry;
import io.quorate.core.Registration;
import io.quorate.resilience.RealTime;
import io.quorate.resilience.serving.ModelServer;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Counts the requests of each version, and logs their failures. Thread-safe. */
final class Outcomes implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(InferenceServer.class);
  private static final String REQUESTS = "inference_requests_total";
  private static final String LATENCY = "inference_latency_nanos";

  /** With more versions, the series of those that are not loaded are removed. */
  private static final int MAX_SERIES = 1_000;

  private static final long WARNING_NANOS = 10_000_000_000L;

  /** The labels of a request. Both are empty for a request that has reached no model. */
  record Target(String model, String version) {
    static final Target NONE = new Target("", "");
  }

  private final MetricsRegistry metrics;
  private final ModelServer<?, ?> models;
  private final Registration included;
  private final Map<Target, Series> series = new ConcurrentHashMap<>();

  Outcomes(MetricsRegistry metrics, ModelServer<?, ?> models) {
    this.metrics = metrics;
    this.models = models;
    metrics.describe(REQUESTS, "Inference requests, by the HTTP status of their response.");
    metrics.describe(LATENCY, "Time from a complete request to its successful response.");
    this.included = metrics.include(models.measuredAs("models")::samples);
  }

  void answered(Target target, long nanos) {
    Series its = seriesOf(target, 200);
    its.count(200);
    its.latency.record(nanos);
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
      return known;
    }
    boolean exists = status == 200 || status == 500 || loaded().contains(target);
    if (exists && series.size() >= MAX_SERIES) {
      Set<Target> loaded = loaded();
      series.values().removeIf(each -> !loaded.contains(each.target) && each.remove());
    }
    return series.computeIfAbsent(exists ? target : Target.NONE, Series::new);
  }

  private Set<Target> loaded() {
    return models.loaded().stream()
        .map(loaded -> new Target(loaded.name(), loaded.version()))
        .collect(Collectors.toSet());
  }

  /** All metrics in the text format of Prometheus. */
  Reply page() {
    StringBuilder text = new StringBuilder();
    try {
      metrics.writePrometheus(text);
    } catch (IOException e) {
      throw new UncheckedIOException("writing to memory failed", e);
    }
    byte[] bytes = text.toString().getBytes(StandardCharsets.UTF_8);
    return new Reply(
        200,
        new Body(bytes, bytes.length, -1),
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
    final AtomicLong warnedNanos = new AtomicLong(RealTime.clock().getAsLong() - WARNING_NANOS);
    final AtomicLong unlogged = new AtomicLong();

    Series(Target target) {
      this.target = target;
      this.latency = metrics.histogram(LATENCY, labels(""));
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
      long nowNanos = RealTime.clock().getAsLong();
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

    boolean remove() {
      metrics.remove(LATENCY, labels(""));
      byStatus.keySet().forEach(status -> metrics.remove(REQUESTS, labels(status)));
      return true;
    }
  }
}
