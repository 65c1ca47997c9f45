package io.quorate.consensus.store.lease;

import io.quorate.core.callback.FutureCombinators;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;

/** The work that runs under the locks and permits of one store, or of one node. Thread-safe. */
final class RunningWork {
  /** The end of each piece of work, and the action that asks it to stop. Guarded by this. */
  private final Map<CompletableFuture<Void>, Runnable> running = new LinkedHashMap<>();

  /** The end of the work that the calling thread executes. */
  private final ThreadLocal<CompletableFuture<Void>> current = new ThreadLocal<>();

  private boolean draining;
  private boolean closed;

  /** Counts work until {@code ended} completes. Returns false if no further work may begin. */
  synchronized boolean add(CompletableFuture<Void> ended, Runnable requestStop) {
    if (closed) {
      return false;
    }
    running.put(ended, requestStop);
    ended.whenComplete((done, never) -> remove(ended));
    return true;
  }

  private synchronized void remove(CompletableFuture<Void> ended) {
    running.remove(ended);
  }

  /** Calls {@code work}, which may close the store without waiting for itself. */
  <T> T call(CompletableFuture<Void> ended, Supplier<T> work) {
    current.set(ended);
    try {
      return work.get();
    } finally {
      current.remove();
    }
  }

  synchronized boolean isDraining() {
    return draining;
  }

  /**
   * Asks the running work to stop, and completes when all work has ended, apart from that of the
   * caller. The running work may need further locks, so new work may begin until it has ended. That
   * new work is then asked to stop, too. Only the first call waits, so that all steps of closing
   * share one deadline.
   */
  CompletableFuture<Void> drain() {
    synchronized (this) {
      if (draining) {
        return CompletableFuture.allOf();
      }
      draining = true;
    }
    CompletableFuture<Void> own = current.get();
    return stopOthers(own, false).thenCompose(ended -> stopOthers(own, true));
  }

  private CompletableFuture<Void> stopOthers(CompletableFuture<Void> own, boolean close) {
    Map<CompletableFuture<Void>, Runnable> others;
    synchronized (this) {
      closed = close;
      others = new LinkedHashMap<>(running);
    }
    others.remove(own);
    others.values().forEach(Runnable::run);
    return FutureCombinators.all(List.copyOf(others.keySet()));
  }
}
