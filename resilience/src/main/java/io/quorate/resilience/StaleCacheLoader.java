package io.quorate.resilience;

import io.quorate.resilience.StaleCache.Entry;
import io.quorate.resilience.cache.CacheLoad;
import io.quorate.resilience.cache.CacheLoadTable;
import io.quorate.resilience.cache.ValueStore;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicReference;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.Function;
import java.util.function.LongSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Loads the values of a {@link StaleCache} from its second level or from their source, and stores
 * them unless their key has changed meanwhile.
 */
final class StaleCacheLoader<K, V> {
  private static final Logger log = LoggerFactory.getLogger(StaleCache.class);

  private static final long WARN_EVERY_NANOS = 60_000_000_000L;

  /** Bounds the search through the causes of an exception, which may form a cycle. */
  private static final int MAX_CAUSES = 16;

  private final StaleCache.Options options;
  private final Function<K, CompletionStage<V>> source;
  private final ValueStore<K, Entry<V>> store;

  /** Null if there is none. */
  private final GuardedSecondLevel<K, V> second;

  private final CacheLoadTable<K, V> loads;
  private final LongSupplier clock;
  private final Timer timer;
  private final LongAdder begun = new LongAdder();

  /** Time of the last warning; null if there was none. */
  private volatile Long warnedNanos;

  StaleCacheLoader(
      StaleCache.Options options,
      Function<K, CompletionStage<V>> source,
      ValueStore<K, Entry<V>> store,
      GuardedSecondLevel<K, V> second,
      CacheLoadTable<K, V> loads,
      LongSupplier clock,
      Timer timer) {
    this.options = options;
    this.source = source;
    this.store = store;
    this.second = second;
    this.loads = loads;
    this.clock = clock;
    this.timer = timer;
  }

  /** The number of loads from the source so far. */
  long begun() {
    return begun.sum();
  }

  /** Makes a change in memory; returns the change to make in the second level, or null. */
  SecondLevelWriter<K, V>.Change change(K key, Entry<V> entry) {
    Runnable inMemory = entry == null ? () -> store.remove(key) : () -> store.put(key, entry);
    if (second == null) {
      inMemory.run();
      return null;
    }
    return second.change(key, entry == null ? null : entry.value(), inMemory);
  }

  /**
   * The age of a value. A value from the future, after the clock stepped back, is due for a reload.
   */
  long ageNanos(Entry<V> held) {
    long ageNanos = clock.getAsLong() - held.loadedNanos();
    return ageNanos >= 0 ? ageNanos : options.revalidate().toNanos();
  }

  /**
   * The age used for reloads: it grows faster for some keys, so that reloads are spread over time.
   */
  long spreadAgeNanos(K key, Entry<V> held) {
    long ageNanos = ageNanos(held);
    if (options.spread() == 0) {
      return ageNanos;
    }
    double unit = Mix.unit((held.loadedNanos() >>> 33) * 31 + key.hashCode());
    return (long) (ageNanos / (1 - options.spread() * unit));
  }

  /**
   * Starts a load in the background. It runs on another thread, since a loader may block and the
   * caller has an answer already.
   */
  void beginBehind(CacheLoad<K, V> load) {
    try {
      // Bounds the wait for a thread too: the executor may be stuck, or may drop the task.
      Runnable cancelTimer =
          timer.schedule(options.loadTimeout().toNanos(), () -> end(load, null, timedOut()));
      timer
          .executor()
          .execute(() -> {
            cancelTimer.run();
            if (!load.isOver()) {
              begin(load, null);
            }
          });
    } catch (RuntimeException e) {
      // The executor accepts no more tasks.
      end(load, null, e);
    }
  }

