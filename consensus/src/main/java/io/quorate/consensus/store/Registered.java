package io.quorate.consensus.store;

import io.quorate.consensus.replica.Ends;
import io.quorate.consensus.replica.Handover;
import io.quorate.consensus.store.access.StoreService;
import io.quorate.core.EventLoop;
import io.quorate.core.Registration;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.RejectedExecutionException;

/**
 * Keeps a value for as long as this process runs. After an outage, or while another process has a
 * value under the key, it waits until the key is free. State is owned by the loop.
 */
final class Registered<K, V> implements Registration {
  private static final Duration PATIENCE = Duration.ofMinutes(10);
  private static final long RETRY_NANOS = 500_000_000;

  private final ConsistentStore<K, V> store;
  private final K key;
  private final V value;
  private final Duration ttl;
  private final EventLoop loop;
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
    this.loop = store.environment().eventLoop(StoreService.LOOP);
    this.environmentEnd = store.environment().onClose(this::end);
  }

  Registered<K, V> begin() {
    onLoop(this::write);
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
          .whenComplete((now, error) -> onLoop(() -> written(Optional.ofNullable(now), error)));
    } else {
      waiting = store.keepIfAbsent(key, value, ttl, PATIENCE);
      waiting.whenComplete((now, error) -> onLoop(() -> written(now, error)));
    }
  }

  private void written(Optional<Kept> now, Throwable error) {
    if (error != null) {
      if (!closed && !Ends.isFinal(error)) {
        loop.schedule(RETRY_NANOS, this::write);
      }
    } else if (now.isEmpty()) {
      write();
    } else {
      kept = now.get();
      if (closed) {
        kept.close();
      } else {
        kept.lost().whenComplete((done, failure) -> onLoop(this::write));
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
    onLoop(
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
    return Handover.limit(loop, deleted);
  }

  private void onLoop(Runnable task) {
    try {
      loop.execute(task);
    } catch (RejectedExecutionException e) {
      // The environment has closed, and the value expires.
      closed = true;
    }
  }
}
