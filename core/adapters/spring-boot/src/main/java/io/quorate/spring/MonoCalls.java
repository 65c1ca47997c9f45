package io.quorate.spring;

import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.function.Function;
import org.aopalliance.intercept.MethodInvocation;
import reactor.core.Exceptions;
import reactor.core.Fuseable;
import reactor.core.publisher.Mono;
import reactor.util.context.ContextView;

/** Connects guarded methods to Reactor. This class is loaded only if Reactor is present. */
final class MonoCalls {
  /** The key of a reactive transaction in Reactor's context. */
  private static final String TRANSACTION =
      "org.springframework.transaction.reactive.TransactionContext";

  /** Carries a checked exception past a reactive transaction, which would commit after it. */
  @SuppressWarnings("serial") // It never leaves the guard.
  private static final class RollbackSignal extends RuntimeException {
    RollbackSignal(Throwable cause) {
      super(null, cause, false, false);
    }
  }

  private MonoCalls() {}

  /**
   * Makes each subscription one call of the guard. Cancelling it cancels the running attempt or
   * fallback.
   */
  static Object invoke(Function<StageConverter, CompletableFuture<Object>> call) {
    Executor caller = CallerContext.capture();
    return Mono.deferContextual(subscriber -> {
      Subscription subscription = new Subscription(subscriber);
      // The subscriber may be on another thread than the caller of the method.
      return Mono.fromFuture(
              CompletableFuture.supplyAsync(() -> call.apply(subscription), caller).join())
          .doOnCancel(() -> subscription.cancelled.complete(null));
    });
  }

  /** Subscribes to {@code mono}, and returns its outcome. */
  static CompletableFuture<?> subscribe(Object mono) {
    return ((Mono<?>) mono).toFuture();
  }

  /** Returns the outcome of a constant {@code Mono}, or else a future that never completes. */
  static CompletableFuture<?> peek(Object mono) {
    if (!(mono instanceof Fuseable.ScalarCallable<?>)) {
      return new CompletableFuture<>();
    }
    try {
      return CompletableFuture.completedFuture(((Callable<?>) mono).call());
    } catch (Throwable failure) {
      return CompletableFuture.failedFuture(Exceptions.unwrap(failure));
    }
  }

  /** Rolls back the reactive transaction around {@code method} if the guard counts a failure. */
  static Object judgedBySubscriber(MethodInvocation method) {
    Mono<?> mono = proceed(method);
    return Mono.deferContextual(subscriber -> {
      MethodAttempt attempt = subscriber.getOrDefault(MethodAttempt.class, null);
      if (attempt == null || attempt.transaction().isEmpty()) {
        return mono;
      }
      return mono.doOnSuccess(
              value -> {
                if (!attempt.control().tryEndTimeLimit()) {
                  throw MethodAttempt.lateResult();
                }
              })
          .onErrorMap(
              failure ->
                  attempt.control().isFailure(null, failure)
                      && !attempt.commitsOnPurpose(failure)
                      && !attempt.transaction().orElseThrow().rollsBackOn(failure),
              RollbackSignal::new);
    });
  }

  private static Mono<?> proceed(MethodInvocation method) {
    try {
      return (Mono<?>) Objects.requireNonNull(method.proceed(), "the method returned null");
    } catch (Throwable failure) {
      return Mono.error(failure);
    }
  }

  private static final class Subscription implements StageConverter {
    private final ContextView subscriber;
    private final CompletableFuture<Void> cancelled = new CompletableFuture<>();

    Subscription(ContextView subscriber) {
      this.subscriber = subscriber;
    }

    @Override
    public CompletionStage<Object> ofAttempt(Object result, MethodAttempt attempt) {
      Mono<Object> mono = ((Mono<?>) result).cast(Object.class);
      if (attempt != null) {
        if (attempt.transaction().isPresent()
            && attempt.transaction().get().joinsCaller()
            && hasTransaction()) {
          attempt.control().forbidRetry();
        }
        mono =
            mono.onErrorMap(failure ->
                    attempt.classified(
                        failure instanceof RollbackSignal ? failure.getCause() : failure))
                .contextWrite(context -> context.put(MethodAttempt.class, attempt));
      }
      return mono.contextWrite(subscriber).toFuture();
    }

    private boolean hasTransaction() {
      return subscriber.stream()
          .anyMatch(
              entry -> entry.getKey() instanceof Class<?> key && key.getName().equals(TRANSACTION));
    }

    @Override
    public CompletionStage<Object> ofFallback(Object result) {
      CompletableFuture<Object> answer =
          ((Mono<?>) result).cast(Object.class).contextWrite(subscriber).toFuture();
      cancelled.thenRun(() -> answer.cancel(true));
      return answer;
    }
  }
}
