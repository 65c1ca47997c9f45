package io.quorate.consensus.store;

import io.quorate.consensus.raft.Read;
import io.quorate.consensus.replica.FinalFailureClassifier;
import io.quorate.consensus.store.access.StoreService;
import io.quorate.core.AgreedValue;
import io.quorate.core.OperationException;
import io.quorate.core.Registration;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.lifecycle.LateRegistration;
import io.quorate.core.lifecycle.Scope;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** One key of a store. */
final class StoreItem<K, V> implements AgreedValue<V> {
  private static final Logger log = LoggerFactory.getLogger(StoreItem.class);

  private static final long RETRY_NANOS = 1_000_000_000L;

  private final ConsistentStore<K, V> store;
  private final K key;
  private final Scope scope;

  StoreItem(ConsistentStore<K, V> store, K key) {
    this.store = store;
    this.key = key;
    this.scope =
        new Scope(
            store.environment().eventLoop(StoreService.LOOP), store.environment().clock(), "item");
  }

  @Override
  public CompletableFuture<Optional<Version<V>>> read() {
    return store
        .get(key)
        .thenApply(found -> found.map(is -> new Version<>(is.version(), is.value())));
  }

  @Override
  public CompletableFuture<Boolean> compareAndSet(long version, V next) {
    // The new value may be needed to add the nodes that relieve the full ones.
    Transaction<K, V> write = store.transaction().evenIfFull();
    return (version == 0 ? write.ifAbsent(key) : write.ifVersion(key, version))
        .put(key, next)
        .commit()
        .thenApply(Transaction.Outcome::held);
  }

  @Override
  public Registration watch(Consumer<? super V> listener) {
    Objects.requireNonNull(listener, "listener");
    // Begins at the present version, since the store still has earlier ones among its changes.
    return LateRegistration.after(
        store.get(key, Read.LOCAL).handle(this::presentVersion),
        version -> store.watch(WatchOptions.key(key).from(version), event -> tell(event, listener)),
        failure -> log.error("cannot watch key={}", key, failure));
  }

  private long presentVersion(Optional<Versioned<V>> found, Throwable failure) {
    if (failure != null) {
      log.debug("present value not read, watching all recent changes key={}", key, failure);
      return 0;
    }
    return found.map(Versioned::version).orElse(0L);
  }

  private void tell(StoreEvent<K, V> event, Consumer<? super V> listener) {
    switch (event) {
      case StoreEvent.Put<K, V>(_, V value, _) -> listener.accept(value);
      // Missed changes do not matter, except for the newest.
      case StoreEvent.Gap<K, V> _ -> tellNewest(listener);
      case StoreEvent.Deleted<K, V> _, StoreEvent.Unreadable<K, V> _ -> {}
    }
  }

  private void tellNewest(Consumer<? super V> listener) {
    store
        .get(key, Read.LOCAL)
        .whenComplete((found, failure) -> {
          if (failure == null) {
            found.ifPresent(is -> listener.accept(is.value()));
          } else if (!FinalFailureClassifier.isHopeless(failure)) {
            log.debug("newest value not read, trying again key={}", key, failure);
            scope.schedule(RETRY_NANOS, () -> tellNewest(listener));
          }
        })
        .exceptionally(failure -> {
          if (!(FailureInspector.cause(failure) instanceof OperationException)) {
            log.error("listener failed key={}", key, failure);
          }
          return null;
        });
  }
}
