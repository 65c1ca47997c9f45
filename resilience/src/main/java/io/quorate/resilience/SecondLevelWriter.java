package io.quorate.resilience;

import java.lang.ref.WeakReference;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Sends changes to a {@link SecondLevel}: one at a time for each key, and only the latest of the
 * waiting ones. While a change is under way or has failed, the level's value for the key is in
 * doubt. After a failure, the key must be removed from the level. The removal is retried until it
 * succeeds, or until all values of that time have expired.
 */
final class SecondLevelWriter<K, V> {
  private static final Logger log = LoggerFactory.getLogger(StaleCache.class);

  private static final long FIRST_PAUSE_NANOS = 1_000_000_000L;
  private static final long LONGEST_PAUSE_NANOS = 30_000_000_000L;

  /** Removals that are retried at once: few while the level fails, more once it works. */
  private static final int RETRIES_WHILE_FAILING = 100;

  private static final int RETRIES = 2_000;

  /** Room for bursts beyond {@link #mostValues}; a key in doubt takes little memory. */
  private static final int MORE_KEYS = 100_000;

  /** A change of one key. */
  final class Change {
    private final K key;

    /** Null removes the key. */
    private final V value;

    private final CompletableFuture<Void> done;
    private boolean isFirst;

    private Change(K key, V value, CompletableFuture<Void> done) {
      this.key = key;
      this.value = value;
      this.done = done;
    }

    /** Sends the change, unless an earlier one is under way; completes when it has taken effect. */
    CompletableFuture<Void> begin() {
      if (isFirst) {
        send(this);
      }
      return done;
    }
  }

  /**
   * The reason why a key is in doubt.
   *
   * @param running null if the latest change has failed
   * @param next null if no change waits
   */
  private record Doubt<C>(C running, C next, long sinceNanos) {}

  private final SecondLevel<K, V> level;
  private final Guard guard;
  private final Duration life;
  private final int mostValues;
  private final int most;

  /** Receives the failure of each change, or an empty value after a success. */
  private final Consumer<Optional<Throwable>> results;

  private final LongSupplier clock;
  private final Timer timer;
  private final ConcurrentMap<K, Doubt<Change>> doubts = new ConcurrentHashMap<>();
  private final AtomicBoolean waiting = new AtomicBoolean();
  private volatile long pauseNanos = FIRST_PAUSE_NANOS;

  /** True if the last change that ended has failed. */
  private volatile boolean isFailing;

  /** The time since which all keys are in doubt, when there are too many to track; else null. */
  private volatile Long allSinceNanos;

  SecondLevelWriter(
      SecondLevel<K, V> level,
      Duration longestWait,
      Duration life,
      int mostValues,
      LongSupplier clock,
      Timer timer,
      Consumer<Optional<Throwable>> results) {
    this.level = level;
    this.results = results;
    this.guard = Guard.named("second level").time(clock, timer).timeout(longestWait).build();
    this.life = life;
    this.mostValues = mostValues;
    this.most = mostValues + MORE_KEYS;
    this.clock = clock;
    this.timer = timer;
  }

  int size() {
    return doubts.size();
  }

  /** Returns false during an outage with many changes: the level's client may keep each value. */
  boolean acceptsValues() {
    return !isFailing || doubts.size() < mostValues;
  }

  /** Returns whether the level may hold an outdated value for {@code key}. */
  boolean isDoubtful(K key) {
    Long all = allSinceNanos;
    if (all != null) {
      if (!isOver(all)) {
        return true;
      }
      allSinceNanos = null;
    }
    return !doubts.isEmpty() && doubts.containsKey(key);
  }

  private boolean isOver(long sinceNanos) {
    return clock.getAsLong() - sinceNanos > life.toNanos();
  }

