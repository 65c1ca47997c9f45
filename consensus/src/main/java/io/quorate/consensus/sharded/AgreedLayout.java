package io.quorate.consensus.sharded;

import io.quorate.core.AgreedValue;
import io.quorate.core.EventLoop;
import io.quorate.core.IndeterminateException;
import io.quorate.core.RefusedException;
import io.quorate.core.Registration;
import io.quorate.core.callback.Failures;
import io.quorate.core.codec.MalformedException;
import io.quorate.partitioning.MalformedPlacementException;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;

/** The layout of a store as this node knows it, and its changes. Thread-safe. */
final class AgreedLayout implements Registration {
  private static final long POLL_NANOS = 500_000_000L;

  /** The time that operations wait for the first layout. */
  private static final Duration PATIENCE = Duration.ofSeconds(5);

  private final String name;
  private final EventLoop loop;
  private final AgreedValue<byte[]> agreed;
  private final Consumer<ShardLayout> follower;
  private final Registration watch;
  private final CompletableFuture<ShardLayout> first = new CompletableFuture<>();

  /** The newest layout; null until there is one. Written by the loop. */
  private volatile ShardLayout newest;

  /** The reason why the layout could not be read last time; null if it could. */
  private volatile Throwable unreadable;

  /** True if the agreed layout is that of another store than {@link #newest}. */
  private volatile boolean replaced;

  /** True once a read of the layout has ended. */
  private volatile boolean answered;

  private volatile boolean closed;

  /**
   * Begins to follow the layout.
   *
   * @param follower called on {@code loop} with each new layout
   */
  AgreedLayout(
      String name, EventLoop loop, AgreedValue<byte[]> agreed, Consumer<ShardLayout> follower) {
    this.name = name;
    this.loop = loop;
    this.agreed = agreed;
    this.follower = follower;
    this.watch = agreed.watch(changed -> look());
    look();
  }

  /** The newest layout that this node knows; empty if the store is not formed yet. */
  Optional<ShardLayout> newest() {
    return Optional.ofNullable(newest);
  }

  /** Completes with the first layout, however long that takes. */
  CompletableFuture<ShardLayout> first() {
    return first.copy();
  }

  /** Completes with the first layout, or with the reason why there is none within a few seconds. */
  CompletableFuture<ShardLayout> known() {
    if (newest != null) {
      return CompletableFuture.completedFuture(newest);
    }
    CompletableFuture<ShardLayout> known = first.copy();
    loop.schedule(
        PATIENCE.toNanos(), () -> known.completeExceptionally(new RefusedException(whyNone())));
    return known;
  }

  private String whyNone() {
    Throwable failure = unreadable;
    return failure == null && answered
        ? notFormed()
        : "the layout of store "
            + name
            + " cannot be read: "
            + (failure == null ? "the store with its item does not answer" : failure.getMessage());
  }

  private String notFormed() {
    return "store " + name + " is not formed: call form on one node";
  }

  /**
   * Reads the newest layout. A watch may report old ones first, from the time when the store was
   * formed: with those, nodes would form shards again that have moved since.
   */
  private void look() {
    agreed
        .read()
        .whenCompleteAsync(
            (present, failure) -> {
              unreadable = Failures.cause(failure);
              answered = true;
              if (failure != null && !closed) {
                loop.schedule(POLL_NANOS, this::look);
              } else if (failure == null && present.isPresent()) {
                follow(present.get().value());
              }
            },
            loop);
  }

  private void follow(byte[] encoded) {
    try {
      follow(ShardLayout.decode(encoded));
    } catch (MalformedException | MalformedPlacementException e) {
      unreadable = e;
    }
  }

  /**
   * Checks that this node finds keys in the same shards as other nodes do.
   *
   * @throws RefusedException if the store was formed again with other shards
   */
  ShardLayout requireCurrent(ShardLayout known) {
    if (replaced) {
      throw new RefusedException(
          "store " + name + " was formed again with other options: close it and open it again");
    }
    return known;
  }

  private void follow(ShardLayout next) {
    replaced =
        newest != null
            && (next.shards() != newest.shards() || next.separator() != newest.separator());
    if (!replaced && !closed && (newest == null || next.isAfter(newest))) {
      newest = next;
      follower.accept(next);
      first.complete(next);
    }
  }

