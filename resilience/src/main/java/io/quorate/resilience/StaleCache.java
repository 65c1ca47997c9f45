package io.quorate.resilience;

import io.quorate.resilience.cache.CacheLoad;
import io.quorate.resilience.cache.CacheLoadTable;
import io.quorate.resilience.cache.ValueStore;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentMap;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.Function;
import java.util.function.LongSupplier;

/**
 * A cache that would rather answer with something old than not at all. Safe for use by many
 * threads.
 *
 * <p>By the age of what it holds: up to {@code fresh} that is the answer; up to {@code revalidate}
 * it is the answer still, and is reloaded in the background; up to {@code stale} it is reloaded
 * first and is the answer only if that fails; beyond, it is no answer (RFC 5861's
 * stale-while-revalidate and stale-if-error).
 *
 * <p>The loader runs on the thread that asks, or where the timer runs users' code if there is an old
 * value to answer with; there it may block. If the asking thread is interrupted while it loads,
 * only that caller fails: the load is repeated in the background for the others.
 *
 * <p>A key is loaded once at a time, however many ask. A load that fails is not repeated for a
 * while, which doubles with each failure; meanwhile, a caller gets the old value or, at once, the
 * same failure. A load that does not end fails in time, and a loader that blocks is interrupted.
 * Futures complete on the thread that ended the load; if several wait, those with something
 * attached complete where the timer runs users' code, so that a slow callback delays no other
 * caller.
 *
 * <p>A loader that finds nothing any more returns null: this ends the value, however young it is,
 * and fails the waiting calls.
 *
 * <p>A load that was begun before its key was invalidated, or given a value, does not count: its
 * result goes to the earlier callers, and is not kept.
 *
 * <p>The built-in store first evicts the entries that were used only once.
 *
 * @param <K> keys, with {@code equals} and {@code hashCode}
 * @param <V> values, never null
 */
public final class StaleCache<K, V> {
  /**
   * The ages at which a value is reloaded and dropped.
   *
   * @param fresh age up to which a value is served as it is
   * @param revalidate age up to which it is served while it is reloaded; at least {@code fresh}
   * @param stale age up to which it is served if loading fails; at least {@code revalidate}
   * @param loadTimeout after which a load has failed
   * @param firstPause after a failed load; doubles with each further failure
   * @param longestPause where doubling ends
   * @param maxEntries values held by the built-in store; 1 to 10,000,000
   * @param spread share of {@code fresh} and {@code revalidate} by which these are shortened at
   *     most, at random for each value, so that values loaded together are not reloaded together; 0
   *     to 0.9
   */
  public record Options(
      Duration fresh,
      Duration revalidate,
      Duration stale,
      Duration loadTimeout,
      Duration firstPause,
      Duration longestPause,
      int maxEntries,
      double spread) {
    public Options {
      Checks.positive("fresh", fresh);
      atLeast("revalidate", revalidate, "fresh", fresh);
      atLeast("stale", stale, "revalidate", revalidate);
      Checks.positive("loadTimeout", loadTimeout);
      Checks.positive("firstPause", firstPause);
      atLeast("longestPause", longestPause, "firstPause", firstPause);
      Checks.range("maxEntries", maxEntries, 1, 10_000_000);
      if (!(spread >= 0 && spread <= 0.9)) {
        throw new IllegalArgumentException("spread must be between 0 and 0.9, was " + spread);
      }
    }

    /** Options without a spread. */
    public Options(
        Duration fresh,
        Duration revalidate,
        Duration stale,
        Duration loadTimeout,
        Duration firstPause,
        Duration longestPause,
        int maxEntries) {
      this(fresh, revalidate, stale, loadTimeout, firstPause, longestPause, maxEntries, 0);
    }

    private static void atLeast(String name, Duration value, String other, Duration least) {
      Checks.positive(name, value);
      if (value.compareTo(least) < 0) {
        throw new IllegalArgumentException(
            name + " must be at least " + other + ", " + least + ", was " + value);
      }
    }

    /** Revalidates up to twice {@code fresh}; loads for 10 s; pauses for 1 s to 5 s; 10,000. */
    public static Options of(Duration fresh, Duration stale) {
      Checks.positive("fresh", fresh);
      Duration twice = fresh.multipliedBy(2);
      return new Options(
          fresh,
          twice.compareTo(stale) < 0 ? twice : stale,
          stale,
          Duration.ofSeconds(10),
          Duration.ofSeconds(1),
          Duration.ofSeconds(5),
          10_000);
    }

    public Options withRevalidate(Duration revalidate) {
      return new Options(
          fresh, revalidate, stale, loadTimeout, firstPause, longestPause, maxEntries, spread);
    }

    /** For values that take longer than 10 s to load. */
    public Options withLoadTimeout(Duration loadTimeout) {
      return new Options(
          fresh, revalidate, stale, loadTimeout, firstPause, longestPause, maxEntries, spread);
    }

    public Options withMaxEntries(int maxEntries) {
      return new Options(
          fresh, revalidate, stale, loadTimeout, firstPause, longestPause, maxEntries, spread);
    }

    /** Shortens the life of each value at random, by up to this share. */
    public Options withSpread(double spread) {
      return new Options(
          fresh, revalidate, stale, loadTimeout, firstPause, longestPause, maxEntries, spread);
    }
  }

