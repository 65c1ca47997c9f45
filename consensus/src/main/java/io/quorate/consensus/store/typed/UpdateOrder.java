package io.quorate.consensus.store.typed;

import io.quorate.consensus.store.access.CallingThread;
import io.quorate.core.Environment;
import io.quorate.core.RefusedException;
import io.quorate.core.callback.ReplyFuture;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.function.Supplier;

/**
 * Gives an update its place among the writes of its thread to its key. An update writes some round
 * trips after its call, so the thread's later writes wait for its end. Other writes do not wait.
 * Thread-safe.
 */
public final class UpdateOrder {
  private static final int MAX_WAITING = 65_536;

  private final Environment environment;

  /** The newest call of each origin, while further calls must wait for it. Guarded by this. */
  private final Map<Origin, Tail> tails = new LinkedHashMap<>();

  /** The open updates, and the writes that wait for them. Written while holding this. */
  private volatile int waiting;

  private record Origin(CallingThread thread, Object key) {}

  /** The events after which a further write, and a further update, may begin. Neither fails. */
  private record Tail(CompletableFuture<?> forWrites, CompletableFuture<?> forUpdates) {}

  private UpdateOrder(Environment environment) {
    this.environment = environment;
  }

  public static UpdateOrder of(Environment environment) {
    return environment.shared(UpdateOrder.class, () -> new UpdateOrder(environment));
  }

  /** Returns whether no write of this process has to wait. Cheap. */
  public boolean isIdle() {
    return waiting == 0;
  }

  /** Returns whether a write of the calling thread to {@code keys} must use {@link #writeLater}. */
  public synchronized boolean delays(List<Object> keys) {
    return originsOf(keys).stream().anyMatch(tails::containsKey);
  }

  /** Submits a write once the calling thread's earlier calls for {@code keys} allow that. */
  public <T> CompletableFuture<T> writeLater(
      List<Object> keys, Supplier<CompletableFuture<T>> submit) {
    CompletableFuture<Void> submitted = new CompletableFuture<>();
    Optional<Tail> earlier = append(originsOf(keys), before -> new Tail(submitted, submitted));
    if (earlier.isEmpty()) {
      return CompletableFuture.failedFuture(overloaded());
    }
    return ReplyFuture.of(
        environment,
        earlier
            .get()
            .forWrites
            .thenApplyAsync(turn -> submit.get(), environment.callbackExecutor())
            .whenComplete((reply, failure) -> submitted.complete(null))
            .thenCompose(reply -> reply));
  }

  /**
   * Appends an update of the calling thread.
   *
   * @param queued completes once the update is in the line of its key, or has ended
   * @param ended completes, without a failure, once the update will submit no write
   * @return completes when the update may enter that line; fails if too many calls are open
   */
  CompletableFuture<?> update(Object key, CompletableFuture<?> queued, CompletableFuture<?> ended) {
    return append(
            originsOf(List.of(key)),
            before ->
                new Tail(
                    CompletableFuture.allOf(before.forWrites, ended),
                    CompletableFuture.allOf(before.forUpdates, queued)))
        .<CompletableFuture<?>>map(Tail::forUpdates)
        .orElseGet(() -> CompletableFuture.failedFuture(overloaded()));
  }

  private static List<Origin> originsOf(List<Object> keys) {
    CallingThread thread = CallingThread.current();
    return keys.stream().map(key -> new Origin(thread, key)).toList();
  }

  private static RefusedException overloaded() {
    return new RefusedException(
        MAX_WAITING + " updates and writes behind them are in progress, the maximum");
  }

  /** Returns the combined former tails of {@code origins}; empty if too many calls are open. */
  private synchronized Optional<Tail> append(List<Origin> origins, Function<Tail, Tail> next) {
    if (waiting == MAX_WAITING) {
      return Optional.empty();
    }
    List<Tail> former = origins.stream().map(tails::get).filter(Objects::nonNull).toList();
    Tail before = new Tail(allOf(former, Tail::forWrites), allOf(former, Tail::forUpdates));
    Tail tail = next.apply(before);
    origins.forEach(origin -> tails.put(origin, tail));
    waiting = waiting + 1;
    tail.forWrites.whenComplete((done, never) -> remove(origins, tail));
    return Optional.of(before);
  }

  private static CompletableFuture<?> allOf(
      List<Tail> tails, Function<Tail, CompletableFuture<?>> event) {
    return CompletableFuture.allOf(tails.stream().map(event).toArray(CompletableFuture<?>[]::new));
  }

  private synchronized void remove(List<Origin> origins, Tail tail) {
    origins.forEach(origin -> tails.remove(origin, tail));
    waiting = waiting - 1;
  }
}
