package io.quorate.micrometer;

import io.micrometer.core.instrument.DistributionSummary;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.Meter;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.Tag;
import io.micrometer.core.instrument.Tags;
import io.quorate.core.HistogramReading;
import io.quorate.core.Metrics;
import java.util.Arrays;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.LongSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Reports a node's metrics to a Micrometer registry. Pass it to {@code
 * EnvironmentOptions.withMetrics}; close it after the environment to remove its meters.
 *
 * <p>Names follow the Micrometer convention, {@code raft.commit.index}; a Prometheus registry shows
 * them in the library's own form, {@code raft_commit_index}. Thread-safe.
 *
 * <p>If a {@code MeterFilter} drops a tag, the counters that differed by this tag are added up.
 */
public final class MicrometerMetrics implements Metrics, AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(MicrometerMetrics.class);
  private static final String TOTAL = "_total";

  private final MeterRegistry registry;
  private final Tags tags;

  /** Above 0, as Micrometer requires. */
  private final double[] bounds =
      Arrays.stream(HistogramReading.bounds()).skip(1).asDoubleStream().toArray();

  private final Map<String, String> help = new ConcurrentHashMap<>();
  private final Map<Named, Part> parts = new ConcurrentHashMap<>();
  private final AtomicBoolean warned = new AtomicBoolean();

  /** Reports to {@code registry}, which the caller owns. */
  public MicrometerMetrics(MeterRegistry registry) {
    this(registry, Tags.empty());
  }

  /**
   * Reports to {@code registry}, which the caller owns.
   *
   * @param tags added to every meter. If several nodes use one registry, each needs its own, such
   *     as {@code Tags.of("node", "n1")}; otherwise their counters are added up, and the gauges
   *     show the newest node.
   */
  public MicrometerMetrics(MeterRegistry registry, Iterable<Tag> tags) {
    this.registry = Objects.requireNonNull(registry, "registry");
    this.tags = Tags.of(tags);
  }

  @Override
  public void describe(String name, String text) {
    help.putIfAbsent(name, text);
  }

  @Override
  public Counter counter(String name, String... labels) {
    Part part =
        part(
            name,
            labels,
            (target, its, levels) ->
                io.micrometer.core.instrument.Counter.builder(spelledWithoutTotal(name))
                    .description(help.get(name))
                    .tags(its)
                    .register(target));
    return ((io.micrometer.core.instrument.Counter) part.meter.meter())::increment;
  }

  /** A second gauge of the same name and labels replaces the first one. */
  @Override
  public void gauge(String name, LongSupplier value, String... labels) {
    Objects.requireNonNull(value, "value of gauge " + name);
    Part part =
        part(
            name,
            labels,
            (target, its, levels) ->
                Gauge.builder(spelled(name), levels, MicrometerMetrics::newest)
                    .description(help.get(name))
                    .tags(its)
                    .strongReference(true)
                    .register(target));
    part.level.value = value;
    if (part.meter.sources().size() > 1 && warned.compareAndSet(false, true)) {
      log.warn(
          "a gauge has several sources and shows only the newest: give the MicrometerMetrics of"
              + " each node its own tags, and keep the tags that a MeterFilter drops gauge={}"
              + " tags={}",
          name,
          tags);
    }
  }

  private static double newest(SharedMeter<Level> levels) {
    return levels.sources().stream().reduce((older, newer) -> newer).map(Level::read).orElse(0.0);
  }

  @Override
  public Histogram histogram(String name, String... labels) {
    Part part =
        part(
            name,
            labels,
            (target, its, levels) ->
                DistributionSummary.builder(spelled(name))
                    .description(help.get(name))
                    .tags(its)
                    .serviceLevelObjectives(bounds)
                    .register(target));
    DistributionSummary summary = (DistributionSummary) part.meter.meter();
    return value -> summary.record(Math.max(0, value));
  }

  private Part part(String name, String[] labels, Registration registration) {
    return parts.computeIfAbsent(
        new Named(name, tags.and(labels)),
        its -> {
          Level level = new Level();
          return new Part(
              SharedMeter.join(
                  registry,
                  spelled(name),
                  its.tags,
                  level,
                  (target, levels) -> registration.register(target, its.tags, levels)),
              level);
        });
  }

  @Override
  public void remove(String name, String... labels) {
    Part part = parts.remove(new Named(name, tags.and(labels)));
    if (part != null) {
      part.meter.leave(part.level);
    }
  }

  /** Removes all meters from the registry, except those to which other nodes report. */
  @Override
  public void close() {
    parts.values().forEach(part -> part.meter.leave(part.level));
    parts.clear();
  }

  private static String spelled(String name) {
    return name.replace('_', '.');
  }

  /** Removes the ending that Prometheus adds to every counter. */
  private static String spelledWithoutTotal(String name) {
    return spelled(name.endsWith(TOTAL) ? name.substring(0, name.length() - TOTAL.length()) : name);
  }

  private interface Registration {
    Meter register(MeterRegistry target, Tags tags, SharedMeter<Level> levels);
  }

  private record Named(String name, Tags tags) {}

  /** The part of this node in a meter; only gauges use the level. */
  private record Part(SharedMeter<Level> meter, Level level) {}

  private static final class Level {
    private volatile LongSupplier value = () -> 0;

    double read() {
      return value.getAsLong();
    }
  }
}