  /** An entry of a store: a value and when it was loaded, by the cache's clock. */
  public record Entry<V>(V value, long loadedNanos) {
    public Entry {
      Objects.requireNonNull(value, "value");
    }
  }

  /**
   * A cache so far.
   *
   * @param hits answers from a fresh value
   * @param staleHits answers from an old one
   * @param loads begun
   * @param loadFailures of these
   */
  public record Stats(long hits, long staleHits, long loads, long loadFailures) {}

  /** Changes of the second level that even the smallest cache keeps track of. */
  private static final int MIN_CHANGES = 1000;

  private final Options options;
  private final ValueStore<K, Entry<V>> store;
  /** Null if there is none. */
  private final GuardedSecondLevel<K, V> second;
  private final LongSupplier clock;
  private final CacheLoadTable<K, V> loads;
  private final StaleCacheLoader<K, V> loader;
  private final LongAdder hits = new LongAdder();
  private final LongAdder staleHits = new LongAdder();

  private StaleCache(Builder<K, V> parts) {
    options = parts.options;
    store =
        parts.store == null
            ? ValueStore.bounded(options.maxEntries())
            : ValueStore.of(parts.store);
    clock = parts.clock;
    loads = new CacheLoadTable<>(options.maxEntries, options.firstPause, options.longestPause, clock);
    second =
        parts.second == null
            ? null
            : new GuardedSecondLevel<>(
                parts.second,
                parts.longestWait,
                options.stale(),
                Math.max(MIN_CHANGES, options.maxEntries()),
                clock,
                parts.timer);
    loader = new StaleCacheLoader<>(options, parts.loader, store, second, loads, clock, parts.timer);
  }

  /** Begins a cache on the machine's clock with the built-in store. */
  public static <K, V> Builder<K, V> with(
      Options options, Function<K, CompletionStage<V>> loader) {
    return new Builder<>(options, loader);
  }

  /** A cache on the machine's clock with the built-in store, which drops old values that are not used. */
  public static <K, V> StaleCache<K, V> create(
      Options options, Function<K, CompletionStage<V>> loader) {
    return with(options, loader).build();
  }

  /** A cache on any clock with the built-in store. */
  public static <K, V> StaleCache<K, V> create(
      Options options,
      Function<K, CompletionStage<V>> loader,
      LongSupplier clock,
      Timer timer) {
    return with(options, loader).time(clock, timer).build();
  }

  /**
   * A cache on any clock and store: another cache's {@code asMap()}, say. The store bounds itself;
   * it should keep values for at least {@code stale}.
   */
  public static <K, V> StaleCache<K, V> create(
      Options options,
      Function<K, CompletionStage<V>> loader,
      ConcurrentMap<K, Entry<V>> store,
      LongSupplier clock,
      Timer timer) {
    return with(options, loader).store(store).time(clock, timer).build();
  }

  /** The value of {@code key}. Cancelling this future cancels nothing but itself. */
  public CompletableFuture<V> value(K key) {
    Objects.requireNonNull(key, "key");
    Entry<V> held = store.get(key);
    long ageNanos = held == null ? Long.MAX_VALUE : loader.spreadAgeNanos(key, held);
    if (ageNanos <= options.fresh.toNanos()) {
      hits.increment();
      return CompletableFuture.completedFuture(held.value);
    }
    if (ageNanos <= options.revalidate.toNanos()) {
      loads.load(key, loader::beginBehind);
      staleHits.increment();
      return CompletableFuture.completedFuture(held.value);
    }
    CompletableFuture<V> interrupted = new CompletableFuture<>();
    CacheLoad<K, V> load = loads.load(key, begun -> loader.begin(begun, interrupted));
    CompletableFuture<V> loaded = interrupted.isDone() ? interrupted : load.future();
    return held == null && second == null ? loaded : orStale(loaded, load, held);
  }

  /** The old value of {@code key} if it is not too old: a fallback for calls made elsewhere. */
  public Fallback<V> fallback(K key) {
    return failure -> {
      Entry<V> held = store.get(key);
      if (held == null || loader.ageNanos(held) > options.stale.toNanos()) {
        throw Failures.asException(failure);
      }
      staleHits.increment();
      return held.value;
    };
  }

  /** Takes {@code value} in as loaded now; a load under way does not replace it. */
  public void put(K key, V value) {
    makeVoid(key, new Entry<>(value, clock.getAsLong()));
  }

