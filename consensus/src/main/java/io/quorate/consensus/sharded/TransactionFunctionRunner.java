package io.quorate.consensus.sharded;

import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.RefusedException;
import io.quorate.core.lifecycle.Scope;
import java.time.Duration;
import java.util.LinkedHashSet;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Supplier;

/**
 * Runs the functions of a node's transactions on its callback executor. A function may block until
 * a read has been decoded, which needs another callback thread, so only some of these threads run
 * functions at a time. Thread-safe.
 */
final class TransactionFunctionRunner {
  private static final int MAX_RUNNING = 256;
  private static final Duration TIMEOUT = Duration.ofMinutes(1);

  private final Executor callbacks;
  private final Scope scope;

  /** The functions that have not been passed to the executor. Guarded by this, as is the count. */
  private final Set<Runnable> waiting = new LinkedHashSet<>();

  private int running;

  private TransactionFunctionRunner(Environment environment) {
    this.callbacks = environment.callbackExecutor();
    this.scope =
        new Scope(environment.eventLoop(ShardedStore.LOOP), environment.clock(), "transactions");
  }

  static TransactionFunctionRunner of(Environment environment) {
    return environment.shared(
        TransactionFunctionRunner.class, () -> new TransactionFunctionRunner(environment));
  }

  /** Calls {@code function}; fails with a {@link RefusedException} if no thread is free in time. */
  <T> CompletableFuture<T> run(Supplier<? extends CompletableFuture<T>> function) {
    CompletableFuture<Void> start = new CompletableFuture<>();
    CompletableFuture<T> result =
        start.thenCompose(
            now -> Objects.requireNonNull(function.get(), "the future of a transaction"));
    Start task = new Start(start);
    task.deadline = scope.schedule(TIMEOUT.toNanos(), task::expire);
    synchronized (this) {
      if (running == MAX_RUNNING) {
        waiting.add(task);
        return result;
      }
      running++;
    }
    execute(task);
    return result;
  }

  private void execute(Runnable task) {
    try {
      callbacks.execute(task);
    } catch (RejectedExecutionException e) {
      // The environment has closed, which fails the futures of all callers.
      scope.close();
    }
  }

  private synchronized Optional<Runnable> next() {
    Optional<Runnable> next = waiting.stream().findFirst();
    next.ifPresentOrElse(waiting::remove, () -> running--);
    return next;
  }

  /** The start of one function, which either a thread or the deadline claims. */
  private final class Start implements Runnable {
    private final CompletableFuture<Void> start;
    private final AtomicBoolean claimed = new AtomicBoolean();
    private EventLoop.Timer deadline;

    Start(CompletableFuture<Void> start) {
      this.start = start;
    }

    @Override
    public void run() {
      if (claimed.compareAndSet(false, true)) {
        deadline.cancel();
        start.complete(null);
      }
      next().ifPresent(TransactionFunctionRunner.this::execute);
    }

    void expire() {
      if (claimed.compareAndSet(false, true)) {
        synchronized (TransactionFunctionRunner.this) {
          waiting.remove(this);
        }
        start.completeExceptionally(
            new RefusedException(
                "no thread was free for the function of the transaction within "
                    + TIMEOUT
                    + ": too many functions and callbacks of this node block"));
      }
    }
  }
}
