package io.quorate.resilience;

import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executor;

/**
 * Runs a task later. Fits an event loop, {@code (delay, task) -> loop.schedule(delay,
 * task)::cancel}, and a simulator's clock alike.
 *
 * <p>Tasks given by this library do not block, but complete futures, and so may run what users have
 * attached to these. An implementation must not run a task within {@code schedule} itself.
 */
@FunctionalInterface
public interface Timer {
  /**
   * Runs {@code task} once, when {@code delayNanos} have passed and not before.
   *
   * @param delayNanos at least 0
   * @return prevents the task from running if it has not begun, otherwise does nothing; any thread
   */
  Runnable schedule(long delayNanos, Runnable task);

  /**
   * Keeps the calling thread waiting: the back-off of synchronous calls. A virtual clock overrides
   * it to move on instead.
   *
   * @throws InterruptedException if the thread is interrupted; the timer is then cancelled
   */
  default void sleep(long nanos) throws InterruptedException {
    CountDownLatch over = new CountDownLatch(1);
    Runnable cancel = schedule(nanos, over::countDown);
    try {
      over.await();
    } finally {
      cancel.run();
    }
  }

  /**
   * Keeps the calling thread waiting until {@code future} is done, however it ends. A virtual clock
   * overrides it to move on instead.
   *
   * @throws InterruptedException if the thread is interrupted
   */
  default void await(CompletableFuture<?> future) throws InterruptedException {
    try {
      future.get();
    } catch (ExecutionException | CancellationException e) {
      // How it has ended is for the caller to ask the future.
    }
  }

  /**
   * Runs code of users that may block: probes, listeners, continuations. In place by default, which
   * suits a virtual clock and applications that use one event loop; that of {@link RealTime#timer}
   * has a thread for each task that blocks.
   */
  default Executor executor() {
    return Runnable::run;
  }
}
