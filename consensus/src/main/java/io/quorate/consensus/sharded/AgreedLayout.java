package io.quorate.consensus.sharded;

import io.quorate.core.AgreedValue;
import io.quorate.core.EventLoop;
import io.quorate.core.IndeterminateException;
import io.quorate.core.RefusedException;
import io.quorate.core.Registration;
import io.quorate.core.codec.MalformedException;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.lifecycle.StepRetryRule;
import io.quorate.partitioning.MalformedPlacementException;
import java.time.Duration;
import java.util.Arrays;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The layout of a store as this node knows it, and its changes. Thread-safe. */
final class AgreedLayout implements Registration {
  private static final Logger log = LoggerFactory.getLogger(AgreedLayout.class);
  private static final long POLL_NANOS = 500_000_000L;

  /** The time that operations wait for the first layout. */
  private static final Duration TIMEOUT = Duration.ofSeconds(5);

  private final String name;
  private final Scope scope;
  private final AgreedValue<byte[]> agreed;
  private final Optional<Follower> follower;
  private final Registration watch;
  private final CompletableFuture<ShardLayout> first = new CompletableFuture<>();

  /** The newest layout; null until there is one. Written by the loop. */
  private volatile ShardLayout newest;

  /** The result of the last read. Written by the loop. */
  private volatile Reading reading = new Unanswered();

  /** True while a read is in progress. Reads never overlap, so their results are in order. */
  private boolean looking;

  private boolean lookAgain;

  /** The part of a node that acts on the layout. Called on the loop. */
  interface Follower {
    void follow(ShardLayout next);

    /** Returns whether this node has replicas, which proves that its layout is still in use. */
    boolean hasReplicas();
  }

  /** The state of the agreed value. */
  private sealed interface Reading {}

  private record Unanswered() implements Reading {}

  private record Unreadable(Throwable cause) implements Reading {}

  private record Absent() implements Reading {}

  private record Current() implements Reading {}

  /**
   * The value has reverted to an older layout, usually because its store was restored from a
   * backup.
   */
  private record Outdated() implements Reading {}

  /** The value is the layout of another store with the same name. */
  private record Replaced() implements Reading {}

  /** Begins to follow the layout. */
  AgreedLayout(String name, Scope scope, AgreedValue<byte[]> agreed, Optional<Follower> follower) {
    this.name = name;
    this.scope = scope;
    this.agreed = agreed;
    this.follower = follower;
    this.watch = agreed.watch(changed -> scope.execute(this::look));
    scope.execute(this::look);
  }

  /** The newest layout that this node knows; empty if the store is not formed yet. */
  Optional<ShardLayout> newest() {
    return Optional.ofNullable(newest);
  }

  /** Returns whether any node has formed the store. */
  CompletableFuture<Boolean> exists() {
    return agreed.read().thenApply(Optional::isPresent);
  }

  /**
   * Returns whether a new read finds no layout after {@code known}. A later layout is followed
   * without waiting for the watch.
   */
  CompletableFuture<Boolean> isLatest(ShardLayout known) {
    return agreed
        .read()
        .thenApply(present -> present.map(version -> ShardLayout.decode(version.value())))
        .thenApply(read -> {
          boolean isOutdated = read.filter(found -> found.isAfter(known)).isPresent();
          if (isOutdated) {
            scope.execute(this::look);
          }
          return !isOutdated;
        });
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
    scope.schedule(
        TIMEOUT.toNanos(), () -> known.completeExceptionally(new RefusedException(whyNone())));
    return known;
  }

  private String whyNone() {
    String unreadable = "the layout of store " + name + " cannot be read: ";
    return switch (reading) {
      case Absent() -> notFormed();
      case Unreadable(Throwable cause) -> unreadable + cause.getMessage();
      case Unanswered _, Current _, Outdated _, Replaced _ ->
          unreadable + "the store with its item does not answer";
    };
  }

