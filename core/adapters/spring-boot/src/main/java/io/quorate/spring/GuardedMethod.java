package io.quorate.spring;

import io.quorate.resilience.Fallback;
import io.quorate.resilience.Guard;
import java.lang.reflect.Method;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.concurrent.Future;
import java.util.function.Function;
import org.springframework.aop.ProxyMethodInvocation;
import org.springframework.aop.interceptor.ExposeInvocationInterceptor;
import org.springframework.core.KotlinDetector;
import org.springframework.core.ReactiveAdapterRegistry;
import reactor.core.publisher.Mono;

/** Passes the calls of one {@link Guarded} method to its guard. Immutable. */
final class GuardedMethod {
  /** The way in which the method delivers its result. */
  private enum Style {
    BLOCKING,
    STAGE,
    MONO
  }

  private final Guard guard;
  private final Optional<FallbackMethods> fallbacks;
  private final Style style;

  /** Throws an {@link IllegalArgumentException} if a guard cannot see the method's outcome. */
  GuardedMethod(Method method, Guard guard, Optional<FallbackMethods> fallbacks) {
    this.guard = guard;
    this.fallbacks = fallbacks;
    this.style = styleOf(method);
  }

  private static Style styleOf(Method method) {
    Class<?> type = method.getReturnType();
    if (KotlinDetector.isSuspendingFunction(method)) {
      throw new IllegalArgumentException(
          "the function must not suspend; call the guard from QuorateGuards in its body");
    }
    if (List.of(CompletionStage.class, CompletableFuture.class).contains(type)) {
      return Style.STAGE;
    }
    if (type.getName().equals("reactor.core.publisher.Mono")) {
      return Style.MONO;
    }
    if (Future.class.isAssignableFrom(type)
        || CompletionStage.class.isAssignableFrom(type)
        || ReactiveAdapterRegistry.getSharedInstance().getAdapter(type) != null) {
      throw new IllegalArgumentException(
          "an asynchronous method must return CompletionStage, CompletableFuture or Mono, returns "
              + type.getName());
    }
    return Style.BLOCKING;
  }

  /** Makes each attempt with a copy of {@code call}, so that all inner advice runs again. */
  Object invoke(ProxyMethodInvocation call) throws Exception {
    return switch (style) {
      case BLOCKING -> invokeBlocking(call);
      case STAGE -> invokeAsync(call, GuardedMethod::asStage);
      case MONO -> Reactor.invoke(this, call);
    };
  }

  private Object invokeBlocking(ProxyMethodInvocation call) throws Exception {
    Guard.Work<Object, Exception> attempt = new BlockingAttempts(call);
    return fallbacks.isEmpty()
        ? guard.call(attempt)
        : guard.call(attempt, failure -> recover(call, failure));
  }

  /** Uses {@code toStage} for the results of both the method and its fallback. */
  private CompletableFuture<Object> invokeAsync(
      ProxyMethodInvocation call, Function<Object, CompletionStage<Object>> toStage) {
    Guard.AsyncWork<Object> attempt =
        ignored -> {
          try {
            // Aspects look up the invocation in a thread-local, which a retry's thread lacks.
            Object result = ExposeInvocationInterceptor.INSTANCE.invoke(call.invocableClone());
            return toStage.apply(Objects.requireNonNull(result, "the method returned null"));
          } catch (Throwable failure) {
            return CompletableFuture.failedFuture(failure);
          }
        };
    if (fallbacks.isEmpty()) {
      return guard.callAsync(attempt);
    }
    return guard.callAsync(
        attempt,
        new Fallback<>() {
          @Override
          public Object recover(Throwable failure) {
            return recoverAsync(failure).toCompletableFuture().join();
          }

          @Override
          public CompletionStage<Object> recoverAsync(Throwable failure) {
            try {
              Object answer = GuardedMethod.this.recover(call, failure);
              return toStage.apply(Objects.requireNonNull(answer, "the fallback returned null"));
            } catch (Exception unhandled) {
              return CompletableFuture.failedFuture(unhandled);
            }
          }
        });
  }

  private Object recover(ProxyMethodInvocation call, Throwable failure) throws Exception {
    if (SecurityRules.isDenial(failure)) {
      throw GuardedMethod.<Exception>rethrow(failure);
    }
    try {
      return fallbacks.orElseThrow().recover(call.getThis(), call.getArguments(), failure);
    } catch (Throwable unhandled) {
      throw GuardedMethod.<Exception>rethrow(unhandled);
    }
  }

  @SuppressWarnings("unchecked") // The stage is only read.
  private static CompletionStage<Object> asStage(Object result) {
    return (CompletionStage<Object>) result;
  }

  /** Throws {@code failure} unchanged. A method may declare any {@code Throwable}. */
  @SuppressWarnings("unchecked")
  private static <X extends Throwable> X rethrow(Throwable failure) throws X {
    throw (X) failure;
  }

  /**
   * The attempts of one blocking call. A method that ignores the interrupt of its time limit, as
   * JDBC does, may return late and commit. A retry then takes that result and repeats nothing.
   */
  private static final class BlockingAttempts implements Guard.Work<Object, Exception> {
    private final ProxyMethodInvocation invocation;
    private boolean hasResult;
    private Object result;

    BlockingAttempts(ProxyMethodInvocation invocation) {
      this.invocation = invocation;
    }

    @Override
    public Object call() throws Exception {
      if (!hasResult) {
        try {
          result = invocation.invocableClone().proceed();
        } catch (Throwable failure) {
          throw GuardedMethod.<Exception>rethrow(failure);
        }
        // The guard closes a late result that is a resource.
        hasResult = !(result instanceof AutoCloseable);
      }
      return result;
    }
  }

  /** A separate class, so that it is loaded only if Reactor is present. */
  private static final class Reactor {
    /** Each subscription is one call of the guard. Cancelling it cancels the running attempt. */
    static Object invoke(GuardedMethod method, ProxyMethodInvocation call) {
      Executor caller = CallerContext.capture();
      return Mono.deferContextual(
          subscriber -> {
            Function<Object, CompletionStage<Object>> subscribe =
                mono -> ((Mono<?>) mono).cast(Object.class).contextWrite(subscriber).toFuture();
            // The subscriber may be on another thread than the caller of the method.
            return Mono.fromFuture(
                CompletableFuture.supplyAsync(() -> method.invokeAsync(call, subscribe), caller)
                    .join());
          });
    }
  }
}
