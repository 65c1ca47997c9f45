package io.quorate.integration;

import io.quorate.consensus.election.DistributedLock;
import io.quorate.consensus.election.DistributedLock.Held;
import io.quorate.core.OperationException;
import java.time.Duration;
import java.util.ConcurrentModificationException;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.Lock;

/**
 * A lock of the cluster that belongs to a thread. Thread-safe. The state is in the registry, so all
 * objects for one key behave as one.
 */
final class ThreadOwnedLock implements Lock {
  /** Requests are repeated, so that one never waits for longer than the cluster allows. */
  private static final Duration TURN = Duration.ofMinutes(1);

  /** Even a free lock needs an answer of the cluster, however short the caller's waiting time. */
  private static final long MIN_ANSWER_NANOS = TimeUnit.SECONDS.toNanos(1);

  /** A lock that a thread has acquired and not yet released. Owned by that thread. */
  static final class Holding {
    private final Held held;
    private int count = 1;

    /** True once a reentrant acquisition has failed because the lock was lost. */
    private boolean lossReported;

    private Holding(Held held) {
      this.held = held;
    }
  }

  private final String key;
  private final DistributedLock lock;
  private final ThreadLocal<Map<String, Holding>> holdings;

  ThreadOwnedLock(String key, DistributedLock lock, ThreadLocal<Map<String, Holding>> holdings) {
    this.key = key;
    this.lock = lock;
    this.holdings = holdings;
  }

  @Override
  public void lock() {
    while (!enter(TURN, CompletableFuture::join)) {
      requireNotLost();
    }
  }

  @Override
  public void lockInterruptibly() throws InterruptedException {
    requireNotInterrupted();
    while (!enter(TURN, ThreadOwnedLock::await)) {
      requireNotLost();
    }
  }

  private static void requireNotInterrupted() throws InterruptedException {
    if (Thread.interrupted()) {
      throw new InterruptedException();
    }
  }

  private void requireNotLost() {
    if (holdings.get().containsKey(key)) {
      throw lost();
    }
  }

  @Override
  public boolean tryLock() {
    return enter(Duration.ZERO, CompletableFuture::join);
  }

  /**
   * Returns false if the lock is not acquired in time, even if the cluster does not answer. Also
   * returns false if the calling thread had the lock and has lost it; it may then try again.
   */
  @Override
  public boolean tryLock(long time, TimeUnit unit) throws InterruptedException {
    requireNotInterrupted();
    long nanos = Math.max(0, unit.toNanos(time));
    long beganNanos = System.nanoTime();
    Waiting<InterruptedException> waiting = request -> awaitWithin(request, nanos, beganNanos);
    return enter(Duration.ofNanos(nanos), waiting);
  }

  /** Waits for the answer to a request, with or without regard to interrupts. */
  private interface Waiting<E extends Exception> {
    Optional<Held> await(CompletableFuture<Optional<Held>> request) throws E;
  }

  private static Optional<Held> await(CompletableFuture<Optional<Held>> request)
      throws InterruptedException {
    try {
      return request.get();
    } catch (InterruptedException e) {
      withdraw(request);
      throw e;
    } catch (ExecutionException e) {
      throw new CompletionException(e.getCause());
    }
  }

  private static Optional<Held> awaitWithin(
      CompletableFuture<Optional<Held>> request, long nanos, long beganNanos)
      throws InterruptedException {
    try {
      return request.get(Math.max(nanos, MIN_ANSWER_NANOS), TimeUnit.NANOSECONDS);
    } catch (TimeoutException e) {
      withdraw(request);
      return Optional.empty();
    } catch (InterruptedException e) {
      withdraw(request);
      throw e;
    } catch (ExecutionException e) {
      // An earlier failure is permanent: a caller that tried again at once would spin.
      if (e.getCause() instanceof OperationException && System.nanoTime() - beganNanos >= nanos) {
        return Optional.empty();
      }
      throw new CompletionException(e.getCause());
    }
  }

  private static void withdraw(CompletableFuture<Optional<Held>> request) {
    request.cancel(false);
    // The lock may have come just before the cancellation.
    request.thenAccept(held -> held.ifPresent(Held::close));
  }

  private <E extends Exception> boolean enter(Duration timeout, Waiting<E> waiting) throws E {
    Holding mine = holdings.get().get(key);
    if (mine != null) {
      if (!mine.lossReported && mine.held.isHeld()) {
        mine.count++;
        return true;
      }
      mine.held.close();
      if (!mine.lossReported) {
        mine.lossReported = true;
        return false;
      }
      // Spring's leader election tries again without a call of unlock.
      holdings.get().remove(key);
    }
    try {
      Optional<Held> held = waiting.await(lock.acquire(timeout));
      held.ifPresent(acquired -> holdings.get().put(key, new Holding(acquired)));
      return held.isPresent();
    } catch (CompletionException e) {
      throw new IllegalStateException(
          "cannot acquire the lock " + key + ": " + e.getCause().getMessage(), e.getCause());
    }
  }

  @Override
  public void unlock() {
    Holding mine = holdings.get().get(key);
    if (mine == null) {
      throw new IllegalMonitorStateException(
          "the lock " + key + " is not held by " + Thread.currentThread());
    }
    if (--mine.count > 0) {
      return;
    }
    boolean kept = !mine.lossReported && mine.held.isHeld();
    holdings.get().remove(key);
    mine.held.close();
    if (!kept) {
      throw lost();
    }
  }

  private ConcurrentModificationException lost() {
    return new ConcurrentModificationException(
        "the lock " + key + " was lost, and another process may have changed what it protects");
  }

  @Override
  public Condition newCondition() {
    throw new UnsupportedOperationException("locks of a cluster have no conditions");
  }

  @Override
  public String toString() {
    return "lock " + key;
  }
}
