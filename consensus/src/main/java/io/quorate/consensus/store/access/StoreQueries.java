package io.quorate.consensus.store.access;

import io.quorate.consensus.raft.Read;
import io.quorate.consensus.replica.FinalFailureClassifier;
import io.quorate.consensus.store.state.IndexAges;
import io.quorate.consensus.store.state.KeyCondition;
import io.quorate.consensus.store.state.ScanRange;
import io.quorate.consensus.store.state.StoreCommand;
import io.quorate.consensus.store.state.StoreMachine;
import io.quorate.consensus.store.state.StoreResult;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;

/** Queries a store, and repeats the query until there is an answer. */
public final class StoreQueries {
  private StoreQueries() {}

  /**
   * Returns an index after all writes that were acknowledged before this call; fails only if no
   * later attempt can succeed.
   *
   * @param givenUp whether no caller waits for the result any more
   */
  public static CompletableFuture<Long> index(StoreAccess access, BooleanSupplier givenUp) {
    return repeated(() -> present(access), givenUp);
  }

  /**
   * The index at which a watch begins.
   *
   * @param complete false if writes that began after the call of the watch may precede the index
   */
  public record WatchStart(long index, boolean complete) {}

  /**
   * Finds a start before all writes that began after {@code calledNanos}; repeats as {@link #index}
   * does.
   *
   * @param knownIndex an index that this process knew at that time; 0 if it knew none
   */
  public static CompletableFuture<WatchStart> watchStart(
      StoreAccess access, long calledNanos, long knownIndex, BooleanSupplier givenUp) {
    return repeated(
        () -> present(access).thenCompose(now -> watchStart(access, calledNanos, knownIndex, now)),
        givenUp);
  }

  private static CompletableFuture<WatchStart> watchStart(
      StoreAccess access, long calledNanos, long knownIndex, long presentIndex) {
    if (knownIndex == presentIndex) {
      return CompletableFuture.completedFuture(new WatchStart(presentIndex + 1, true));
    }
    // An index beyond the present belongs to a former log.
    long known = knownIndex < presentIndex ? knownIndex : 0;
    return access
        .indexAges()
        .thenApply(ages -> {
          long elapsedNanos = access.environment().clock().monotonicNanos() - calledNanos;
          return watchStart(ages, known, elapsedNanos);
        });
  }

  /** Writes of an unknown age are reported as a gap, since a listener may already have had them. */
  private static WatchStart watchStart(IndexAges ages, long knownIndex, long elapsedNanos) {
    long before = Math.max(knownIndex, ages.olderThan(elapsedNanos));
    return new WatchStart(
        Math.max(before, ages.inheritedIndex()) + 1, before >= ages.inheritedIndex());
  }

  /** An index, and the identity of its log. */
  public record Position(long index, long logId) {}

  /** As {@link #index}, with the identity of the log. */
  public static CompletableFuture<Position> position(StoreAccess access, BooleanSupplier givenUp) {
    return repeated(() -> presentPosition(access), givenUp);
  }

  /** Queries the position once. The read comes first: a node that has just started knows no log. */
  public static CompletableFuture<Position> presentPosition(StoreAccess access) {
    return present(access)
        .thenCompose(
            index -> access.logId().thenApply(logId -> new Position(index, Math.max(0, logId))));
  }

  private static CompletableFuture<Long> present(StoreAccess access) {
    // An empty range needs no right.
    ScanRange empty = new ScanRange(StoreMachine.lowest(), StoreMachine.lowest(), 1);
    return access.scan(empty, Read.LINEARIZABLE, StoreAccess.Stretch::index);
  }

  private static <T> CompletableFuture<T> repeated(
      Supplier<CompletableFuture<T>> query, BooleanSupplier givenUp) {
    CompletableFuture<T> asked = query.get();
    if (asked.isDone()) {
      // A call that is refused at once, as after a close, would be refused again at once.
      return asked;
    }
    return asked
        .handle((answer, error) ->
            error == null || FinalFailureClassifier.isHopeless(error) || givenUp.getAsBoolean()
                ? result(answer, error)
                : repeated(query, givenUp))
        .thenCompose(next -> next);
  }

  /** A log time, and the index of the entry with that time. */
  public record LogTime(long index, long timeMillis) {}

  /**
   * Returns the present log time. Appends an entry without changes, since only entries carry the
   * time. Its condition names a key of {@code access}, so that the right to read that store
   * suffices.
   */
  public static CompletableFuture<LogTime> timeMillis(StoreAccess access) {
    KeyCondition any = new KeyCondition(new byte[1], KeyCondition.Kind.ABSENT, 0);
    return access
        .submit(new StoreCommand(List.of(any), List.of(), List.of()), StoreResult::version)
        .thenCompose(
            index -> access.timeMillis(index).thenApply(millis -> new LogTime(index, millis)));
  }

  private static <T> CompletableFuture<T> result(T answer, Throwable error) {
    return error == null
        ? CompletableFuture.completedFuture(answer)
        : CompletableFuture.failedFuture(error);
  }
}
