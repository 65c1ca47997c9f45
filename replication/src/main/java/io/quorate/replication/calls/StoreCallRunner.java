package io.quorate.replication.calls;

import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.OperationException;
import io.quorate.core.RefusedException;
import io.quorate.core.callback.ReplyFuture;
import io.quorate.core.future.FutureCombinators;
import io.quorate.core.lifecycle.InFlightTable;
import io.quorate.core.lifecycle.Scope;
import java.time.Duration;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;

/**
 * Runs the user operations of one store. Each operation runs on the store's event loop and
 * completes exactly once: with its result, at its deadline, or when the store closes. {@link
 * #begin} may be called by any thread; all other methods must run on the loop.
 */
public final class StoreCallRunner {
  /** For operations whose duration depends on the amount of data. */
  public static final Duration NO_LIMIT = Duration.ofDays(36_500);

  /** Time for running operations after the store closes; the environment waits for two seconds. */
  private static final long DRAIN_NANOS = 1_000_000_000;

  private final Environment environment;
  private final Scope scope;
  private final String store;
  private final StoreAdmissionLimiter admission;
  private final InFlightTable<Pending> pending;
  private final CompletableFuture<Void> drained = new CompletableFuture<>();
  private Supplier<String> whyLate = () -> "";
  private boolean closed;

  /** The result of an operation, which knows whether the operation may have taken effect. */
  private static final class Result<T> extends CompletableFuture<T> {
    boolean tookEffect;
  }

  private static final class Pending extends InFlightTable.Operation {
    final Result<?> result;
    final String late;

    Pending(Result<?> result, String late) {
      this.result = result;
      this.late = late;
    }

    @Override
    protected boolean mayHaveTakenEffect() {
      return result.tookEffect;
    }

    @Override
    protected void fail(OperationException failure) {
      result.completeExceptionally(failure);
    }
  }

  /** An operation that runs on the loop. If it throws, the operation fails. */
  @FunctionalInterface
  public interface Work<T> {
    void begin(CompletableFuture<T> result);
  }

  /**
   * Creates an empty set of operations.
   *
   * @param store the store's name in messages, such as {@code "the store"}
   * @param most limit for concurrent operations
   */
  public StoreCallRunner(Environment environment, EventLoop loop, String store, int most) {
    this.environment = environment;
    this.scope = new Scope(loop, environment.clock(), store);
    this.store = store;
    this.admission = new StoreAdmissionLimiter(environment, most);
    this.pending =
        new InFlightTable<Pending>(loop)
            .expiring(
                environment.clock()::monotonicNanos,
                its -> its.abort(its.late + whyLate.get(), null));
  }

  /**
   * Starts an operation. If the operation fails or times out, it has had no effect, unless {@link
   * #takesEffect} was called for it.
   */
  public <T> CompletableFuture<T> begin(Duration timeout, Work<T> work) {
    return begin(timeout, 0, work);
  }

  /** As {@link #begin(Duration, Work)}, for an operation that holds {@code bytes} of memory. */
  public <T> CompletableFuture<T> begin(Duration timeout, long bytes, Work<T> work) {
    long timeoutNanos = nanosOf(timeout);
    StoreAdmissionLimiter.Entry entry = admission.enter(timeoutNanos, bytes);
    if (entry.isRefused()) {
      return CompletableFuture.failedFuture(new RefusedException(admission.refusal(entry)));
    }
    Result<T> result = new Result<>();
    CompletableFuture<T> reply = ReplyFuture.of(environment, result);
    result.whenComplete((value, failure) -> admission.leave(failure == null, bytes, 0));
    if (!scope.offer(() -> run(timeoutNanos, work, result))) {
      result.completeExceptionally(new RefusedException(store + " is closed"));
    }
    return reply;
  }

  /** Converts a time-out to nanoseconds, at most a century, so that deadlines can be compared. */
  public static long nanosOf(Duration timeout) {
    return timeout.compareTo(NO_LIMIT) > 0 ? NO_LIMIT.toNanos() : timeout.toNanos();
  }

  /** Converts a span of wall-clock time, limited so that it can still be added to a wall time. */
  public static long millisOf(Duration span) {
    Duration most = Duration.ofMillis(Long.MAX_VALUE / 4);
    return span.compareTo(most) > 0 ? most.toMillis() : span.toMillis();
  }

  private <T> void run(long timeoutNanos, Work<T> work, Result<T> result) {
    if (closed) {
      result.completeExceptionally(new RefusedException(store + " is closed"));
      return;
    }
    track(result, timeoutNanos, "no answer within the time-out");
    try {
      work.begin(result);
    } catch (Throwable e) {
      // Only this operation has failed, whatever the cause.
      result.completeExceptionally(e);
    }
  }

  private void track(Result<?> result, long timeoutNanos, String late) {
    Pending its = new Pending(result, late);
    its.expireAt(scope.nowNanos() + timeoutNanos);
    pending.add(its);
    result.whenComplete((value, failure) -> forget(its));
  }

  private void forget(Pending its) {
    pending.remove(its);
    if (closed && pending.isEmpty()) {
      drained.complete(null);
    }
  }

  /** Marks an operation that may have taken effect even if it fails later. */
  public void takesEffect(CompletableFuture<?> result) {
    if (result instanceof Result<?> its) {
      its.tookEffect = true;
    }
  }

  /**
   * Runs users' code on another thread, where it may block and throw. The future completes on the
   * loop, at the latest after {@code timeout}.
   *
   * @param what the name of the code in messages: {@code "the codec of values"}
   */
  public <T> CompletableFuture<T> aside(Duration timeout, String what, Callable<T> code) {
    Result<T> result = new Result<>();
    track(result, nanosOf(timeout), what + " has not returned in time");
    FutureCombinators.pipe(scope.<T>blocking(environment.callbackExecutor(), code), result);
    return result;
  }

  /** Sets the explanation for the failures of late operations; an empty text if there is none. */
  public void explainLateness(Supplier<String> why) {
    whyLate = why;
  }

  /** Fails all pending operations; later ones are not affected. */
  public void failAll(String reason, Throwable cause) {
    pending.failAll(reason, cause);
  }

  /**
   * Refuses new operations. Completes once all running operations have ended, at the latest after a
   * second.
   */
  public CompletableFuture<Void> close() {
    if (!closed) {
      closed = true;
      if (pending.isEmpty()) {
        drained.complete(null);
      } else {
        scope.schedule(DRAIN_NANOS, () -> failAll(store + " was closed", null));
      }
    }
    return drained;
  }

  /** Any thread: runs {@code task} on the loop, regardless of the limit for operations. */
  public void execute(Runnable task) {
    scope.execute(task);
  }
}
