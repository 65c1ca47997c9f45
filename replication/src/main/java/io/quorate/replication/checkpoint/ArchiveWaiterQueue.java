package io.quorate.replication.checkpoint;

import io.quorate.core.RefusedException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiPredicate;
import java.util.function.BooleanSupplier;

/**
 * The calls that wait for the uploads of an {@link ArchiveScheduler}. A call first waits for a
 * comparison of disk and archive, and then for the uploads that are queued at that time. An upload
 * is identified by its key in the scheduler's queue, and by its checkpoint. Owned by the event
 * loop.
 */
final class ArchiveWaiterQueue {
  /**
   * One call.
   *
   * @param needed the uploads that it still needs
   * @param missingRows the failures of uploads that lack rows, reported after all others have ended
   */
  private record Waiter(
      Map<String, CheckpointId> needed,
      List<Throwable> missingRows,
      CompletableFuture<Void> result) {
    /** Removes the uploads that have ended; returns whether there were any. */
    boolean drop(BiPredicate<String, CheckpointId> hasEnded) {
      return needed.entrySet().removeIf(entry -> hasEnded.test(entry.getKey(), entry.getValue()));
    }
  }

  private final BooleanSupplier isBusy;
  private final List<CompletableFuture<Void>> uncompared = new ArrayList<>();
  private final List<Waiter> waiters = new ArrayList<>();

  /** Uploads that have failed and are not repeated. They fail every call. */
  private final NavigableMap<String, CheckpointId> lost = new TreeMap<>();

  /**
   * Creates an empty queue.
   *
   * @param isBusy true while all calls wait for other work than uploads
   */
  ArchiveWaiterQueue(BooleanSupplier isBusy) {
    this.isBusy = isBusy;
  }

  boolean isEmpty() {
    return uncompared.isEmpty() && waiters.isEmpty();
  }

  /** Adds a call that waits for the next comparison. */
  void addUncompared(CompletableFuture<Void> result) {
    uncompared.add(result);
  }

  int uncomparedCalls() {
    return uncompared.size();
  }

  /** Lets the oldest {@code calls} that waited for a comparison wait for the {@code needed}. */
  void compared(int calls, Map<String, CheckpointId> needed) {
    List<CompletableFuture<Void>> served = uncompared.subList(0, calls);
    served.forEach(result -> add(result, needed));
    served.clear();
  }

  /** Adds a call that waits for the {@code needed} uploads, without a comparison. */
  void add(CompletableFuture<Void> result, Map<String, CheckpointId> needed) {
    waiters.add(new Waiter(new TreeMap<>(needed), new ArrayList<>(), result));
  }

  void markLost(String key, CheckpointId id) {
    lost.put(key, id);
  }

  void clearLost(String key) {
    lost.remove(key);
  }

  /** Ends the waits for the selected uploads, and records {@code failure} for their calls. */
  void recordMissingRows(BiPredicate<String, CheckpointId> lacksRows, Throwable failure) {
    for (Waiter waiter : waiters) {
      if (waiter.drop(lacksRows)) {
        waiter.missingRows.add(failure);
      }
    }
  }

  /** Answers the calls that need no further upload. */
  void settle() {
    settle((_, _) -> false);
  }

  /** Removes the uploads that have ended from all calls, and answers those without others. */
  void settle(BiPredicate<String, CheckpointId> hasEnded) {
    boolean mayAnswer = !isBusy.getAsBoolean();
    for (Waiter waiter : List.copyOf(waiters)) {
      waiter.drop(hasEnded);
      if (mayAnswer && waiter.needed.isEmpty()) {
        answer(waiter);
      }
    }
    waiters.removeIf(waiter -> waiter.result.isDone());
  }

  private void answer(Waiter waiter) {
    if (!waiter.missingRows.isEmpty()) {
      waiter.result.completeExceptionally(waiter.missingRows.getFirst());
    } else if (lost.isEmpty()) {
      waiter.result.complete(null);
    } else {
      waiter.result.completeExceptionally(
          new RefusedException(
              "checkpoints "
                  + new TreeSet<>(lost.values())
                  + " are damaged or deleted on this node, or another writer has used their ids;"
                  + " save again, and unpin those that are pinned"));
    }
  }
}
