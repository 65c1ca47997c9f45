package io.quorate.consensus.store;

import io.quorate.consensus.replica.Ends;
import io.quorate.consensus.replica.Handover;
import io.quorate.consensus.store.access.StoreService;
import io.quorate.core.Registration;
import io.quorate.core.callback.Scope;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

/**
 * Keeps a value for as long as this process runs. After an outage, or while another process has a
 * value under the key, it waits until the key is free. State is owned by the scope.
 */
final class Registered<K, V> implements Registration {
  private static final Duration PATIENCE = Duration.ofMinutes(10);
  private static final long RETRY_NANOS = 500_000_000;

  private final ConsistentStore<K, V> store;
  private final K key;
  private final V value;
  private final Duration ttl;
  private final Scope scope;
  private final Registration environmentEnd;

  /** Completes when this process has its turn again, or must wait on; initially null. */
  private CompletableFuture<Optional<Kept>> waiting;

  /** The value in the store, or the last one; initially null. */
  private Kept kept;

  private boolean closed;

  Registered(ConsistentStore<K, V> store, K key, V value, Duration ttl) {
    this.store = store;
    this.key = key;
    this.value = value;
    this.ttl = ttl;
    this.scope =
        new Scope(
            store.environment().eventLoop(StoreService.LOOP),
            store.environment().clock(),
            "registration",
            () -> closed = true);
    this.environmentEnd = store.environment().onClose(this::end);
  }

  Registered<K, V> begin() {
    scope.execute(this::write);
    return this;
  }

  private void write() {
    if (closed) {
      return;
    }
    if (kept == null) {
      // Only the first write replaces a value, such as that of a crashed predecessor.
      store
          .keep(key, value, ttl)
          .whenComplete(
              (now, error) -> scope.execute(() -> written(Optional.ofNullable(now), error)));
    } else {
      waiting = store.keepIfAbsent(key, value, ttl, PATIENCE);
      waiting.whenComplete((now, error) -> scope.execute(() -> written(now, error)));
    }
  }

  private void written(Optional<Kept> now, Throwable error) {
    if (error != null) {
      if (!closed && !Ends.isFinal(error)) {
        scope.schedule(RETRY_NANOS, this::write);
      }
    } else if (now.isEmpty()) {
      write();
    } else {
      kept = now.get();
      if (closed) {
        kept.close();
      } else {
        kept.lost().whenComplete((done, failure) -> scope.execute(this::write));
      }
    }
  }

  @Override
  public void close() {
    environmentEnd.close();
    end();
  }

  /** Deletes the value; completes when it has been deleted. */
  private CompletableFuture<Void> end() {
    CompletableFuture<Void> deleted = new CompletableFuture<>();
    scope.execute(
        () -> {
          closed = true;
          if (waiting != null) {
            waiting.cancel(false);
          }
          if (kept != null) {
            kept.close();
          }
          Handover.of(kept).whenComplete((nothing, failure) -> deleted.complete(null));
        });
    return Handover.limit(store.environment().eventLoop(StoreService.LOOP), deleted);
  }
}
