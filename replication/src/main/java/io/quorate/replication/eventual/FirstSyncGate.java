package io.quorate.replication.eventual;

import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;

/**
 * Holds the reads that would report keys as absent on a new disk, until its first sync. Their
 * callers might otherwise overwrite these keys on all members. Owned by the store's loop; any
 * thread may call {@link #isOpen}.
 */
final class FirstSyncGate {
  private final Set<CompletableFuture<Void>> waiting = new LinkedHashSet<>();
  private volatile boolean open;

  boolean isOpen() {
    return open;
  }

  void open() {
    open = true;
    List<CompletableFuture<Void>> released = List.copyOf(waiting);
    waiting.clear();
    released.forEach(each -> each.complete(null));
  }

  /** Completes once the gate is open, but never if {@code call} ends first. */
  CompletableFuture<Void> pass(CompletableFuture<?> call) {
    if (open) {
      return CompletableFuture.allOf();
    }
    CompletableFuture<Void> passed = new CompletableFuture<>();
    waiting.add(passed);
    call.whenComplete((result, failure) -> waiting.remove(passed));
    return passed;
  }
}
