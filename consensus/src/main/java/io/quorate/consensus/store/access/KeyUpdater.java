package io.quorate.consensus.store.access;

import io.quorate.core.Environment;
import io.quorate.core.RefusedException;
import io.quorate.core.callback.ReplyFuture;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.future.FutureCombinators;
import io.quorate.core.lifecycle.Scope;
import java.time.Duration;
import java.time.temporal.ChronoUnit;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import java.util.random.RandomGenerator;

/**
 * Repeats the attempts of an update until one of them meets no conflict. The updates of one key in
 * this process run one after another, so that they do not conflict with each other. Thread-safe.
 */
public final class KeyUpdater {
  private static final long TIMEOUT_SECONDS = 30;
  private static final int MAX_OPEN = 65_536;

  /** The pause after a conflict is random, and lasts for up to this many attempts. */
  private static final int MAX_PAUSE_ATTEMPTS = 4;

  private static final long MAX_PAUSE_NANOS = 1_000_000_000;

  private final Environment environment;
  private final Scope scope;

  /** Owned by the scope. */
  private final RandomGenerator random;

  /** The end of the newest update of each key. Guarded by this, as is {@link #open}. */
  private final Map<Object, CompletableFuture<?>> newest = new LinkedHashMap<>();

  private int open;

  private KeyUpdater(Environment environment) {
    this.environment = environment;
    this.scope = new Scope(environment.eventLoop(StoreService.LOOP), environment.clock(), "update");
    this.random = environment.random("updates");
  }

  public static KeyUpdater of(Environment environment) {
    return environment.shared(KeyUpdater.class, () -> new KeyUpdater(environment));
  }

  /**
   * Runs an update, and returns the future for its caller. No attempt begins once that is done.
   *
   * @param key equal for the updates of one key
   * @param attempt completes with the result, or with nothing after a conflict. A failure is final
   */
  public <T> CompletableFuture<T> run(
      Object key, Supplier<CompletableFuture<Optional<T>>> attempt) {
    CompletableFuture<T> ended = new CompletableFuture<>();
    CompletableFuture<?> earlier;
    synchronized (this) {
      if (open == MAX_OPEN) {
        return CompletableFuture.failedFuture(
            new RefusedException(MAX_OPEN + " updates are in progress, the maximum"));
      }
      open++;
      earlier = newest.put(key, ended);
    }
    Update<T> update = new Update<>(attempt, ended);
    ended.whenComplete((result, failure) -> {
      forget(key, ended);
      update.reply.settle(result, failure);
    });
    if (earlier == null) {
      update.attempt();
    } else {
      earlier.whenComplete((result, failure) -> scope.execute(update::attempt));
    }
    return update.reply;
  }

  /** The time to live for the new value of a key with the time {@code left}; empty for none. */
  public static Optional<Duration> ttlOf(Optional<Duration> left) {
    return left.filter(time -> !time.equals(ChronoUnit.FOREVER.getDuration()))
        .map(time -> time.isZero() ? Duration.ofMillis(1) : time);
  }

  /** Throws a failed query of the time to live as a refusal, since the update has not written. */
  public static <T> T refuse(Throwable failure) {
    throw new RefusedException(
        "the time to live was not read: " + FailureInspector.reason(failure),
        FailureInspector.cause(failure));
  }

  private synchronized void forget(Object key, CompletableFuture<?> ended) {
    open--;
    newest.remove(key, ended);
  }

  private final class Update<T> {
    final ReplyFuture<T> reply = new ReplyFuture<>(environment);
    private final long calledNanos = scope.nowNanos();
    private final Supplier<CompletableFuture<Optional<T>>> attempt;
    private final CompletableFuture<T> ended;

    Update(Supplier<CompletableFuture<Optional<T>>> attempt, CompletableFuture<T> ended) {
      this.attempt = attempt;
      this.ended = ended;
    }

    void attempt() {
      long beganNanos = scope.nowNanos();
      if (reply.isDone() || beganNanos - calledNanos > TimeUnit.SECONDS.toNanos(TIMEOUT_SECONDS)) {
        ended.completeExceptionally(
            new RefusedException(
                "other writes of the key came first for " + TIMEOUT_SECONDS + " seconds"));
        return;
      }
      FutureCombinators.begun(attempt)
          .whenComplete((result, failure) -> {
            if (failure != null) {
              ended.completeExceptionally(failure);
            } else if (result.isPresent()) {
              ended.complete(result.get());
            } else {
              scope.execute(() -> pause(scope.nowNanos() - beganNanos));
            }
          });
    }

    private void pause(long attemptNanos) {
      long limitNanos = Math.min(MAX_PAUSE_NANOS, MAX_PAUSE_ATTEMPTS * attemptNanos);
      scope.schedule(random.nextLong(limitNanos + 1), this::attempt);
    }
  }
}
