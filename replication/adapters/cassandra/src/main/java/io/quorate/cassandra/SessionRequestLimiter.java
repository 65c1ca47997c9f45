package io.quorate.cassandra;

import com.datastax.oss.driver.api.core.AllNodesFailedException;
import com.datastax.oss.driver.api.core.CqlSession;
import com.datastax.oss.driver.api.core.NodeUnavailableException;
import com.datastax.oss.driver.api.core.RequestThrottlingException;
import com.datastax.oss.driver.api.core.config.DefaultDriverOption;
import com.datastax.oss.driver.api.core.config.DriverExecutionProfile;
import com.datastax.oss.driver.api.core.connection.BusyConnectionException;
import io.netty.util.concurrent.FastThreadLocalThread;
import io.quorate.core.RefusedException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.WeakHashMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;

/**
 * Limits the concurrent requests of one session, for all of its tables. The driver refuses more
 * requests than its connections support, so a thread beyond the limit waits. The driver's own
 * threads, which start requests when an answer arrives, never wait: half of the capacity is
 * reserved for them.
 */
final class SessionRequestLimiter {
  /** Concurrent requests per connection, unless the session has another setting. */
  private static final int DEFAULT_REQUESTS = 1_024;

  /** Time for which requests are retried on full connections, if the caller has set no time-out. */
  private static final Duration TIMEOUT = Duration.ofSeconds(10);

  private static final Executor IN_A_MOMENT =
      CompletableFuture.delayedExecutor(5, TimeUnit.MILLISECONDS, Runnable::run);

  private static final Map<CqlSession, SessionRequestLimiter> BY_SESSION = new WeakHashMap<>();

  private final int count;
  private final Semaphore free;

  private SessionRequestLimiter(int count) {
    this.count = count;
    this.free = new Semaphore(count);
  }

  /** Returns the limit for a session. */
  static SessionRequestLimiter of(CqlSession session) {
    synchronized (BY_SESSION) {
      return BY_SESSION.computeIfAbsent(
          session,
          its ->
              new SessionRequestLimiter(
                  countFor(its.getContext().getConfig().getDefaultProfile())));
    }
  }

  /** Half of the capacity of one connection, or of the session's throttler if that has less. */
  private static int countFor(DriverExecutionProfile settings) {
    int requests = settings.getInt(DefaultDriverOption.CONNECTION_MAX_REQUESTS, DEFAULT_REQUESTS);
    int throttled =
        settings.getInt(DefaultDriverOption.REQUEST_THROTTLER_MAX_CONCURRENT_REQUESTS, requests);
    return Math.max(1, Math.min(requests, throttled) / 2);
  }

  /**
   * Starts a request, perhaps after a wait.
   *
   * @param timeout null to wait without a limit
   */
  <T> CompletionStage<T> take(Duration timeout, Supplier<CompletionStage<T>> request) {
    boolean taken;
    try {
      taken =
          Thread.currentThread() instanceof FastThreadLocalThread
              ? free.tryAcquire()
              : await(timeout);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return CompletableFuture.failedFuture(new RefusedException("interrupted", e));
    } catch (RefusedException e) {
      return CompletableFuture.failedFuture(e);
    }
    long endNanos = System.nanoTime() + (timeout == null ? TIMEOUT : timeout).toNanos();
    CompletionStage<T> answer = begin(request, endNanos);
    return taken ? answer.whenComplete((value, failure) -> free.release()) : answer;
  }

  private static <T> CompletionStage<T> begin(Supplier<CompletionStage<T>> request, long endNanos) {
    CompletableFuture<T> answer;
    try {
      answer = request.get().toCompletableFuture();
    } catch (RuntimeException e) {
      return CompletableFuture.failedFuture(e);
    }
    return answer.exceptionallyCompose(failure ->
        isBusy(failure) && System.nanoTime() - endNanos < 0
            ? CompletableFuture.supplyAsync(() -> begin(request, endNanos), IN_A_MOMENT)
                .thenCompose(later -> later)
            : CompletableFuture.failedFuture(failure));
  }

  /** Returns whether the driver sent no request, because its connections or queues were full. */
  private static boolean isBusy(Throwable failure) {
    Throwable cause = failure instanceof CompletionException ? failure.getCause() : failure;
    return cause instanceof BusyConnectionException
        || cause instanceof RequestThrottlingException
        || cause instanceof AllNodesFailedException all
            && !all.getAllErrors().isEmpty()
            && all.getAllErrors().values().stream()
                .flatMap(List::stream)
                .allMatch(SessionRequestLimiter::isFull);
  }

  /** The driver reports a node whose connections are all full as unavailable. */
  private static boolean isFull(Throwable failure) {
    return failure instanceof BusyConnectionException
        || failure instanceof NodeUnavailableException unavailable
            && unavailable.getNode().getOpenConnections() > 0;
  }

  private boolean await(Duration timeout) throws InterruptedException {
    if (timeout == null) {
      free.acquire();
    } else if (!free.tryAcquire(timeout.toNanos(), TimeUnit.NANOSECONDS)) {
      throw new RefusedException(count + " requests are in flight, and none has been answered");
    }
    return true;
  }
}
