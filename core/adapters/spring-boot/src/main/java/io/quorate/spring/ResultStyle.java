package io.quorate.spring;

import java.lang.reflect.Method;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Future;
import org.springframework.core.KotlinDetector;
import org.springframework.core.ReactiveAdapterRegistry;

/** The way in which a guarded method delivers its result. */
enum ResultStyle {
  BLOCKING,
  STAGE,
  MONO;

  /** Throws an {@link IllegalArgumentException} if a guard cannot see the method's outcome. */
  static ResultStyle of(Method method) {
    Class<?> type = method.getReturnType();
    if (KotlinDetector.isSuspendingFunction(method)) {
      throw new IllegalArgumentException(
          "the function must not suspend; call the guard from QuorateGuards in its body");
    }
    if (List.of(CompletionStage.class, CompletableFuture.class).contains(type)) {
      return STAGE;
    }
    if (isMono(method)) {
      return MONO;
    }
    if (Future.class.isAssignableFrom(type)
        || CompletionStage.class.isAssignableFrom(type)
        || ReactiveAdapterRegistry.getSharedInstance().getAdapter(type) != null) {
      throw new IllegalArgumentException(
          "an asynchronous method must return CompletionStage, CompletableFuture or Mono, returns "
              + type.getName());
    }
    return BLOCKING;
  }

  static boolean isMono(Method method) {
    return method.getReturnType().getName().equals("reactor.core.publisher.Mono");
  }

  /** Returns the outcome of a method that has returned {@code result}; it may be incomplete. */
  CompletableFuture<?> outcomeOf(Object result) {
    if (this == BLOCKING) {
      return CompletableFuture.completedFuture(result);
    }
    if (result == null) {
      return CompletableFuture.failedFuture(new NullPointerException("the method returned null"));
    }
    return this == STAGE
        ? ((CompletionStage<?>) result).toCompletableFuture()
        : MonoCalls.peek(result);
  }
}
