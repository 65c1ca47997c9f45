package io.quorate.resilience.cache;

import java.time.Duration;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import java.util.function.Supplier;

/**
 * The loads of a {@code StaleCache}, with at most one valid load per key: under way, or failed and
 * remembered for a while. Their number is bounded. At the limit, the oldest failures are dropped;
 * if all loads are under way, further values are loaded for their callers and not stored.
 */
public final class CacheLoadTable<K, V> {
  /** Loads tracked even for the smallest cache, so that each key is loaded once. */
  private static final int MIN_LOADS = 1000;

  private final int maxLoads;
  private final long firstPauseNanos;
  private final long longestPauseNanos;
  private final LongSupplier clock;
  private final ConcurrentMap<K, CacheLoad<K, V>> loads = new ConcurrentHashMap<>();

  /** The failed loads. */
  private final InsertionOrderList<CacheLoad<K, V>> failures = new InsertionOrderList<>();

  /** Invalidated loads that are still under way. */
  private final AtomicInteger voidLoads = new AtomicInteger();

  private final LongAdder failed = new LongAdder();

  /** The pause after a failed load doubles from {@code firstPause} up to {@code longestPause}. */
  public CacheLoadTable(
      int maxEntries, Duration firstPause, Duration longestPause, LongSupplier clock) {
    this.maxLoads = Math.max(MIN_LOADS, maxEntries);
    this.firstPauseNanos = firstPause.toNanos();
    this.longestPauseNanos = longestPause.toNanos();
    this.clock = clock;
  }

  public long failed() {
    return failed.sum();
  }

  /**
   * The load of {@code key} that is under way or has failed recently; otherwise a new one.
   *
   * @param begin starts a new load
   */
  public CacheLoad<K, V> load(K key, Consumer<CacheLoad<K, V>> begin) {
    while (true) {
      CacheLoad<K, V> before = loads.get(key);
      if (before != null && (!before.isOver() || before.isPausing(clock.getAsLong()))) {
        return before;
      }
      CacheLoad<K, V> load = new CacheLoad<>(key, before == null ? 0 : before.failures);
      if (before == null && isFull()) {
        load.isVoid = true;
        voidLoads.incrementAndGet();
        begin.accept(load);
        return load;
      }
      boolean isOurs =
          before == null ? loads.putIfAbsent(key, load) == null : loads.replace(key, before, load);
      if (isOurs) {
        if (before != null) {
          forgetFailure(before);
        }
        begin.accept(load);
        return load;
      }
    }
  }

  private boolean isFull() {
    return loads.size() + voidLoads.get() >= maxLoads && !forgotFailure();
  }

  /** Makes room by dropping the oldest failure; false if there is none. */
  private boolean forgotFailure() {
    InsertionOrderList.Place<CacheLoad<K, V>> oldest = failures.poll();
    while (oldest != null && !loads.remove(oldest.element.key, oldest.element)) {
      oldest = failures.poll();
    }
    return oldest != null;
  }

  private void forgetFailure(CacheLoad<K, V> load) {
    InsertionOrderList.Place<CacheLoad<K, V>> place = load.place;
    if (place != null) {
      failures.remove(place);
    }
  }

  /** Makes a change of {@code key} that no load started earlier can overwrite. */
  public <C> C makeVoid(K key, Supplier<C> change) {
    CacheLoad<K, V> load = loads.get(key);
    if (load == null) {
      return change.get();
    }
    C changed;
    load.lock();
    try {
      if (!load.over && !load.isVoid) {
        voidLoads.incrementAndGet();
      }
      load.isVoid = true;
      changed = change.get();
    } finally {
      load.unlock();
    }
    if (loads.remove(key, load)) {
      forgetFailure(load);
    }
    return changed;
  }

  /** Invalidates all loads started so far. */
  public void makeAllVoid() {
    for (K key : loads.keySet()) {
      makeVoid(key, () -> null);
    }
  }

  /** Marks {@code load} as ended; true for the first caller. */
  public boolean over(CacheLoad<K, V> load) {
    load.lock();
    try {
      if (load.over) {
        return false;
      }
      load.over = true;
      if (load.isVoid) {
        voidLoads.decrementAndGet();
      }
      return true;
    } finally {
      load.unlock();
    }
  }

  /** Removes a successful load, whose value is stored by now if the load is valid. */
  public void forget(CacheLoad<K, V> load) {
    loads.remove(load.key, load);
  }

  /** Keeps a failed load for a while, for longer with each consecutive failure. */
  public void remember(CacheLoad<K, V> load) {
    failed.increment();
    boolean isLong = load.failures >= Long.numberOfLeadingZeros(firstPauseNanos) - 1;
    long doubled = isLong ? Long.MAX_VALUE : firstPauseNanos << load.failures;
    load.pauseNanos = Math.min(doubled, longestPauseNanos);
    load.endedNanos = clock.getAsLong();
    load.failures = load.isGone ? 0 : Math.min(load.failures + 1, 62);
    load.lock();
    try {
      // Under the lock, so that a later invalidation finds the place and clears it.
      if (!load.isVoid) {
        load.place = failures.add(load);
      }
    } finally {
      load.unlock();
    }
  }
}
