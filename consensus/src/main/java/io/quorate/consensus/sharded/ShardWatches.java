package io.quorate.consensus.sharded;

import io.quorate.consensus.store.StoreEvent;
import io.quorate.consensus.store.StoreWatch;
import io.quorate.core.Environment;
import io.quorate.core.callback.Reply;
import io.quorate.core.codec.Codec;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;

/** A subscription to the changes of one shard, or of all. Thread-safe. */
final class ShardWatches<K, V> implements StoreWatch {
  private final Environment environment;
  private final Codec<K> keys;
  private final Codec<V> values;
  private final Consumer<? super StoreEvent<K, V>> listener;

  /** Held during a call of the listener. */
  private final Object turn = new Object();

  private final List<StoreWatch> watches = new ArrayList<>();
  private final CompletableFuture<Long> begun = new CompletableFuture<>();
  private final CompletableFuture<Throwable> ended = new CompletableFuture<>();
  private boolean closed;

  ShardWatches(
      Environment environment,
      Codec<K> keys,
      Codec<V> values,
      Consumer<? super StoreEvent<K, V>> listener) {
    this.environment = environment;
    this.keys = keys;
    this.values = values;
    this.listener = listener;
  }

  /** Adds the watches of shards, which must report to {@link #accept}. */
  synchronized void begin(List<StoreWatch> opened) {
    watches.addAll(opened);
    if (closed) {
      opened.forEach(StoreWatch::close);
      return;
    }
    CompletableFuture<Long> all = CompletableFuture.completedFuture(0L);
    for (StoreWatch watch : opened) {
      all = all.thenCombine(watch.begun(), (sum, index) -> opened.size() == 1 ? index : 0L);
      watch.failure().whenComplete((reason, broken) -> fail(reason != null ? reason : broken));
    }
    all.whenComplete(this::begun);
  }

  void fail(Throwable failure) {
    begun(null, failure);
    ended.complete(failure);
  }

  private void begun(Long index, Throwable failure) {
    if (failure == null) {
      begun.complete(index);
    } else {
      begun.completeExceptionally(failure);
    }
  }

  /** Passes on the change of a value. Locks of transactions are no changes. */
  void accept(StoreEvent<byte[], byte[]> event) {
    if (event instanceof StoreEvent.Put<byte[], byte[]> put) {
      if (StoredKey.isValue(put.key())) {
        tell(new StoreEvent.Put<>(key(put.key()), values.decode(put.value()), put.version()));
      }
    } else if (event instanceof StoreEvent.Deleted<byte[], byte[]> deleted) {
      if (StoredKey.isValue(deleted.key())) {
        tell(new StoreEvent.Deleted<>(key(deleted.key()), deleted.version(), deleted.expired()));
      }
    } else if (event instanceof StoreEvent.Gap<byte[], byte[]> gap) {
      tell(new StoreEvent.Gap<>(gap.resumeIndex()));
    }
  }

  private K key(byte[] stored) {
    return keys.decode(StoredKey.key(stored));
  }

  /** Calls the listener for one event at a time, although shards report independently. */
  private void tell(StoreEvent<K, V> event) {
    synchronized (turn) {
      listener.accept(event);
    }
  }

  @Override
  public CompletableFuture<Long> begun() {
    return Reply.of(environment, begun.copy());
  }

  @Override
  public CompletableFuture<Throwable> failure() {
    return Reply.of(environment, ended.copy());
  }

  @Override
  public synchronized void close() {
    closed = true;
    begun.cancel(false);
    ended.cancel(false);
    watches.forEach(StoreWatch::close);
  }
}