  /** Forgets the value of {@code key}, and that loading it has failed. */
  public void invalidate(K key) {
    makeVoid(Objects.requireNonNull(key, "key"), null);
  }

  /**
   * Like {@link #invalidate}, which this has done when it returns; the future completes when the
   * second level has forgotten the value too, so that no other process finds it there. If it fails,
   * this process does not look there for the key, and goes on trying.
   */
  public CompletableFuture<Void> invalidateAsync(K key) {
    return loader.forUsers(makeVoid(Objects.requireNonNull(key, "key"), null));
  }

  /**
   * Forgets all values, and all failures. This process ignores what the second level holds from
   * before; other processes go on with what they have.
   */
  public void invalidateAll() {
    if (second != null) {
      second.clear();
    }
    loads.makeAllVoid();
    store.clear();
  }

  private CompletableFuture<Void> makeVoid(K key, Entry<V> entry) {
    SecondLevelWriter<K, V>.Change change = loads.makeVoid(key, () -> loader.change(key, entry));
    return change == null ? CompletableFuture.completedFuture(null) : change.begin().copy();
  }

  public Stats stats() {
    return new Stats(hits.sum(), staleHits.sum(), loader.begun(), loads.failed());
  }

  /** The figures of this cache under {@code name}. */
  public Measured measuredAs(String name) {
    Checks.name(name);
    return () -> {
      List<Figure> figures = new ArrayList<>();
      figures.add(Figure.gauge("resilience.cache.entries", store::size, "name", name));
      figures.add(Figure.counter("resilience.cache.hits", hits::sum, "name", name));
      figures.add(Figure.counter("resilience.cache.hits.stale", staleHits::sum, "name", name));
      figures.add(Figure.counter("resilience.cache.loads", loader::begun, "name", name));
      figures.add(Figure.counter("resilience.cache.loads.failed", loads::failed, "name", name));
      if (second != null) {
        figures.addAll(second.figures(name));
      }
      return figures;
    };
  }

  private CompletableFuture<V> orStale(
      CompletableFuture<V> loaded, CacheLoad<K, V> load, Entry<V> held) {
    return loaded
        .handle(
            (value, failure) -> {
              if (failure == null) {
                return value;
              }
              // Looked up again: it may have been invalidated, or replaced, while it was loaded.
              Entry<V> now = store.get(load.key);
              Entry<V> old = now != null || load.isVoid() || load.isGone() ? now : held;
              // Asked again: the load may have taken the value past its time.
              if (old != null && loader.ageNanos(old) <= options.stale.toNanos()) {
                staleHits.increment();
                return old.value;
              }
              throw Failures.<RuntimeException>sneak(failure);
            });
  }

  /** A cache so far. Not safe for use by many threads. */
  public static final class Builder<K, V> {
    private final Options options;
    private final Function<K, CompletionStage<V>> loader;
    private ConcurrentMap<K, Entry<V>> store;
    private SecondLevel<K, V> second;
    private Duration longestWait;
    private LongSupplier clock = RealTime.clock();
    private Timer timer = RealTime.timer();

    private Builder(Options options, Function<K, CompletionStage<V>> loader) {
      this.options = Objects.requireNonNull(options, "options");
      this.loader = Objects.requireNonNull(loader, "loader");
    }

    /**
     * Another store than the built-in one: another cache's {@code asMap()}, say. It bounds itself
     * and should keep values for at least {@code stale}.
     */
    public Builder<K, V> store(ConcurrentMap<K, Entry<V>> store) {
      this.store = Objects.requireNonNull(store, "store");
      return this;
    }

    /**
     * Asks {@code second} before a key is loaded, and tells it of each change. Values in memory are
     * served without it; while it fails, the cache goes on as if it were empty. The loader then
     * runs where the timer runs users' code.
     *
     * <p>All processes that share it should have the same options. What another process has in
     * memory, or is just loading, is not affected by an invalidation here: its values last for as
     * long as they are fresh.
     *
     * @param longestWait for an answer; it is what a load may cost more
     */
    public Builder<K, V> secondLevel(SecondLevel<K, V> second, Duration longestWait) {
      Checks.positive("longestWait", longestWait);
      this.second = Objects.requireNonNull(second, "second");
      this.longestWait = longestWait;
      return this;
    }

    /** Another clock than the machine's; the timer stays. For tests that set the time by hand. */
    public Builder<K, V> clock(LongSupplier clock) {
      this.clock = Objects.requireNonNull(clock, "clock");
      return this;
    }

    /** Another clock and timer than the machine's. */
    public Builder<K, V> time(LongSupplier clock, Timer timer) {
      this.clock = Objects.requireNonNull(clock, "clock");
      this.timer = Objects.requireNonNull(timer, "timer");
      return this;
    }

    public StaleCache<K, V> build() {
      return new StaleCache<>(this);
    }
  }
}
