package io.quorate.cassandra;

import io.netty.util.concurrent.FastThreadLocalThread;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

/**
 * A future that a thread of the Cassandra driver completes. Such a thread must not wait for the
 * future: the wait would stall all requests on the thread's connections until they time out.
 */
final class DriverThreadFuture<T> extends CompletableFuture<T> {
  /** The name of the session, which begins the names of its threads. */
  private final String session;

  DriverThreadFuture(String session) {
    this.session = session;
  }

  /** Returns a future with the result of {@code inner}. */
  static <T> DriverThreadFuture<T> of(String session, CompletableFuture<T> inner) {
    DriverThreadFuture<T> answer = new DriverThreadFuture<>(session);
    inner.whenComplete((value, failure) -> {
      if (failure == null) {
        answer.complete(value);
      } else {
        answer.completeExceptionally(failure);
      }
    });
    return answer;
  }

  @Override
  public <U> CompletableFuture<U> newIncompleteFuture() {
    return new DriverThreadFuture<>(session);
  }

  @Override
  public T join() {
    requireMayWait();
    return super.join();
  }

  @Override
  public T get() throws InterruptedException, ExecutionException {
    requireMayWait();
    return super.get();
  }

  @Override
  public T get(long timeout, TimeUnit unit)
      throws InterruptedException, ExecutionException, TimeoutException {
    requireMayWait();
    return super.get(timeout, unit);
  }

  private void requireMayWait() {
    Thread thread = Thread.currentThread();
    if (thread instanceof FastThreadLocalThread
        && !isDone()
        && thread.getName().startsWith(session + "-")) {
      throw new IllegalStateException(
          "thread "
              + thread.getName()
              + " of Cassandra's driver cannot wait for an answer: use thenCompose, or an"
              + " asynchronous action such as thenApplyAsync");
    }
  }
}
