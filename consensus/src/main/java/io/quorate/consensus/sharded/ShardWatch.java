package io.quorate.consensus.sharded;

import io.quorate.consensus.store.StoreEvent;
import io.quorate.consensus.store.StoreWatch;
import io.quorate.consensus.store.WatchOptions;
import io.quorate.consensus.store.access.DelayedWatcher;
import io.quorate.core.RefusedException;
import io.quorate.core.lifecycle.Scope;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.Supplier;

/**
 * A watch of one shard. A client learns new members from old ones, so it loses its shard if these
 * are switched off soon after a move. The watch therefore passes new owners on to its client.
 * Thread-safe.
 */
final class ShardWatch implements StoreWatch {
  private static final long CHECK_NANOS = 10_000_000_000L;

  private final Shard shard;
  private final WatchOptions<byte[]> options;
  private final BiConsumer<ShardWatch, StoreEvent<byte[], byte[]>> listener;
  private final CompletableFuture<Long> begun = new CompletableFuture<>();
  private final CompletableFuture<Throwable> ended = new CompletableFuture<>();

  /** Null while the watch is suspended. */
  private Source source;

  private boolean closed;

  /** All changes before this index have been reported; 0 until the watch has begun. */
  private long index;

  /** The number of reported changes with {@link #index}; a transaction has several. */
  private int reported;

  /**
   * The shard that is watched, wherever {@code layout} has it.
   *
   * @param layout throws a {@link RefusedException} if the shard no longer exists
   */
  record Shard(int number, Supplier<ShardLayout> layout, ShardClientCache clients, Scope scope) {}

  /** The watch of the client between two suspensions. */
  private final class Source {
    final ShardClientCache.Pin pin = shard.clients.pin(shard.layout.get(), shard.number);
    StoreWatch watch;

    /** The changes at {@link #index} that this source will repeat. */
    int repeated = reported;

    void close() {
      watch.close();
      pin.close();
    }
  }

  ShardWatch(
      Shard shard,
      WatchOptions<byte[]> options,
      BiConsumer<ShardWatch, StoreEvent<byte[], byte[]>> listener) {
    this.shard = shard;
    this.options = options;
    this.listener = listener;
  }

  /** Starts as if the watch had been opened at {@code calledNanos}; empty for the present. */
  synchronized ShardWatch begin(OptionalLong calledNanos) {
    open(calledNanos);
    shard.scope.later(CHECK_NANOS, this::check);
    return this;
  }

  private void open(OptionalLong calledNanos) {
    Source next = new Source();
    source = next;
    WatchOptions<byte[]> rest =
        index == 0
            ? options
            : new WatchOptions<>(
                options.key(), options.prefix(), OptionalLong.of(index), options.logId(), false);
    Consumer<StoreEvent<byte[], byte[]>> events = event -> accept(next, event);
    next.watch =
        next.pin
            .store()
            .watch(
                rest,
                calledNanos.isEmpty()
                    ? events
                    : new DelayedWatcher<>(calledNanos.getAsLong(), events));
    next.watch.begun().whenComplete((first, failure) -> begun(next, first, failure));
    next.watch.failure().whenComplete((reason, closing) -> failed(next, reason));
  }

  /** Without a {@code reason}, the client's watch was closed, which is no failure. */
  private void failed(Source from, Throwable reason) {
    synchronized (this) {
      if (reason == null || from != source) {
        return;
      }
    }
    ended.complete(reason);
  }

  private void begun(Source from, Long first, Throwable failure) {
    synchronized (this) {
      if (from != source && failure != null) {
        return;
      }
      if (failure == null && index == 0 && from == source) {
        index = first;
      }
    }
    if (failure == null) {
      begun.complete(first);
    } else {
      begun.completeExceptionally(failure);
    }
  }

  private void accept(Source from, StoreEvent<byte[], byte[]> event) {
    if (isNew(from, event)) {
      listener.accept(this, event);
    }
  }

  /** Reports no further event until {@link #resume}. */
  synchronized void suspend() {
    Source last = source;
    source = null;
    if (last != null && !closed) {
      shard.scope.execute(last::close);
    }
  }

  /** Continues after the last reported event. */
  void resume() {
    shard.scope.execute(() -> {
      try {
        reopen();
      } catch (RefusedException e) {
        ended.complete(e);
      }
    });
  }

  private synchronized void reopen() {
    if (!closed && source == null) {
      open(OptionalLong.empty());
    }
  }

  private synchronized boolean isNew(Source from, StoreEvent<byte[], byte[]> event) {
    if (from != source) {
      return false;
    }
    boolean isGap = event instanceof StoreEvent.Gap;
    if (isGap || indexOf(event) != index) {
      index = indexOf(event);
      reported = 0;
      from.repeated = 0;
    }
    if (from.repeated > 0) {
      from.repeated--;
      return false;
    }
    reported += isGap ? 0 : 1;
    return true;
  }

  private static long indexOf(StoreEvent<byte[], byte[]> event) {
    return switch (event) {
      case StoreEvent.Put<byte[], byte[]>(_, _, long version) -> version;
      case StoreEvent.Deleted<byte[], byte[]>(_, long version, _) -> version;
      case StoreEvent.Gap<byte[], byte[]>(long resumeIndex) -> resumeIndex;
      case StoreEvent.Unreadable<byte[], byte[]> _ ->
          throw new AssertionError("bytes are always readable: " + event);
    };
  }

  /** Uses the client, which makes it follow a shard that has moved. */
  private synchronized void check() {
    if (closed || shard.clients.isClosed()) {
      return;
    }
    try {
      shard.clients.shard(shard.layout.get(), shard.number);
    } catch (RefusedException e) {
      ended.complete(e);
      return;
    }
    shard.scope.later(CHECK_NANOS, this::check);
  }

  @Override
  public CompletableFuture<Long> begun() {
    return begun;
  }

  @Override
  public CompletableFuture<Throwable> failure() {
    return ended;
  }

  @Override
  public void close() {
    Source last;
    synchronized (this) {
      if (closed) {
        return;
      }
      closed = true;
      last = source;
    }
    if (last != null) {
      last.close();
    }
  }
}
