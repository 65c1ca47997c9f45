package io.quorate.micrometer;

import io.micrometer.core.instrument.FunctionCounter;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.Tag;
import io.micrometer.core.instrument.Tags;
import io.micrometer.core.instrument.binder.MeterBinder;
import io.quorate.resilience.Figure;
import io.quorate.resilience.Measured;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Publishes the metrics of breakers, guards, limits, caches, balancers and region routers to a
 * Micrometer registry.
 *
 * <p>Changes, such as new replicas, are noticed whenever the registry reads these meters, and
 * appear with the next reading. Safe for use by many threads.
 *
 * <p>Parts of one kind need different names. If several have the same one, a warning names it, the
 * counters show the sum, and the gauges show the largest value.
 *
 * <p>A breaker or a limit that several guards share counts once.
 */
public final class ResilienceMeters implements MeterBinder, AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(ResilienceMeters.class);

  private static final long REFRESH_NANOS = TimeUnit.SECONDS.toNanos(1);

  private final List<Measured> parts;

  /** Guarded by this. */
  private final Map<MeterRegistry, Binding> bindings = new LinkedHashMap<>();

  /** Publishes the metrics of all {@code parts}. */
  public ResilienceMeters(Collection<? extends Measured> parts) {
    this.parts = List.copyOf(parts);
  }

  /** Publishes the metrics of all {@code parts}. */
  public static ResilienceMeters of(Measured... parts) {
    return new ResilienceMeters(List.of(parts));
  }

  /** Binding to a registry again replaces the earlier meters, so that nothing counts twice. */
  @Override
  public synchronized void bindTo(MeterRegistry registry) {
    Binding earlier = bindings.remove(registry);
    if (earlier != null) {
      earlier.close();
    }
    Binding binding = new Binding(registry);
    bindings.put(registry, binding);
    binding.refresh();
  }

  /** Removes all meters from every registry. */
  @Override
  public synchronized void close() {
    bindings.values().forEach(Binding::close);
    bindings.clear();
  }

  private record Key(String name, Map<String, String> tags) {}

  /** The meters of one registry. */
  private final class Binding {
    private final MeterRegistry registry;
    private final Map<Key, Shown> shown = new HashMap<>();
    private final SharedMeter<Binding> size;

    /** The tags that several parts have, each named by one warning. */
    private final Set<Map<String, String>> duplicates = new HashSet<>();

    private volatile long refreshedNanos;
    private boolean hasFailed;
    private boolean closed;

    Binding(MeterRegistry registry) {
      this.registry = registry;
      this.size =
          SharedMeter.join(
              registry,
              "resilience.figures",
              Tags.empty(),
              this,
              (target, bindings) ->
                  Gauge.builder(
                          "resilience.figures",
                          bindings,
                          all -> all.sources().stream().mapToDouble(Binding::refresh).sum())
                      .description("Figures of breakers, guards, limits, caches and balancers")
                      .strongReference(true)
                      .register(target));
    }

    /** Every meter refreshes the others, because a filter may deny {@code resilience.figures}. */
    void refreshIfDue() {
      if (nowNanos() - refreshedNanos >= REFRESH_NANOS && !Thread.holdsLock(this)) {
        refresh();
      }
    }

    private long nowNanos() {
      return registry.config().clock().monotonicTime();
    }

    /** Adds new meters and removes obsolete ones; returns their number. */
    synchronized double refresh() {
      if (closed) {
        return 0;
      }
      Map<Key, List<Figure>> present = new HashMap<>();
      for (Measured part : parts) {
        for (Figure figure : figuresOf(part)) {
          Key key = new Key(figure.name(), figure.tags());
          present.computeIfAbsent(key, ignored -> new ArrayList<>(1)).add(figure);
        }
      }
      present.forEach(this::show);
      shown.entrySet().removeIf(each -> !present.containsKey(each.getKey()) && hide(each));
      refreshedNanos = nowNanos();
      return present.size();
    }

    private List<Figure> figuresOf(Measured part) {
      try {
        return part.figures();
      } catch (RuntimeException e) {
        if (!hasFailed) {
          log.warn("metrics of a component cannot be read component={}", part, e);
        }
        hasFailed = true;
        return List.of();
      }
    }

    private void show(Key key, List<Figure> figures) {
      Shown its = shown.computeIfAbsent(key, ignored -> new Shown(figures, this));
      its.figures = figures;
      if (its.isAmbiguous() && duplicates.add(key.tags)) {
        log.warn(
            "several components have the same name, counters show their sum figure={} tags={}",
            key.name,
            key.tags);
      }
    }

    private boolean hide(Map.Entry<Key, Shown> each) {
      each.getValue().hide();
      return true;
    }

    synchronized void close() {
      closed = true;
      size.leave(this);
      shown.entrySet().forEach(this::hide);
      shown.clear();
    }
  }

  /** The figures of one name with the same tags. The parts behind them may change. */
  private static final class Shown {
    private final Binding binding;
    private final SharedMeter<Shown> meter;
    private volatile List<Figure> figures;

    Shown(List<Figure> figures, Binding binding) {
      this.binding = binding;
      this.figures = figures;
      Figure first = figures.get(0);
      Tags tags =
          Tags.of(
              first.tags().entrySet().stream()
                  .map(tag -> Tag.of(tag.getKey(), tag.getValue()))
                  .toList());
      this.meter =
          SharedMeter.join(
              binding.registry,
              first.name(),
              tags,
              this,
              (target, sources) ->
                  first.kind() == Figure.Kind.COUNTER
                      ? FunctionCounter.builder(first.name(), sources, Shown::total)
                          .tags(tags)
                          .register(target)
                      : Gauge.builder(first.name(), sources, Shown::largest)
                          .tags(tags)
                          .register(target));
    }

    /** Returns whether different components report this figure under the same tags. */
    boolean isAmbiguous() {
      return distinct(meter.isMerged() ? List.of(this) : meter.sources()).count() > 1;
    }

    void hide() {
      if (figures.get(0).kind() == Figure.Kind.COUNTER) {
        meter.retire(this, Shown::sum);
      } else {
        meter.leave(this);
      }
    }

    /** A breaker or a limit is reported by each guard that uses it, and counts once. */
    private static Stream<Figure> distinct(List<Shown> sources) {
      return sources.stream().flatMap(its -> its.figures.stream()).distinct();
    }

    private static double sum(List<Shown> sources) {
      return distinct(sources).mapToDouble(Figure::read).sum();
    }

    private static double total(SharedMeter<Shown> meter) {
      meter.sources().forEach(source -> source.binding.refreshIfDue());
      return meter.total(Shown::sum);
    }

    private static double largest(SharedMeter<Shown> meter) {
      meter.sources().forEach(source -> source.binding.refreshIfDue());
      return distinct(meter.sources()).mapToDouble(Figure::read).max().orElse(0);
    }
  }
}
