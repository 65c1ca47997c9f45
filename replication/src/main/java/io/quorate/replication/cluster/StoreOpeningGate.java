package io.quorate.replication.cluster;

import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.RefusedException;
import io.quorate.core.callback.ReplyFuture;
import io.quorate.core.lifecycle.Scope;
import io.quorate.replication.calls.StoreCallRunner;
import java.time.Duration;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.function.Supplier;

/**
 * Holds the calls of a component that is still opening. The calls begin in their order once it is
 * open, and are refused if their time-out ends first. Thread-safe.
 */
public final class StoreOpeningGate {
  private static final int MAX_WAITING = 1 << 16;

  private final Environment environment;
  private final Scope scope;
  private final String name;

  /** In the order of the calls. Guarded by this. */
  private final Set<Waiting<?>> waiting = new LinkedHashSet<>();

  /** The reason why the gate will never open; null until then. Guarded by this. */
  private RefusedException refusal;

  private volatile boolean isOpen;

  /** Creates a gate for the component with this {@code name} in messages. */
  public StoreOpeningGate(Environment environment, EventLoop loop, String name) {
    this.environment = environment;
    this.scope = new Scope(loop, environment.clock(), name);
    this.name = name;
  }

  /** Runs {@code work} once the gate is open, with the rest of {@code timeout}. */
  public <T> CompletableFuture<T> pass(
      Duration timeout, Function<Duration, CompletableFuture<T>> work) {
    if (!isOpen) {
      synchronized (this) {
        if (refusal != null) {
          return CompletableFuture.failedFuture(refusal);
        } else if (waiting.size() == MAX_WAITING) {
          return CompletableFuture.failedFuture(
              new RefusedException(MAX_WAITING + " calls wait until " + name + " is formed"));
        } else if (!isOpen) {
          Waiting<T> call = new Waiting<>(StoreCallRunner.nanosOf(timeout), work);
          waiting.add(call);
          return call.reply;
        }
      }
    }
    return work.apply(timeout);
  }

  /** As {@link #pass(Duration, Function)}, for work without a time-out. */
  public <T> CompletableFuture<T> pass(Supplier<CompletableFuture<T>> work) {
    return pass(StoreCallRunner.NO_LIMIT, left -> work.get());
  }

  public boolean isOpen() {
    return isOpen;
  }

  /** Begins the waiting calls, and lets later ones pass. */
  public void open() {
    for (Waiting<?> call = next(); call != null; call = next()) {
      call.begin();
    }
  }

  private synchronized Waiting<?> next() {
    if (waiting.isEmpty()) {
      isOpen = refusal == null;
      return null;
    }
    Waiting<?> first = waiting.iterator().next();
    waiting.remove(first);
    return first;
  }

  /** Refuses all waiting and later calls, unless the gate is open. */
  public void refuse(RefusedException reason) {
    List<Waiting<?>> refused;
    synchronized (this) {
      refusal = refusal == null ? reason : refusal;
      refused = List.copyOf(waiting);
    }
    refused.forEach(call -> call.refuse(reason));
  }

  private final class Waiting<T> {
    final ReplyFuture<T> reply = new ReplyFuture<>(environment);
    private final Function<Duration, CompletableFuture<T>> work;
    private final long deadlineNanos;
    private final EventLoop.Timer timer;

    Waiting(long timeoutNanos, Function<Duration, CompletableFuture<T>> work) {
      this.work = work;
      this.deadlineNanos = scope.nowNanos() + timeoutNanos;
      this.timer = scope.schedule(timeoutNanos, this::expire);
    }

    void begin() {
      timer.cancel();
      Duration left = Duration.ofNanos(Math.max(1, deadlineNanos - scope.nowNanos()));
      CompletableFuture.completedFuture(left).thenCompose(work).whenComplete(reply::settle);
    }

    private void expire() {
      refuse(
          new RefusedException(
              name
                  + " is not formed yet: this node must be a member of the cluster, and a majority"
                  + " of the members must run; by default, a new cluster needs all its initial"
                  + " members"));
    }

    void refuse(RefusedException reason) {
      synchronized (StoreOpeningGate.this) {
        if (!waiting.remove(this)) {
          return;
        }
      }
      timer.cancel();
      reply.settle(null, reason);
    }
  }
}
