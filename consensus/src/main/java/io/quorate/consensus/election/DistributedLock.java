package io.quorate.consensus.election;

import io.quorate.consensus.store.BlockingAction;
import io.quorate.consensus.store.BlockingWork;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.consensus.store.Kept;
import io.quorate.consensus.store.Versioned;
import io.quorate.consensus.store.access.CallingThread;
import io.quorate.consensus.store.lease.LeaseHandoffWait;
import io.quorate.consensus.store.lease.ScopedResourceUse;
import io.quorate.core.IndeterminateException;
import io.quorate.core.RefusedException;
import io.quorate.core.Registration;
import io.quorate.core.argument.DurationClamp;
import io.quorate.core.callback.ReplyFuture;
import io.quorate.core.callback.ResourceClaim;
import java.time.Duration;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Consumer;
import java.util.function.Function;

/**
 * A lock with one holder at a time. It becomes free when the holder releases it, and a time to live
 * after the process of the holder has died or closed.
 *
 * <p>The lock is renewed automatically. The holder is notified of its loss before another process
 * can get it, if no clock runs more than a tenth faster than another. A suspended process is
 * notified later: resources that must be protected from it should check {@link Held#fencingToken},
 * which increases from holder to holder.
 *
 * <p>Closing never releases a lock under its holder. It waits for up to 30 seconds, and then lets
 * the lock expire.
 *
 * <p>The lock is not reentrant: a process that holds it and requests it again has to wait.
 *
 * <p>Thread-safe. {@code cancel} and {@code orTimeout} end a request, once no dependent stage
 * waits. A {@code get} that times out ends nothing, but {@link #acquire} then takes the lock only
 * when a thread or an action waits for it again. A future cannot see the callers of another future
 * that it completes, as in {@code other.thenCompose(x -> lock.acquire(timeout))}, so use {@link
 * #withLock} there.
 *
 * <p>Work that a closing node has asked to stop may still use stores, topics and other locks. Take
 * inner locks and permits with {@code acquire}, since a closing node may refuse {@code withLock}.
 * Without a {@code Cluster}, the request to stop comes almost at once.
 *
 * <p>{@code completeOnTimeout}, and an interrupt of a thread in {@code Blocking.await}, also end a
 * request. {@code anyOf} and a minimal completion stage can drop a {@code Held} unnoticed, and the
 * node then keeps renewing the lock.
 */
public final class DistributedLock {
  private final ConsistentStore<String, String> store;
  private final String name;
  private final String owner;
  private final Duration ttl;

  /**
   * The lock called {@code name}.
   *
   * @param store shared by all users of the lock
   * @param owner a name for the caller, by which operators identify the holder
   * @param ttl log time after which a silent holder loses the lock; at least 30 ms
   */
  public DistributedLock(
      ConsistentStore<String, String> store, String name, String owner, Duration ttl) {
    if (DurationClamp.countable(ttl).toMillis() < 30) {
      throw new IllegalArgumentException("ttl must be at least 30 ms, was " + ttl);
    }
    this.store = Objects.requireNonNull(store, "store");
    this.name = "lock/" + Objects.requireNonNull(name, "name");
    this.owner = Objects.requireNonNull(owner, "owner");
    this.ttl = ttl;
  }

  /**
   * Takes the lock, runs {@code work} on a callback thread, and releases the lock when the stage of
   * the work completes. If the caller cancels, work that has begun keeps the lock until it ends,
   * and other work never begins. Closing asks the work to stop, through {@link Held#lost} and
   * {@link Held#isHeld}, after a sixth of its time: usually 5 seconds. The lock is renewed
   * until the work ends, for up to 30 seconds; after that it expires instead of being released.
   *
   * @return the outcome of the work. Fails with a {@link RefusedException} if the lock does not
   *     become free within {@code timeout}, and with an {@link IndeterminateException} if the lock
   *     was lost or closed before the work ended, if the work may have seen a request to stop, or
   *     if a call of the work was refused
   * @since 0.2.0
   */
  public <T> CompletableFuture<T> withLock(
      Duration timeout, Function<? super Held, ? extends CompletionStage<T>> work) {
    Objects.requireNonNull(work, "work");
    return use().run(request(timeout, kept -> {}), work);
  }