  private String notFormed() {
    return "store " + name + " is not formed: call form on one node";
  }

  /**
   * Reads the newest layout. A watch may report old ones first, from the time when the store was
   * formed: with those, nodes would form shards again that have moved since.
   */
  private void look() {
    lookAgain = looking;
    if (looking || scope.isClosed()) {
      return;
    }
    looking = true;
    scope.then(
        CompletableFuture.completedFuture(agreed).thenCompose(AgreedValue::read),
        (present, failure) -> {
          looking = false;
          if (failure == null) {
            reading = present.map(this::compare).orElseGet(Absent::new);
          } else if (!(reading instanceof Replaced)) {
            reading = new Unreadable(failure);
          }
          if (failure != null) {
            scope.later(POLL_NANOS, this::look);
          } else if (lookAgain) {
            look();
          }
        });
  }

  private Reading compare(AgreedValue.Version<byte[]> present) {
    ShardLayout next;
    try {
      next = ShardLayout.decode(present.value());
    } catch (MalformedException | MalformedPlacementException e) {
      return new Unreadable(e);
    }
    if (newest != null && !next.hasShardsOf(newest)) {
      return new Replaced();
    }
    if (newest != null && newest.isAfter(next)) {
      writeBack(present.version(), next);
      return new Outdated();
    }
    if (!scope.isClosed() && (newest == null || !Arrays.equals(next.encode(), newest.encode()))) {
      newest = next;
      follower.ifPresent(replicas -> replicas.follow(next));
      first.complete(next);
    }
    return new Current();
  }

  /** Replaces an older layout, which nodes would follow after a restart. */
  private void writeBack(long version, ShardLayout older) {
    if (!(reading instanceof Outdated)) {
      log.warn(
          "layout of shards has gone back, nodes with shards restore the newer one store={}"
              + " found={} known={}",
          name,
          older.number(),
          newest.number());
    }
    if (follower.filter(Follower::hasReplicas).isPresent()) {
      scope.then(
          CompletableFuture.completedFuture(newest.encode())
              .thenCompose(bytes -> agreed.compareAndSet(version, bytes)),
          (written, failure) -> scope.later(POLL_NANOS, this::look));
    }
  }

  /**
   * Checks that this node finds keys in the same shards as other nodes do.
   *
   * @throws RefusedException if the store was formed again with other shards
   */
  ShardLayout requireCurrent(ShardLayout known) {
    if (reading instanceof Replaced) {
      throw new RefusedException(
          "store " + name + " was formed again with other options: close it and open it again");
    }
    return known;
  }

  /** Writes the first layout, and waits until all shards have had a leader. */
  CompletableFuture<Void> form(ShardLayout layout, Duration timeout) {
    return agreed
        .compareAndSet(0, layout.encode())
        .thenCompose(written -> {
          if (!written) {
            throw formedBefore();
          }
          return until(
              timeout,
              () ->
                  newest != null && !newest.forming()
                      ? CompletableFuture.completedFuture(null)
                      : notYet("a shard has no leader; have all nodes opened the store?"));
        });
  }

