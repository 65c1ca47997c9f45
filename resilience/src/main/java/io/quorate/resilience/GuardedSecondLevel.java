package io.quorate.resilience;

import io.quorate.resilience.StaleCache.Entry;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.LongSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Protects a cache from its second level. Limits each wait, stops requests after repeated failures,
 * and ignores the level's value for a key whose latest change may be missing there.
 */
final class GuardedSecondLevel<K, V> {
  private static final Logger log = LoggerFactory.getLogger(StaleCache.class);

  /** A level may round the time to live up to whole seconds. */
  private static final long ROUNDING_NANOS = 1_000_000_000L;

  private final SecondLevel<K, V> level;
  private final LongSupplier clock;
  private final long lifeNanos;
  private final Guard reads;
  private final SecondLevelWriter<K, V> writer;

  /** Entries written before this time are ignored; null if the cache was never cleared. */
  private volatile Long clearedNanos;

  /** The newest failure, logged as the cause when the breaker opens. */
  private volatile Throwable failure;

  private volatile boolean changesFail;

  private final LongAdder hits = new LongAdder();
  private final LongAdder misses = new LongAdder();
  private final LongAdder failures = new LongAdder();

  /**
   * Guards {@code level}.
   *
   * @param longestWait limit for one answer
   * @param life how long the level keeps values
   * @param maxChanges limit for changes under way or failed, beyond which a failing level is sent
   *     no values. After 100,000 more, the level is not used for one {@code life}
   */
  GuardedSecondLevel(
      SecondLevel<K, V> level,
      Duration longestWait,
      Duration life,
      int maxChanges,
      LongSupplier clock,
      Timer timer) {
    this.level = level;
    this.clock = clock;
    this.lifeNanos = life.toNanos();
    this.reads =
        Guard.named("second level")
            .time(clock, timer)
            .timeout(longestWait)
            .breaker()
            .listener(new Notes())
            .build();
    this.writer =
        new SecondLevelWriter<>(
            level, longestWait, life, maxChanges, clock, timer, this::noteChange);
  }

  /** The entry for {@code key}; null if there is none, or no answer in time. Never fails. */
  CompletableFuture<Entry<V>> get(K key) {
    if (writer.isDoubtful(key)) {
      misses.increment();
      return CompletableFuture.completedFuture(null);
    }
    Guard.AsyncWork<Optional<SecondLevel.Held<V>>> read = attempt -> level.get(key);
    return reads.callAsync(read).handle((found, thrown) -> entry(found, thrown));
  }

  private Entry<V> entry(Optional<SecondLevel.Held<V>> found, Throwable thrown) {
    if (thrown != null || found == null) {
      failure =
          thrown == null ? new NullPointerException("the second level returned null") : thrown;
      failures.increment();
      return null;
    }
    long nowNanos = clock.getAsLong();
    long heldNanos = found.isEmpty() ? 0 : nanos(found.get().remaining());
    // A cache with a longer life has written such a value, so its age is unknown.
    boolean isForeign = heldNanos - ROUNDING_NANOS > lifeNanos;
    long remainingNanos = isForeign ? 0 : Math.min(lifeNanos, heldNanos);
    long loadedNanos = nowNanos - (lifeNanos - remainingNanos);
    Long cleared = clearedNanos;
    if (remainingNanos <= 0 || cleared != null && loadedNanos - cleared <= 0) {
      misses.increment();
      return null;
    }
    hits.increment();
    return new Entry<>(found.get().value(), loadedNanos);
  }

  /** Counts failed changes, and logs the first one of a series with its cause. */
  private void noteChange(Optional<Throwable> changeFailure) {
    if (changeFailure.isPresent()) {
      failures.increment();
      if (!changesFail) {
        changesFail = true;
        log.warn("second-level cache rejects changes, will retry", changeFailure.get());
      }
    } else if (changesFail) {
      changesFail = false;
    }
  }

  /** Returns false while the level fails and many changes wait for it. */
  boolean acceptsValues() {
    return writer.acceptsValues();
  }

  /** Ignores all entries written before now. */
  void clear() {
    clearedNanos = clock.getAsLong();
  }

  private static long nanos(Duration remaining) {
    return remaining.compareTo(Duration.ofDays(365)) > 0 ? Long.MAX_VALUE : remaining.toNanos();
  }

  /**
   * Fixes the order of a change and makes it in memory. The caller then starts it in the second
   * level with {@link SecondLevelWriter.Change#begin}, without a lock.
   *
   * @param value null to remove the key
   */
  SecondLevelWriter<K, V>.Change change(K key, V value, Runnable inMemory) {
    return writer.add(key, value, inMemory);
  }

  List<Figure> figures(String name) {
    return List.of(
        Figure.counter("resilience.cache.second.hits", hits::sum, "name", name),
        Figure.counter("resilience.cache.second.misses", misses::sum, "name", name),
        Figure.counter("resilience.cache.second.failures", failures::sum, "name", name),
        Figure.gauge("resilience.cache.second.doubtful", writer::size, "name", name));
  }

  /** Logs when the cache stops using its second level, and when it resumes. */
  private final class Notes implements Listener {
    @Override
    public void onTransition(
        String breaker, CircuitBreaker.State from, CircuitBreaker.State to, long nowNanos) {
      if (to == CircuitBreaker.State.OPEN && from == CircuitBreaker.State.CLOSED) {
        log.warn("second-level cache failed, continuing without it", failure);
      } else if (to == CircuitBreaker.State.CLOSED) {
        log.info("second-level cache available again");
      }
    }
  }
}
