package io.quorate.spring;

import io.quorate.resilience.Attempt;
import io.quorate.resilience.Fallback;
import io.quorate.resilience.Guard;
import java.lang.reflect.Method;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executor;
import java.util.function.Supplier;
import org.springframework.aop.ProxyMethodInvocation;
import org.springframework.aop.interceptor.ExposeInvocationInterceptor;

/** Passes the calls of one {@link Guarded} method to its guard. Thread-safe. */
final class GuardedMethod {
  /** The origin of a guard, which determines the work that each call needs. */
  enum Origin {
    /** The settings, without a time limit. */
    UNLIMITED_SETTINGS,
    /** The settings, with a time limit. */
    LIMITED_SETTINGS,
    /** A bean, which may have any part, and does not carry the caller's context. */
    BEAN
  }

  private final Supplier<Guard> guard;
  private final Origin origin;
  private final Optional<FallbackMethods> fallbacks;
  private final ResultStyle style;

  /** Null until the first call, which reveals the proxy. */
  private volatile MethodAdvice proxyAdvice;

  /** Throws an {@link IllegalArgumentException} if a guard cannot see the method's outcome. */
  GuardedMethod(
      Method method, Supplier<Guard> guard, Origin origin, Optional<FallbackMethods> fallbacks) {
    this.guard = guard;
    this.origin = origin;
    this.fallbacks = fallbacks;
    this.style = ResultStyle.of(method);
  }

  /** Handles a call of the bean's proxy. */
  Object invoke(ProxyMethodInvocation invocation) throws Exception {
    MethodAdvice advice = proxyAdvice;
    if (advice == null) {
      Method method = invocation.getMethod();
      Class<?> bean = invocation.getThis().getClass();
      advice =
          MethodAdvice.of(ProxyAdvice.around(method, bean, invocation.getProxy()), method, bean);
      proxyAdvice = advice;
    }
    return invoke(invocation, advice);
  }

  Object invoke(ProxyMethodInvocation invocation, MethodAdvice advice) throws Exception {
    if (style == ResultStyle.MONO) {
      return MonoCalls.invoke(
          stages -> callAsync(new MethodCall(invocation, style, advice, fallbacks), stages));
    }
    MethodCall call = new MethodCall(invocation, style, advice, fallbacks);
    if (style == ResultStyle.BLOCKING) {
      return callBlocking(call);
    }
    return advice.isAsync() && origin != Origin.BEAN
        ? callOnAsyncThread(call)
        : callAsync(call, StageConverter.IDENTITY);
  }

  private boolean isPlain(MethodCall call) {
    return origin == Origin.UNLIMITED_SETTINGS && call.advice().isPlain();
  }

  private Object callBlocking(MethodCall call) throws Exception {
    if (isPlain(call)) {
      Guard.Work<Object, Exception> work = () -> proceed(call.invocation());
      return fallbacks.isEmpty()
          ? guard.get().call(work)
          : guard.get().call(work, failure -> recover(call, failure));
    }
    Executor caller = callerContext();
    Guard.AttemptWork<Object, Exception> work =
        attempt -> inContext(caller, () -> proceed(new MethodAttempt(call, attempt)));
    return fallbacks.isEmpty()
        ? guard.get().call(work)
        : guard
            .get()
            .callOrRecover(work, failure -> inContext(caller, () -> recover(call, failure)));
  }

  /**
   * Spring's thread waits for the future of an {@code @Async} method anyway. As blocking work, all
   * attempts run in the application's pool.
   */
  private Object callOnAsyncThread(MethodCall call) throws Exception {
    call.awaitResult();
    Guard.AttemptWork<Object, Exception> work =
        attempt -> await(proceed(new MethodAttempt(call, attempt)));
    Object value =
        fallbacks.isEmpty()
            ? guard.get().call(work)
            : guard.get().callOrRecover(work, failure -> await(recover(call, failure)));
    return CompletableFuture.completedFuture(value);
  }

  /** Spring treats null as a completed future here. */
  private static Object await(Object stage) throws InterruptedException {
    if (stage == null) {
      return null;
    }
    CompletableFuture<?> future = ((CompletionStage<?>) stage).toCompletableFuture();
    try {
      return future.get();
    } catch (ExecutionException e) {
      throw GuardedMethod.<RuntimeException>rethrow(e.getCause());
    } catch (InterruptedException e) {
      if (future.getNumberOfDependents() == 0) {
        future.cancel(true);
      }
      throw e;
    }
  }

  private CompletableFuture<Object> callAsync(MethodCall call, StageConverter stages) {
    Executor caller = callerContext();
    Guard.AsyncWork<Object> work =
        attempt -> {
          try {
            return isPlain(call)
                ? startPlain(call, stages)
                : inContext(caller, () -> start(call, attempt, stages));
          } catch (Throwable failure) {
            return CompletableFuture.failedFuture(failure);
          }
        };
    if (fallbacks.isEmpty()) {
      return guard.get().callAsync(work);
    }
    return guard
        .get()
        .callAsync(
            work,
            new Fallback<>() {
              @Override
              public Object recover(Throwable failure) {
                return recoverAsync(failure).toCompletableFuture().join();
              }

              @Override
              public CompletionStage<Object> recoverAsync(Throwable failure) {
                try {
                  Object answer = inContext(caller, () -> GuardedMethod.recover(call, failure));
                  return stages.ofFallback(
                      Objects.requireNonNull(answer, "the fallback returned null"));
                } catch (Exception unhandled) {
                  return CompletableFuture.failedFuture(unhandled);
                }
              }
            });
  }

  private static CompletionStage<Object> startPlain(MethodCall call, StageConverter stages)
      throws Throwable {
    // Aspects look up the invocation in a thread-local, which a retry's thread lacks.
    Object result = ExposeInvocationInterceptor.INSTANCE.invoke(call.invocation().invocableClone());
    return stages.ofAttempt(Objects.requireNonNull(result, "the method returned null"), null);
  }

  /** The method may block before it returns its result, and so may a subscription. */
  private static CompletionStage<Object> start(
      MethodCall call, Attempt guards, StageConverter stages) throws Exception {
    MethodAttempt attempt = new MethodAttempt(call, guards);
    return attempt
        .control()
        .startBlocking(() ->
            stages.ofAttempt(
                Objects.requireNonNull(proceed(attempt), "the method returned null"), attempt));
  }

  /** Returns null if the guard carries the context itself. */
  private Executor callerContext() {
    return origin == Origin.BEAN ? CallerContext.capture() : null;
  }

  private static <R> R inContext(Executor caller, Callable<R> work) throws Exception {
    return caller == null ? work.call() : CallerContext.call(caller, work);
  }

  private static Object proceed(ProxyMethodInvocation invocation) {
    try {
      return invocation.invocableClone().proceed();
    } catch (Throwable failure) {
      throw GuardedMethod.<RuntimeException>rethrow(failure);
    }
  }

  private static Object proceed(MethodAttempt attempt) {
    try {
      return attempt.proceed();
    } catch (Throwable failure) {
      throw GuardedMethod.<RuntimeException>rethrow(failure);
    }
  }

  private static Object recover(MethodCall call, Throwable failure) {
    try {
      return call.recover(failure);
    } catch (Throwable unhandled) {
      throw GuardedMethod.<RuntimeException>rethrow(unhandled);
    }
  }

  /** Throws {@code failure} unchanged. A method may declare any {@code Throwable}. */
  @SuppressWarnings("unchecked")
  static <X extends Throwable> X rethrow(Throwable failure) throws X {
    throw (X) failure;
  }
}
