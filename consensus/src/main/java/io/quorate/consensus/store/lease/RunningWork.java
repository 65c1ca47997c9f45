package io.quorate.consensus.store.lease;

import io.quorate.core.callback.FutureCombinators;
import java.util.LinkedHashSet;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;

/** The work that runs under the locks and permits of one store. Thread-safe. */
final class RunningWork {
  /** The end of each piece of work. Guarded by this. */
  private final Set<CompletableFuture<Void>> running = new LinkedHashSet<>();

  /** The end of the work that the calling thread executes. */
  private final ThreadLocal<CompletableFuture<Void>> current = new ThreadLocal<>();

  private boolean draining;

  /** Counts work until {@code ended} completes. Returns false if the store is closing. */
  synchronized boolean add(CompletableFuture<Void> ended) {
    if (draining) {
      return false;
    }
    running.add(ended);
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

  /**
   * Admits no further work. Completes when the running work has ended, apart from that of the
   * caller. Only the first call waits, so that all steps of closing share one deadline.
   */
  synchronized CompletableFuture<Void> drain() {
    if (draining) {
      return CompletableFuture.allOf();
    }
    draining = true;
    return FutureCombinators.all(
        running.stream().filter(ended -> !ended.equals(current.get())).toList());
  }
}
