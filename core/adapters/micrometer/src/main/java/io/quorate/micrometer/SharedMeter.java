package io.quorate.micrometer;

import io.micrometer.core.instrument.Meter;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.Tags;
import io.micrometer.core.instrument.composite.CompositeMeterRegistry;
import java.lang.ref.WeakReference;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.WeakHashMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.BiFunction;
import java.util.function.ToDoubleFunction;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A meter with all its sources. A registry keeps the first meter of a name and tags, and removes it
 * for all sources. Sources share a meter if several nodes use one registry, or if a filter of the
 * registry drops the tags by which they differ.
 */
final class SharedMeter<S> {
  private static final Logger log = LoggerFactory.getLogger(SharedMeter.class);

  /** Weak on both sides: each registry holds its table through a listener. Guarded by itself. */
  private static final Map<MeterRegistry, WeakReference<Table>> TABLES = new WeakHashMap<>();

  /** A name and tags before the registry's filters are applied. */
  private record Key(String name, Tags tags) {}

  /** The shared meters of one registry. */
  private static final class Table {
    /** Guarded by this. */
    final Map<Key, SharedMeter<?>> byKey = new HashMap<>();

    /** Concurrent, because the registry reports removals while it holds its own lock. */
    final Map<Meter.Id, SharedMeter<?>> registered = new ConcurrentHashMap<>();

    /** The meters that the current registration has created. Guarded by this. */
    final Set<Meter.Id> added = new HashSet<>();

    void onAdded(Meter meter) {
      if (Thread.holdsLock(this)) {
        added.add(meter.getId());
      }
    }
  }

  private final MeterRegistry registry;
  private final Table table;

  /** Guarded by the table. */
  private final Set<Key> keys = new HashSet<>();

  /** The newest one is last. */
  private final List<S> sources = new CopyOnWriteArrayList<>();

  /** The counts of the sources that have left. Guarded by this. */
  private double retired;

  /** False if the application registered the meter first. Guarded by the table. */
  private boolean owned;

  private volatile Meter meter;

  private SharedMeter(MeterRegistry registry, Table table) {
    this.registry = registry;
    this.table = table;
  }

  /**
   * Adds {@code source} to the meter of that name and tags.
   *
   * @param register registers the meter, which reads the sources of the given shared meter
   */
  static <S> SharedMeter<S> join(
      MeterRegistry registry,
      String name,
      Tags tags,
      S source,
      BiFunction<MeterRegistry, SharedMeter<S>, Meter> register) {
    Table table = tableOf(registry);
    Key key = new Key(name, tags);
    synchronized (table) {
      SharedMeter<S> shared = typed(table.byKey.get(key));
      if (shared == null || !shared.isRegistered()) {
        shared = new SharedMeter<S>(registry, table).register(name, register);
        shared.keys.add(key);
        table.byKey.put(key, shared);
      }
      shared.sources.add(source);
      return shared;
    }
  }

  private static Table tableOf(MeterRegistry registry) {
    synchronized (TABLES) {
      WeakReference<Table> known = TABLES.get(registry);
      if (known != null) {
        return known.get();
      }
      Table table = new Table();
      registry.config().onMeterRemoved(meter -> table.registered.remove(meter.getId()));
      registry.config().onMeterAdded(table::onAdded);
      TABLES.put(registry, new WeakReference<>(table));
      return table;
    }
  }

  /** Returns this, or the shared meter to which the registry's filters have mapped it. */
  private SharedMeter<S> register(
      String name, BiFunction<MeterRegistry, SharedMeter<S>, Meter> register) {
    try {
      table.added.clear();
      meter = register.apply(registry, this);
      owned = table.added.contains(meter.getId());
    } catch (IllegalArgumentException e) {
      log.warn("meter refused by the registry name={} reason=\"{}\"", name, e.getMessage());
      // A composite registry without children discards all values.
      meter = register.apply(new CompositeMeterRegistry(), this);
      return this;
    }
    return typed(table.registered.computeIfAbsent(meter.getId(), id -> this));
  }

  /** A registry has one kind of meter for each name, so the types are those of the first source. */
  @SuppressWarnings("unchecked")
  private static <S> SharedMeter<S> typed(SharedMeter<?> shared) {
    return (SharedMeter<S>) shared;
  }

  /** Returns false if the registry has refused the meter, or the application has removed it. */
  private boolean isRegistered() {
    return table.registered.get(meter.getId()) == this;
  }

  /** Returns whether a filter has mapped several names or tags to this meter. */
  boolean isMerged() {
    synchronized (table) {
      return keys.size() > 1;
    }
  }

  Meter meter() {
    return meter;
  }

  /** The sources, the newest one last. */
  List<S> sources() {
    return sources;
  }

  /** The count of the present sources and of those that were {@linkplain #retire retired}. */
  synchronized double total(ToDoubleFunction<List<S>> count) {
    return retired + count.applyAsDouble(sources);
  }

  /** As {@link #leave}, but the total keeps the count: a decrease would look like a restart. */
  void retire(S source, ToDoubleFunction<List<S>> count) {
    synchronized (table) {
      if (sources.size() == 1) {
        leave(source);
        return;
      }
      synchronized (this) {
        double before = count.applyAsDouble(sources);
        sources.remove(source);
        retired += Math.max(0, before - count.applyAsDouble(sources));
      }
    }
  }

  /** Removes {@code source}, and the meter with its last source. */
  void leave(S source) {
    synchronized (table) {
      if (sources.remove(source) && sources.isEmpty()) {
        keys.forEach(key -> table.byKey.remove(key, this));
        if (table.registered.remove(meter.getId(), this) && owned) {
          registry.remove(meter);
        }
      }
    }
  }
}