  /**
   * Waits for the lock, runs {@code work} on the calling thread, and releases the lock. An
   * interrupt ends the wait, withdraws the request, and stays set. Closing treats the work as that
   * of {@link #withLock}. If the work returns a {@link CompletionStage}, this call waits until that
   * stage completes. After an interrupt of this second wait, the stage still keeps the lock.
   *
   * @throws RefusedException if the work did not run: the lock did not become free within {@code
   *     timeout}, or the wait was interrupted
   * @throws IndeterminateException in the cases that {@link #withLock} names, or if the second wait
   *     was interrupted
   * @since 0.5.0
   */
  public <T, X extends Exception> T callWithLock(
      Duration timeout, BlockingWork<? super Held, T, X> work) throws X {
    Objects.requireNonNull(work, "work");
    return use().<T, X>call(request(timeout, kept -> {}), work::call);
  }

  /**
   * As {@link #callWithLock}, for work without a result. The work must wait for its own futures.
   *
   * @since 0.5.0
   */
  public <X extends Exception> void runWithLock(
      Duration timeout, BlockingAction<? super Held, X> work) throws X {
    Objects.requireNonNull(work, "work");
    this.<Void, X>callWithLock(
        timeout,
        held -> {
          work.run(held);
          return null;
        });
  }

  private ScopedResourceUse<Held> use() {
    return new ScopedResourceUse<>(store.environment(), name, held -> held.kept);
  }

  /** Takes the lock if it is free; empty if it is not, or if others wait for it. */
  public CompletableFuture<Optional<Held>> tryAcquire() {
    return acquire(Duration.ZERO);
  }

  /**
   * Takes the lock when it is free and all earlier requests have had it; empty if that takes longer
   * than {@code timeout}. Requests of processes that have died or stopped waiting are passed over.
   * If the store does not answer when the timeout ends, fails with the reason within the time-out
   * of a read.
   */
  public CompletableFuture<Optional<Held>> acquire(Duration timeout) {
    CallingThread caller = CallingThread.current();
    return request(timeout, kept -> LeaseHandoffWait.awaitHolder(kept, name, caller));
  }

  private CompletableFuture<Optional<Held>> request(Duration timeout, Consumer<Kept> granted) {
    ResourceClaim<Optional<Held>> claim = new ResourceClaim<>(store.environment());
    CompletableFuture<Optional<Kept>> waiting = store.keepIfAbsent(name, owner, ttl, timeout);
    claim.waitsFor(waiting);
    waiting
        .whenComplete(
            (kept, error) -> {
              Optional<Held> held = error == null ? kept.map(Held::new) : Optional.empty();
              held.ifPresent(lock -> granted.accept(lock.kept));
              if (held.isEmpty() || !claim.offer(held, held.get())) {
                claim.settle(Optional.empty(), error);
              }
            });
    return claim;
  }

  /** Returns the owner that holds the lock now, as named by the holder; empty if it is free. */
  public CompletableFuture<Optional<String>> owner() {
    return ReplyFuture.of(
        store.environment(), store.get(name).thenApply(found -> found.map(Versioned::value)));
  }

  /** A held lock. Safe for use by many threads. */
  public final class Held implements Registration {
    private final Kept kept;

    private Held(Kept kept) {
      this.kept = kept;
    }

    /** Higher than that of every earlier holder, even if the store was restored in between. */
    public long fencingToken() {
      return kept.fencingToken();
    }

    /** Returns whether this holder has exclusive access, and has not been asked to stop. */
    public boolean isHeld() {
      return kept.isKept();
    }

    /**
     * Completes when the lock is held no more, be it released or lost: a tenth of its time to live
     * before another can have it. It also completes when closing asks the holder to stop.
     */
    public CompletableFuture<Void> lost() {
      return kept.lost();
    }

    /** Lets go; returns at once. May be called twice. */
    @Override
    public void close() {
      kept.close();
    }
  }
}
