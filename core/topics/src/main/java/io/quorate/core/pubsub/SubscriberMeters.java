package io.quorate.core.pubsub;

import io.quorate.core.Environment;
import io.quorate.core.Metrics;
import io.quorate.core.Registration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.LongSupplier;

/**
 * Counts and times the calls of one subscriber, for implementations of a bus. Subscribers of a node
 * with equal labels share their metrics, which begin with the first call and end with the last
 * subscriber. Thread-safe.
 *
 * @hidden
 * @since 0.5.0
 */
public final class SubscriberMeters implements Registration {
  private static final String CALLS = "subscriber_calls_total";
  private static final String FAILURES = "subscriber_call_failures_total";
  private static final String LATENCY = "subscriber_call_latency_nanos";

  /** Further subscribers share empty labels, since each histogram takes 4 KiB. */
  private static final int MAX_SERIES = 500;

  private record Series(
      List<String> labels,
      Metrics.Counter calls,
      Metrics.Counter failures,
      Metrics.Histogram latency) {
    static Series of(Metrics metrics, List<String> labels) {
      String[] all = labels.toArray(String[]::new);
      metrics.describe(CALLS, "Calls of a subscriber that have ended.");
      metrics.describe(FAILURES, "Calls that threw, or refused their message.");
      metrics.describe(LATENCY, "Duration of a subscriber's calls.");
      return new Series(
          labels,
          metrics.counter(CALLS, all),
          metrics.counter(FAILURES, all),
          metrics.histogram(LATENCY, all));
    }
  }

  /** The number of subscribers of a node for each set of labels. */
  private static final class Registry {
    final Map<List<String>, Integer> users = new HashMap<>();
  }

  private final Metrics metrics;
  private final LongSupplier clock;
  private final Registry registry;
  private final List<String> labels;

  /** Null until the first call. Written under the lock of the registry, as is the next field. */
  private volatile Series series;

  private boolean isClosed;

  /** Creates the meters of a subscription, which reads no clock on a node without metrics. */
  @SuppressWarnings("ReferenceEquality") // The constant is the only such instance.
  public SubscriberMeters(Environment environment, TopicPattern pattern, SubscribeOptions options) {
    this.metrics = environment.metrics();
    this.clock = metrics == Metrics.NONE ? () -> 0 : environment.clock()::monotonicNanos;
    this.registry = environment.shared(Registry.class, Registry::new);
    this.labels = labels(pattern.value(), options.group().orElse(""), options.name().orElse(""));
  }

  private static List<String> labels(String topic, String group, String listener) {
    return List.of("topic", topic, "group", group, "listener", listener);
  }

  /** Returns the time to pass to {@link #end}. */
  public long begin() {
    return clock.getAsLong();
  }

  /** Records a call that has ended; returns the time, for a call that follows at once. */
  public long end(long beganNanos, boolean hasFailed) {
    Series known = series == null ? register() : series;
    long nowNanos = clock.getAsLong();
    known.calls().increment();
    known.latency().record(nowNanos - beganNanos);
    if (hasFailed) {
      known.failures().increment();
    }
    return nowNanos;
  }

  private Series register() {
    synchronized (registry) {
      if (series == null && isClosed) {
        series = Series.of(Metrics.NONE, labels);
      } else if (series == null) {
        boolean fits = registry.users.size() < MAX_SERIES || registry.users.containsKey(labels);
        series = Series.of(metrics, fits ? labels : labels("", "", ""));
        registry.users.merge(series.labels(), 1, Integer::sum);
      }
      return series;
    }
  }

  @Override
  public void close() {
    synchronized (registry) {
      if (!isClosed
          && series != null
          && registry.users.compute(series.labels(), (_, n) -> n == 1 ? null : n - 1) == null) {
        String[] all = series.labels().toArray(String[]::new);
        List.of(CALLS, FAILURES, LATENCY).forEach(name -> metrics.remove(name, all));
      }
      isClosed = true;
    }
  }
}
