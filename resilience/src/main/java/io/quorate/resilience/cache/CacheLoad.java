package io.quorate.resilience.cache;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Executor;
import java.util.concurrent.locks.ReentrantLock;

/**
 * A load of one key of a {@code StaleCache}: under way, or failed and remembered for a while.
 *
 * <p>The lock orders the end of the load against an invalidation, so that a value is stored before
 * it is removed, or not at all. The only user code that runs under the lock is that of the store.
 */
public final class CacheLoad<K, V> extends ReentrantLock {
  public final K key;

  /** One future for each caller, so that a cancelled or slow caller does not affect the others. */
  private final ConcurrentLinkedQueue<CompletableFuture<V>> waiting = new ConcurrentLinkedQueue<>();

  /** Complete when the load is over. */
  private final CompletableFuture<V> end = new CompletableFuture<>();

  // Guarded by the lock.
  boolean over;

  /** The key was invalidated or given a value since this load began. */
  volatile boolean isVoid;

  /** The source has no value for the key any more. */
  volatile boolean isGone;

  // Written before the end, read after.
  int failures;
  long endedNanos;
  long pauseNanos;

  /** The position among the remembered failures. */
  volatile InsertionOrderList.Place<CacheLoad<K, V>> place;

  CacheLoad(K key, int failures) {
    this.key = key;
    this.failures = failures;
  }

  /** Returns whether the loaded value must not be stored, because the key has changed. */
  public boolean isVoid() {
    return isVoid;
  }

  /** Returns whether the source no longer has a value for the key. */
  public boolean isGone() {
    return isGone;
  }

  public void markGone() {
    isGone = true;
  }

  public boolean isOver() {
    return end.isDone();
  }

  /** Returns whether the load has failed so recently that another load would be too early. */
  boolean isPausing(long nowNanos) {
    long elapsedNanos = nowNanos - endedNanos;
    // A clock that has stepped back must not make the pause longer.
    return end.isCompletedExceptionally() && elapsedNanos >= 0 && elapsedNanos < pauseNanos;
  }

  /** Returns a future of the value for one caller. */
  public CompletableFuture<V> future() {
    if (end.isDone()) {
      return end.copy();
    }
    CompletableFuture<V> future = new CompletableFuture<>();
    waiting.add(future);
    if (end.isDone() && waiting.remove(future)) {
      return end.copy();
    }
    return future;
  }

  /**
   * Completes the futures of all callers: the last on this thread, the others on {@code executor},
   * so that a slow callback does not delay the other callers.
   */
  public void end(V value, Throwable failure, Executor executor) {
    complete(end, value, failure);
    CompletableFuture<V> next = waiting.poll();
    while (next != null) {
      CompletableFuture<V> future = next;
      next = waiting.poll();
      if (next == null || future.getNumberOfDependents() == 0) {
        complete(future, value, failure);
      } else {
        executor.execute(() -> complete(future, value, failure));
      }
    }
  }

  private static <V> void complete(CompletableFuture<V> future, V value, Throwable failure) {
    if (failure == null) {
      future.complete(value);
    } else {
      future.completeExceptionally(failure);
    }
  }
}