  /**
   * Calls the loader on this thread. If it does not return in time, the load fails for all who
   * wait, and the thread is interrupted.
   */
  private CompletionStage<V> callSource(CacheLoad<K, V> load) {
    boolean wasInterrupted = Interrupter.isInterrupted();
    AtomicBoolean isLate = new AtomicBoolean();
    AtomicReference<Object> worker = new AtomicReference<>(Interrupter.currentThread());
    long nanos = options.loadTimeout().toNanos();
    Runnable cancelTimer =
        timer.schedule(
            nanos,
            () -> {
              isLate.set(true);
              log.warn("cache loader timed out and is interrupted");
              end(load, null, timedOut());
              Interrupter.interrupt(worker, load, true);
            });
    try {
      return source.apply(load.key);
    } finally {
      cancelTimer.run();
      boolean isInterrupted = Interrupter.isInterrupted();
      Interrupter.leave(worker, null);
      if (wasInterrupted || isInterrupted && !isLate.get()) {
        Interrupter.interruptCurrentThread();
      }
    }
  }

  /**
   * Starts a load on this thread.
   *
   * @param caller fails if the caller that owns this thread is interrupted while it loads; the load
   *     is then repeated in the background for the other callers. Null in the background
   */
  void begin(CacheLoad<K, V> load, CompletableFuture<V> caller) {
    try {
      look(load, caller);
    } catch (RuntimeException | Error e) {
      // A user-provided store has thrown: the key must not remain marked as being loaded.
      end(load, null, e);
    }
  }

  /** Keeps the actions of a future off the thread of the second level's client. */
  CompletableFuture<Void> forUsers(CompletableFuture<Void> change) {
    return change.isDone()
        ? change
        : change.whenCompleteAsync((done, failure) -> {}, timer.executor());
  }

  private void look(CacheLoad<K, V> load, CompletableFuture<V> caller) {
    Entry<V> held = store.get(load.key);
    if (held != null && spreadAgeNanos(load.key, held) <= options.fresh().toNanos()) {
      // Another load has ended since this caller read the store.
      loads.over(load);
      loads.forget(load);
      load.end(held.value(), null, timer.executor());
      return;
    }
    if (second == null) {
      loadAnew(load, caller);
      return;
    }
    CompletableFuture<Entry<V>> found = second.get(load.key);
    if (found.isDone()) {
      lookedUp(load, found.join(), caller);
      return;
    }
    // Leaves the thread of the second level's client, which other callers need.
    found
        .thenAcceptAsync(entry -> lookedUp(load, entry, null), timer.executor())
        .exceptionally(thrown -> end(load, null, thrown));
  }

  /**
   * Handles the answer of the second level: a fresh value, an old one to fall back on, or none. A
   * value that is due for a reload is returned if memory has none as good; the next request then
   * reloads it.
   */
  private void lookedUp(CacheLoad<K, V> load, Entry<V> found, CompletableFuture<V> caller) {
    if (found != null) {
      Entry<V> held = store.get(load.key);
      long ageNanos = spreadAgeNanos(load.key, found);
      boolean isBetter = held == null || ageNanos(found) < ageNanos(held);
      if (ageNanos <= options.fresh().toNanos()
          || ageNanos <= options.revalidate().toNanos()
              && (held == null || ageNanos(held) > options.revalidate().toNanos())) {
        end(load, found, false, null);
        return;
      }
      if (isBetter) {
        keepMeanwhile(load, found);
      }
    }
    loadAnew(load, caller);
  }

  private void keepMeanwhile(CacheLoad<K, V> load, Entry<V> found) {
    load.lock();
    try {
      if (!load.isVoid()) {
        store.put(load.key, found);
      }
    } finally {
      load.unlock();
    }
  }

  private void loadAnew(CacheLoad<K, V> load, CompletableFuture<V> caller) {
    begun.increment();
    CompletableFuture<V> loaded;
    try {
      CompletionStage<V> stage = callSource(load);
      loaded = Objects.requireNonNull(stage, "the loader returned no stage").toCompletableFuture();
    } catch (RuntimeException | Error e) {
      loaded = CompletableFuture.failedFuture(e);
    }
    if (loaded.isDone()) {
      loaded.handle((value, failure) ->
          caller != null && isInterruption(failure) && !load.isOver()
              ? handOver(load, caller, failure)
              : end(load, value, failure));
      return;
    }
    Runnable cancelTimer = startTimer(load, loaded);
    loaded.handle((value, failure) -> {
      cancelTimer.run();
      return end(load, value, failure);
    });
  }

