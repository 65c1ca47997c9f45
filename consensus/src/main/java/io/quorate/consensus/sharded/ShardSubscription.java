package io.quorate.consensus.sharded;

import io.quorate.consensus.store.StoreEvent;
import io.quorate.consensus.store.StoreWatch;
import io.quorate.consensus.store.typed.WatchListener;
import io.quorate.core.Environment;
import io.quorate.core.callback.ReplyFuture;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.Consumer;

/**
 * A subscription to the changes of one shard, or of all. The shards report on event loops into one
 * queue, so a listener that blocks occupies one thread. While the queue is full, their watches are
 * suspended. Thread-safe.
 */
final class ShardSubscription<K, V> implements StoreWatch {
  private static final long MAX_QUEUED_BYTES = 4L << 20;

  /** The heap that a queued event takes besides its key and its value. */
  private static final int EVENT_BYTES = 96;

  /** The events of one task, after which other callbacks have their turn. */
  private static final int EVENTS_PER_TASK = 256;

  private final Environment environment;
  private final WatchListener<K, V> listener;
  private final List<StoreWatch> watches = new ArrayList<>();
  private final CompletableFuture<Long> begun = new CompletableFuture<>();
  private final CompletableFuture<Throwable> ended = new CompletableFuture<>();
  private final Queue<StoreEvent<byte[], byte[]>> queue = new ArrayDeque<>();
  private final List<ShardWatch> suspended = new ArrayList<>();
  private long queuedBytes;

  /** Completes once {@link #awaitedEvents} further events have been delivered. */
  private final CompletableFuture<Void> valuesDelivered = new CompletableFuture<>();

  /** Negative while no delivery is awaited. */
  private int awaitedEvents = -1;

  private boolean delivering;
  private boolean closed;

  ShardSubscription(
      Environment environment,
      StoreCodecs<K, V> codecs,
      Consumer<? super StoreEvent<K, V>> listener) {
    this.environment = environment;
    this.listener = new WatchListener<>(environment, codecs::key, codecs::value, listener);
  }

  /**
   * Adds the watches of shards, which must report to {@link #accept}.
   *
   * @param withValues whether the subscription begins only after their first events are delivered
   */
  synchronized void begin(List<StoreWatch> opened, boolean withValues) {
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
    (withValues ? all.thenCompose(index -> queueDelivered().thenApply(done -> index)) : all)
        .whenComplete(this::begun);
  }

  private synchronized CompletableFuture<Void> queueDelivered() {
    if (!delivering) {
      return CompletableFuture.allOf();
    }
    awaitedEvents = queue.size();
    return valuesDelivered;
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

  /** Queues an event of {@code source}, and suspends the source if the queue is full. */
  void accept(ShardWatch source, StoreEvent<byte[], byte[]> event) {
    add(event);
    suspendIfFull(source);
  }

  synchronized void suspendIfFull(ShardWatch source) {
    if (queuedBytes > MAX_QUEUED_BYTES) {
      source.suspend();
      suspended.add(source);
    }
  }

  /** Queues the change of a value; locks of transactions do not count as changes. */
  void add(StoreEvent<byte[], byte[]> event) {
    if (isInternal(event)) {
      return;
    }
    boolean idle;
    synchronized (this) {
      queue.add(event);
      queuedBytes += bytesOf(event);
      idle = !delivering;
      delivering = true;
    }
    if (idle) {
      deliverLater();
    }
  }

  private static boolean isInternal(StoreEvent<byte[], byte[]> event) {
    return switch (event) {
      case StoreEvent.Put<byte[], byte[]>(byte[] key, _, _) -> !ShardKeyFormat.isValue(key);
      case StoreEvent.Deleted<byte[], byte[]>(byte[] key, _, _) -> !ShardKeyFormat.isValue(key);
      case StoreEvent.Gap<byte[], byte[]> _, StoreEvent.Unreadable<byte[], byte[]> _ -> false;
    };
  }

  private static long bytesOf(StoreEvent<byte[], byte[]> event) {
    return switch (event) {
      case StoreEvent.Put<byte[], byte[]>(byte[] key, byte[] value, _) ->
          EVENT_BYTES + key.length + value.length;
      case StoreEvent.Deleted<byte[], byte[]>(byte[] key, _, _) -> EVENT_BYTES + key.length;
      case StoreEvent.Gap<byte[], byte[]> _, StoreEvent.Unreadable<byte[], byte[]> _ -> EVENT_BYTES;
    };
  }

  private void deliverLater() {
    try {
      environment.callbackExecutor().execute(this::deliver);
    } catch (RejectedExecutionException e) {
      // The environment has closed, so there are no more changes.
      close();
    }
  }

  private void deliver() {
    for (int i = 0; i < EVENTS_PER_TASK; i++) {
      StoreEvent<byte[], byte[]> event = next();
      if (event == null) {
        return;
      }
      WatchListener.pass(event, listener);
    }
    deliverLater();
  }

  private synchronized StoreEvent<byte[], byte[]> next() {
    if (awaitedEvents >= 0 && awaitedEvents-- == 0) {
      valuesDelivered.complete(null);
    }
    StoreEvent<byte[], byte[]> event = closed ? null : queue.poll();
    delivering = event != null;
    queuedBytes -= delivering ? bytesOf(event) : 0;
    if (queuedBytes <= MAX_QUEUED_BYTES / 4) {
      suspended.forEach(ShardWatch::resume);
      suspended.clear();
    }
    return event;
  }

  @Override
  public CompletableFuture<Long> begun() {
    return ReplyFuture.of(environment, begun.copy());
  }

  @Override
  public CompletableFuture<Throwable> failure() {
    return ReplyFuture.of(environment, ended.copy());
  }

  @Override
  public synchronized void close() {
    closed = true;
    begun.cancel(false);
    ended.cancel(false);
    watches.forEach(StoreWatch::close);
  }
}