  /** Fails with the reason why a store with data must not be formed. */
  CompletableFuture<Void> refuseToForm() {
    return agreed
        .read()
        .thenAccept(present -> {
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
        .thenCompose(present -> {
          ShardLayout now = ShardLayout.decode(present.orElseThrow().value());
          return now.forming()
              ? agreed.compareAndSet(present.get().version(), now.formed().encode())
              : CompletableFuture.completedFuture(true);
        })
        .thenApply(done -> null);
  }

  /**
   * Changes the owners of shards, and waits until {@code members} confirms that all have moved.
   *
   * @param change returns its argument if that includes the change already
   */
  CompletableFuture<Void> change(
      UnaryOperator<ShardLayout> change, Duration timeout, ShardMemberQuery members) {
    return write(change)
        .thenCompose(written -> until(timeout, () -> confirm(change, written, members)));
  }

  /** A change of the agreed layout. */
  record Change(ShardLayout before, ShardLayout after) {}

  /** Applies {@code change} to the agreed layout; the shards move afterwards. */
  CompletableFuture<Change> write(UnaryOperator<ShardLayout> change) {
    // Taken before the read, so that only a value that has been reverted can be older.
    ShardLayout known = newest;
    return agreed
        .read()
        .thenCompose(present -> {
          ShardLayout read =
              ShardLayout.decode(
                  present.orElseThrow(() -> new RefusedException(notFormed())).value());
          if (known != null && known.hasShardsOf(read) && known.isAfter(read)) {
            scope.execute(this::look);
            throw new RefusedException(
                "the layout of store "
                    + name
                    + " has gone back from number "
                    + known.number()
                    + " to "
                    + read.number()
                    + ": try again once a node with shards has restored it, or reopen the store"
                    + " if it was formed again");
          }
          if (read.forming()) {
            throw new RefusedException("store " + name + " is still being formed");
          }
          ShardLayout changed = change.apply(read);
          return agreed
              .compareAndSet(present.get().version(), changed.encode())
              .thenCompose(written ->
                  written
                      ? CompletableFuture.completedFuture(new Change(read, changed))
                      // Another change came first; this one is made on top of it.
                      : write(change));
        });
  }

  /** Succeeds if the newest layout includes {@code change}, and all groups have its members. */
  private CompletableFuture<Void> confirm(
      UnaryOperator<ShardLayout> change, Change written, ShardMemberQuery members) {
    ShardLayout now = newest;
    if (now == null || written.after().isAfter(now)) {
      return notYet("this node does not know the change yet");
    }
    if (change.apply(now).isAfter(now)) {
      return CompletableFuture.failedFuture(
          new IndeterminateException(
              "another layout of store "
                  + name
                  + " has replaced the change; its members are "
                  + now.members()));
    }
    return members.confirm(written.before(), now);
  }

  /** Repeats {@code condition} for a few seconds until it succeeds, or fails as it did last. */
  CompletableFuture<Void> await(Supplier<CompletableFuture<Void>> condition) {
    return until(TIMEOUT, condition)
        .exceptionally(failure -> {
          throw new RefusedException(FailureInspector.cause(failure).getMessage());
        });
  }

  /** Repeats {@code condition} while it is refused; at the deadline, reports the last refusal. */
  private CompletableFuture<Void> until(
      Duration timeout, Supplier<CompletableFuture<Void>> condition) {
    CompletableFuture<Void> done = new CompletableFuture<>();
    AtomicReference<String> last = new AtomicReference<>("no answer yet");
    // The deadline has its own timer, since one attempt waits for unreachable nodes.
    EventLoop.Timer limit =
        scope.schedule(
            timeout.toNanos(),
            () ->
                done.completeExceptionally(
                    new IndeterminateException("not done within " + timeout + ": " + last.get())));
    StepRetryRule rule =
        StepRetryRule.pausing(POLL_NANOS, POLL_NANOS)
            .after(failure -> {
              last.set(failure.getMessage());
              return failure instanceof RefusedException && !done.isDone();
            });
    scope.then(
        scope.repeat(condition, rule),
        (held, failure) -> {
          limit.cancel();
          if (failure == null) {
            done.complete(null);
          } else {
            // The layout has been written, so even a refusal by the closed scope is no proof.
            done.completeExceptionally(
                failure instanceof RefusedException
                    ? new IndeterminateException(failure.getMessage(), failure)
                    : failure);
          }
        });
    return done;
  }

  static CompletableFuture<Void> notYet(String reason) {
    return CompletableFuture.failedFuture(new RefusedException(reason));
  }

  /** Stops following the layout; the owner closes the scope. */
  @Override
  public void close() {
    watch.close();
    first.completeExceptionally(new RefusedException("store " + name + " is closed"));
  }
}