  /** Makes a change in memory, and enqueues it behind earlier changes of this key. */
  Change add(K key, V value, Runnable inMemory) {
    Change change = new Change(key, acceptsValues() ? value : null, new CompletableFuture<>());
    boolean isFull = doubts.size() >= most && !doubts.containsKey(key);
    if (isFull) {
      inMemory.run();
      if (allSinceNanos == null) {
        log.warn("second-level cache missed more than {} changes, ignoring it for {}", most, life);
      }
      allSinceNanos = clock.getAsLong();
      change.done.completeExceptionally(
          new IllegalStateException("more than " + most + " changes waiting for the second level"));
      return change;
    }
    Doubt<Change> now =
        doubts.compute(
            key,
            (same, before) -> {
              inMemory.run();
              return after(before, change);
            });
    return now.running == change ? change : now.next;
  }

  private Doubt<Change> after(Doubt<Change> before, Change change) {
    if (before == null || before.running == null) {
      change.isFirst = true;
      return new Doubt<>(change, null, clock.getAsLong());
    }
    // Callers that wait for a superseded change wait for this one instead.
    CompletableFuture<Void> done = before.next == null ? change.done : before.next.done;
    Change next = new Change(change.key, change.value, done);
    return new Doubt<>(before.running, next, clock.getAsLong());
  }

  @SuppressWarnings("unchecked") // the stage's result is not used
  private void send(Change change) {
    Guard.AsyncWork<Object> write =
        attempt ->
            (CompletionStage<Object>)
                (change.value == null
                    ? level.invalidate(change.key)
                    : level.put(change.key, change.value, life));
    guard.callAsync(write).handle((none, thrown) -> ended(change, thrown));
  }

  private Void ended(Change change, Throwable thrown) {
    isFailing = thrown != null;
    results.accept(Optional.ofNullable(thrown));
    Doubt<Change> now =
        doubts.computeIfPresent(
            change.key,
            (same, doubt) -> {
              if (doubt.next != null) {
                return new Doubt<>(doubt.next, null, doubt.sinceNanos);
              }
              return thrown == null ? null : new Doubt<>(null, null, doubt.sinceNanos);
            });
    if (now != null && now.running != null) {
      send(now.running);
    }
    if (thrown == null) {
      pauseNanos = FIRST_PAUSE_NANOS;
      change.done.complete(null);
    } else {
      tryAgainLater();
      change.done.completeExceptionally(Failures.unwrapped(thrown));
    }
    return null;
  }

  private void tryAgainLater() {
    if (!waiting.compareAndSet(false, true)) {
      return;
    }
    // The timer must not keep an unused cache reachable.
    WeakReference<SecondLevelWriter<K, V>> self = new WeakReference<>(this);
    try {
      timer.schedule(pauseNanos, () -> tryAgain(self.get()));
    } catch (RuntimeException e) {
      // The timer accepts no more tasks; the next failed change schedules another retry.
      waiting.set(false);
    }
  }

  private static void tryAgain(SecondLevelWriter<?, ?> writer) {
    if (writer != null) {
      writer.tryAgain();
    }
  }

  private void tryAgain() {
    waiting.set(false);
    pauseNanos = Math.min(LONGEST_PAUSE_NANOS, pauseNanos * 2);
    int left = isFailing ? RETRIES_WHILE_FAILING : RETRIES;
    for (Map.Entry<K, Doubt<Change>> each : doubts.entrySet()) {
      Doubt<Change> doubt = each.getValue();
      if (doubt.running != null) {
        continue;
      }
      if (isOver(doubt.sinceNanos)) {
        doubts.remove(each.getKey(), doubt);
      } else if (left-- == 0) {
        tryAgainLater();
        return;
      } else {
        forget(each.getKey(), doubt);
      }
    }
  }

  /** Retries the removal of a key that has not been changed since. */
  private void forget(K key, Doubt<Change> failed) {
    Change change = new Change(key, null, new CompletableFuture<>());
    if (doubts.replace(key, failed, new Doubt<>(change, null, failed.sinceNanos))) {
      send(change);
    }
  }
}
