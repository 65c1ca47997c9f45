package io.quorate.core;

import io.quorate.core.argument.Text;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.OptionalLong;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import java.util.regex.Pattern;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps what is reported, to be looked at as a {@linkplain #readings list of readings} or written
 * in the text format of Prometheus. Safe for use by many threads.
 *
 * <p>Holds 10,000 meters of each name, and 10,000 names. What is reported to more is forgotten: a
 * warning names the metric, {@code metrics_refused_total} counts the requests for each name, and
 * {@link #refused} counts all. Counting costs one striped addition, recording one atomic addition
 * more.
 *
 * @see <a href="https://prometheus.io/docs/instrumenting/exposition_formats/">Prometheus text</a>
 */
public final class MetricsRegistry implements Metrics {
  private static final Logger log = LoggerFactory.getLogger(MetricsRegistry.class);
  /** Meters of one name, and names. */
  private static final int MAX_METERS = 10_000;

  private static final String REFUSED = "metrics_refused_total";
  private static final Pattern NAME = Pattern.compile("[a-zA-Z_][a-zA-Z0-9_]{0,127}");

  private final ConcurrentSkipListMap<Key, Object> meters = new ConcurrentSkipListMap<>();
  /** The kind of meter that a name has, and what it tells: for good, since scrapers remember. */
  private final ConcurrentSkipListMap<String, Class<?>> kinds = new ConcurrentSkipListMap<>();

  private final ConcurrentSkipListMap<String, String> helps = new ConcurrentSkipListMap<>();

  /** Meters of each name. Names stay, as their kinds do. */
  private final ConcurrentSkipListMap<String, AtomicInteger> sizes = new ConcurrentSkipListMap<>();

  /** Requests for meters for which there was no room, by name. */
  private final ConcurrentSkipListMap<String, LongAdder> refused = new ConcurrentSkipListMap<>();

  private final List<Supplier<Map<List<String>, Double>>> included = new CopyOnWriteArrayList<>();

  /** A registry without meters. */
  public MetricsRegistry() {}

  /** Reading of one meter at one moment. */
  public sealed interface Reading {
    /** The meter's name. */
    String name();

    /** The meter's labels, sorted by name. */
    SortedMap<String, String> labels();
  }

  /** A counter's reading. */
  public record Count(String name, SortedMap<String, String> labels, long value)
      implements Reading {}

  /** A gauge's reading. */
  public record Level(String name, SortedMap<String, String> labels, long value)
      implements Reading {}

  /** A histogram's reading. */
  public record Distribution(String name, SortedMap<String, String> labels, HistogramReading values)
      implements Reading {}

  /** Meters that were asked for when there was no room. */
  public long refused() {
    return refused.values().stream().mapToLong(LongAdder::sum).sum();
  }

  @Override
  public Counter counter(String name, String... labels) {
    return meter(new Key(name, sorted(labels)), Adder.class, Adder::new, Metrics.NONE::counter);
  }

  @Override
  public void gauge(String name, LongSupplier value, String... labels) {
    Objects.requireNonNull(value, "value of gauge " + name);
    Key key = new Key(name, sorted(labels));
    Gauge gauge = meter(key, Gauge.class, Gauge::new, (ignoredName, ignoredLabels) -> new Gauge());
    gauge.value = value;
  }

  @Override
  public Histogram histogram(String name, String... labels) {
    Key key = new Key(name, sorted(labels));
    if (key.labels.containsKey("le")) {
      throw new IllegalArgumentException(
          "label le of histogram " + name + " is reserved for the buckets");
    }
    return meter(key, LogHistogram.class, LogHistogram::new, Metrics.NONE::histogram);
  }

  @Override
  public void describe(String name, String help) {
    Objects.requireNonNull(help, "help of " + name);
    if (helps.size() < MAX_METERS) {
      helps.putIfAbsent(validName("metric name", name), help);
    }
  }

  @Override
  public Registration include(Supplier<Map<List<String>, Double>> samples) {
    // A wrapper, so that closing one registration leaves another of the same supplier.
    Supplier<Map<List<String>, Double>> own = samples::get;
    included.add(own);
    return () -> included.remove(own);
  }

  /** The description of {@code name}, or the words of the name if there is no description. */
  public String help(String name) {
    String help = helps.get(name);
    return help != null ? help : name.replace('_', ' ').strip() + '.';
  }

  @Override
  public void remove(String name, String... labels) {
    if (meters.remove(new Key(name, sorted(labels))) != null) {
      sizes.get(name).decrementAndGet();
    }
  }

  /**
   * The present values of all meters, sorted by name and labels; each is consistent only with
   * itself. A gauge whose value cannot be had is left out.
   */
  public List<Reading> readings() {
    List<Reading> out = new ArrayList<>();
    meters.forEach(
        (key, meter) -> {
          if (meter instanceof Adder adder) {
            out.add(new Count(key.name, key.labels, adder.sum.sum()));
          } else if (meter instanceof Gauge gauge) {
            gauge.read(key).ifPresent(value -> out.add(new Level(key.name, key.labels, value)));
          } else if (meter instanceof LogHistogram histogram) {
            out.add(new Distribution(key.name, key.labels, histogram.reading()));
          } else {
            throw new AssertionError("unhandled meter " + meter);
          }
        });
    return List.copyOf(out);
  }

  /**
   * The value of the counter or gauge of that name and labels; 0 if it does not exist.
   *
   * @throws IllegalArgumentException if it is a histogram
   */
  public long value(String name, String... labels) {
    Object meter = meters.get(new Key(name, sorted(labels)));
    if (meter instanceof LogHistogram) {
      throw new IllegalArgumentException(name + " is a histogram");
    }
    if (meter instanceof Gauge gauge) {
      return gauge.value.getAsLong();
    }
    return meter == null ? 0 : ((Adder) meter).sum.sum();
  }

  /** Writes what every meter shows now in the text format of Prometheus, version 0.0.4. */
  public void writePrometheus(Appendable out) throws IOException {
    List<Reading> all = new ArrayList<>(readings());
    refused.forEach(
        (name, count) -> all.add(new Count(REFUSED, sorted("name", name), count.sum())));
    PrometheusText text = new PrometheusText(out, this::help);
    text.write(all);
    SortedMap<Key, Double> samples = new TreeMap<>();
    for (Supplier<Map<List<String>, Double>> source : included) {
      try {
        source.get().forEach((key, value) -> samples.put(keyOf(key), value));
      } catch (RuntimeException e) {
        log.warn("included metrics have no value", e);
      }
    }
    for (Map.Entry<Key, Double> each : samples.entrySet()) {
      text.writeSample(each.getKey().name, each.getKey().labels, each.getValue());
    }
  }

  private Key keyOf(List<String> sample) {
    if (kinds.containsKey(sample.get(0))) {
      throw new IllegalArgumentException("metric " + sample.get(0) + " already exists as a meter");
    }
    return new Key(sample.get(0), sorted(sample.stream().skip(1).toArray(String[]::new)));
  }

  /** The meter of {@code key}, made now if need be; {@code none}'s if there is no room. */
  private <T, M extends T> T meter(
      Key key, Class<M> type, Supplier<M> make, NoMeter<? extends T> none) {
    Object meter = meters.get(key);
    if (meter == null) {
      AtomicInteger size = sizes.get(key.name);
      if (size == null && sizes.size() < MAX_METERS) {
        size = sizes.computeIfAbsent(key.name, name -> new AtomicInteger());
      }
      if (size == null || size.get() >= MAX_METERS) {
        refuse(size == null ? "other names" : key.name);
        return none.meter(key.name);
      }
      requireKind(key.name, type);
      Object fresh = make.get();
      meter = meters.putIfAbsent(key, fresh);
      if (meter == null) {
        size.incrementAndGet();
        meter = fresh;
      }
    }
    requireKind(key.name, type);
    return type.cast(meter);
  }

  private void refuse(String name) {
    LongAdder count = refused.get(name);
    if (count == null) {
      LongAdder first = new LongAdder();
      count = refused.putIfAbsent(name, first);
      if (count == null) {
        count = first;
        log.warn(
            "metric has too many label values, further ones are not reported name={} limit={}",
            name,
            MAX_METERS);
      }
    }
    count.increment();
  }

  private void requireKind(String name, Class<?> type) {
    Class<?> known = kinds.putIfAbsent(name, type);
    if (known != null && known != type) {
      throw new IllegalArgumentException("metric " + name + " already exists with another type");
    }
  }

  /** Leaves out empty labels: Prometheus does not tell them from missing ones. */
  private static SortedMap<String, String> sorted(String... labels) {
    if (labels.length % 2 != 0) {
      throw new IllegalArgumentException(
          "labels must be pairs of name and value, were " + labels.length);
    }
    SortedMap<String, String> out = new TreeMap<>();
    for (int i = 0; i < labels.length; i += 2) {
      String name = validName("label", labels[i]);
      String value = Objects.requireNonNull(labels[i + 1], name);
      if (!value.isEmpty()) {
        out.put(name, value);
      }
    }
    return Collections.unmodifiableSortedMap(out);
  }

  private static String validName(String what, String name) {
    if (name == null || !NAME.matcher(name).matches()) {
      throw new IllegalArgumentException(
          what + " must be letters, digits and _, at most 128, was " + Text.quote(name));
    }
    return name;
  }

  /** Makes a meter that forgets. */
  private interface NoMeter<T> {
    T meter(String name, String... labels);
  }

  private record Key(String name, SortedMap<String, String> labels) implements Comparable<Key> {
    Key {
      validName("metric name", name);
    }

    @Override
    public int compareTo(Key other) {
      int byName = name.compareTo(other.name);
      return byName != 0 ? byName : compare(labels, other.labels);
    }

    private static int compare(Map<String, String> left, Map<String, String> right) {
      var rights = right.entrySet().iterator();
      for (Map.Entry<String, String> entry : left.entrySet()) {
        if (!rights.hasNext()) {
          return 1;
        }
        Map.Entry<String, String> other = rights.next();
        int order = entry.getKey().compareTo(other.getKey());
        order = order != 0 ? order : entry.getValue().compareTo(other.getValue());
        if (order != 0) {
          return order;
        }
      }
      return rights.hasNext() ? -1 : 0;
    }
  }

  private static final class Adder implements Counter {
    private final LongAdder sum = new LongAdder();

    @Override
    public void add(long amount) {
      assert amount >= 0 : amount;
      sum.add(amount);
    }
  }

  private static final class Gauge {
    private volatile LongSupplier value = () -> 0;
    private volatile boolean failing;

    /** Empty if it throws, which costs this reading alone and is logged once. */
    private OptionalLong read(Key key) {
      try {
        long now = value.getAsLong();
        failing = false;
        return OptionalLong.of(now);
      } catch (Throwable e) {
        // Maybe users' code, whose errors cost no more than its exceptions.
        if (!failing) {
          failing = true;
          log.warn("gauge has no value name={} labels={}", key.name, key.labels, e);
        }
        return OptionalLong.empty();
      }
    }
  }
}