  /** Returns whether an interrupt of this thread is the likely cause of {@code failure}. */
  private static boolean isInterruption(Throwable failure) {
    Throwable cause = failure;
    for (int depth = 0; cause != null && depth < MAX_CAUSES; depth++) {
      if (cause instanceof InterruptedException || Interrupter.isInterrupted()) {
        return true;
      }
      cause = cause.getCause();
    }
    return false;
  }

  private Void handOver(CacheLoad<K, V> load, CompletableFuture<V> caller, Throwable failure) {
    caller.completeExceptionally(Failures.unwrapped(failure));
    beginBehind(load);
    return null;
  }

  private TimedOutException timedOut() {
    long nanos = options.loadTimeout().toNanos();
    return new TimedOutException("the cache's loader (option loadTimeout)", false, nanos);
  }

  private Runnable startTimer(CacheLoad<K, V> load, CompletableFuture<V> loaded) {
    long nanos = options.loadTimeout().toNanos();
    return timer.schedule(
        nanos,
        () -> {
          // Does not cancel a load for which others wait as well; this cache is one of the
          // dependents.
          boolean isShared = loaded.getNumberOfDependents() > 1;
          end(load, null, timedOut());
          if (!isShared) {
            loaded.cancel(true);
          }
        });
  }

  /** The loader's answer or the time-out ends the load, whichever comes first. */
  private Void end(CacheLoad<K, V> load, V value, Throwable thrown) {
    Entry<V> loaded =
        thrown == null && value != null ? new Entry<>(value, clock.getAsLong()) : null;
    return end(load, loaded, true, thrown);
  }

  /** Ends the load with {@code loaded}, or null if that has failed. */
  private Void end(CacheLoad<K, V> load, Entry<V> loaded, boolean isNew, Throwable thrown) {
    SecondLevelWriter<K, V>.Change change = null;
    load.lock();
    try {
      if (!loads.over(load)) {
        return null;
      }
      if (loaded != null && !load.isVoid()) {
        // Stores the value before it removes the load: a caller that finds no load must find the
        // value.
        change = keep(load.key, loaded, isNew);
      } else if (thrown == null && loaded == null) {
        load.markGone();
        change = load.isVoid() ? null : forget(load.key);
      }
    } finally {
      load.unlock();
    }
    if (change != null) {
      change.begin();
    }
    if (loaded != null) {
      loads.forget(load);
      load.end(loaded.value(), null, timer.executor());
    } else {
      fail(load, thrown);
    }
    return null;
  }

  private SecondLevelWriter<K, V>.Change keep(K key, Entry<V> loaded, boolean isNew) {
    try {
      // A loaded value need not be shared: the level's older value has a known age.
      if (isNew && (second == null || second.acceptsValues())) {
        return change(key, loaded);
      }
      store.put(key, loaded);
    } catch (RuntimeException | Error e) {
      // A user-provided store has thrown: the caller still gets the answer.
      log.warn("store rejected a loaded value", e);
    }
    return null;
  }

  /** Removes {@code key}, which the source no longer has. */
  private SecondLevelWriter<K, V>.Change forget(K key) {
    try {
      return store.get(key) == null ? null : change(key, null);
    } catch (RuntimeException | Error e) {
      log.warn("store failed to remove a value deleted at its source", e);
      return null;
    }
  }

  /** Logs failures that old values hide; otherwise they go unnoticed until these values expire. */
  private void warnIfHidden(K key, Throwable failure) {
    long nowNanos = clock.getAsLong();
    Long last = warnedNanos;
    boolean isTime = last == null || nowNanos - last < 0 || nowNanos - last > WARN_EVERY_NANOS;
    if (isTime && store.get(key) != null) {
      warnedNanos = nowNanos;
      log.warn("cache load failed, serving the old value: {}", String.valueOf(failure));
    }
  }

  private void fail(CacheLoad<K, V> load, Throwable thrown) {
    Throwable failure =
        thrown == null
            ? new NullPointerException("the loader returned null for " + load.key)
            : Failures.unwrapped(thrown);
    loads.remember(load);
    load.end(null, failure, timer.executor());
    if (!load.isGone()) {
      warnIfHidden(load.key, failure);
    }
  }
}