  /** Writes the first layout, and waits until all shards have had a leader. */
  CompletableFuture<Void> form(ShardLayout layout, Duration patience) {
    return agreed
        .compareAndSet(0, layout.encode())
        .thenCompose(
            written -> {
              if (!written) {
                throw formedBefore();
              }
              return until(
                  patience,
                  () ->
                      CompletableFuture.completedFuture(
                          newest != null && !newest.forming()
                              ? ""
                              : "a shard has no leader; have all nodes opened the store?"));
            });
  }

  /** Fails with the reason why a store with data must not be formed. */
  CompletableFuture<Void> refuseToForm() {
    return agreed
        .read()
        .thenAccept(
            present -> {
              throw present.isPresent()
                  ? formedBefore()
                  : new RefusedException(
                      "store "
                          + name
                          + " has shards on this node, but its layout is lost: restore the item"
                          + " from a backup, or delete the shards on all nodes");
            });
  }

  private RefusedException formedBefore() {
    return new RefusedException("store " + name + " was formed before");
  }

  /** Records that all shards have had a leader. */
  CompletableFuture<Void> formed() {
    return agreed
        .read()
        .thenCompose(
            present -> {
              ShardLayout now = ShardLayout.decode(present.orElseThrow().value());
              return now.forming()
                  ? agreed.compareAndSet(present.get().version(), now.formed().encode())
                  : CompletableFuture.completedFuture(true);
            })
        .thenApply(done -> null);
  }

  /** Changes the owners of shards, and waits until {@code members} confirms that all have moved. */
  CompletableFuture<Void> change(
      UnaryOperator<ShardLayout> next, Duration patience, ShardMembers members) {
    return agreed
        .read()
        .thenCompose(
            present -> {
              ShardLayout now =
                  ShardLayout.decode(
                      present.orElseThrow(() -> new RefusedException(notFormed())).value());
              if (now.forming()) {
                throw new RefusedException("store " + name + " is still being formed");
              }
              ShardLayout changed = next.apply(now);
              return agreed
                  .compareAndSet(present.get().version(), changed.encode())
                  .thenCompose(
                      written ->
                          written
                              ? until(patience, () -> obstacle(now, changed, members))
                              // Another change came first; this one is made on top of it.
                              : change(next, patience, members));
            });
  }

  /** Returns the reason why shards are not where this or a later change wants them. */
  private CompletableFuture<String> obstacle(
      ShardLayout before, ShardLayout changed, ShardMembers members) {
    ShardLayout now = newest;
    return now == null || changed.isAfter(now)
        ? CompletableFuture.completedFuture("this node does not know the change yet")
        : members.obstacle(before, now);
  }

  /** Waits a few seconds for {@code obstacle} to be empty, or is refused with its last text. */
  CompletableFuture<Void> await(Supplier<String> obstacle) {
    return until(PATIENCE, () -> CompletableFuture.completedFuture(obstacle.get()))
        .exceptionally(
            failure -> {
              throw new RefusedException(Failures.cause(failure).getMessage());
            });
  }

  /** Asks for an obstacle until there is none, or fails with the last one. */
  private CompletableFuture<Void> until(
      Duration patience, Supplier<CompletableFuture<String>> obstacle) {
    CompletableFuture<Void> done = new CompletableFuture<>();
    AtomicReference<String> last = new AtomicReference<>("no answer yet");
    EventLoop.Timer limit =
        loop.schedule(
            patience.toNanos(),
            () ->
                done.completeExceptionally(
                    new IndeterminateException("not done within " + patience + ": " + last.get())));
    done.whenComplete((held, failure) -> limit.cancel());
    ask(obstacle, last, done);
    return done;
  }

  private void ask(
      Supplier<CompletableFuture<String>> obstacle,
      AtomicReference<String> last,
      CompletableFuture<Void> done) {
    if (done.isDone()) {
      return;
    }
    if (closed) {
      done.completeExceptionally(new IndeterminateException("store " + name + " was closed"));
      return;
    }
    obstacle
        .get()
        .whenComplete(
            (found, failure) -> {
              if (failure == null && found.isEmpty()) {
                done.complete(null);
              } else {
                last.set(failure == null ? found : Failures.text(Failures.cause(failure)));
                later(() -> ask(obstacle, last, done));
              }
            });
  }

  private void later(Runnable task) {
    try {
      loop.schedule(POLL_NANOS, task);
    } catch (RejectedExecutionException e) {
      // The environment has closed, which ends all futures of users.
      closed = true;
    }
  }

  @Override
  public void close() {
    closed = true;
    watch.close();
    first.completeExceptionally(new RefusedException("store " + name + " is closed"));
  }
}
