package io.quorate.spring;

import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.springframework.aop.ProxyMethodInvocation;

/** The state that the attempts and the fallback of one call share. */
final class MethodCall {
  private final ProxyMethodInvocation invocation;
  private final ResultStyle style;
  private final MethodAdvice advice;
  private final Optional<FallbackMethods> fallbacks;

  /** True if the guard waits for the result on the thread of {@code @Async}. */
  private boolean awaitsResult;

  /** An exception that reaches the caller unchanged; null if there is none. */
  private volatile Throwable answer;

  /** True once the method has run. It may then have changed its arguments. */
  private volatile boolean hasValidArguments;

  /** True if a transaction has ended before the result, which no fallback may then replace. */
  private volatile boolean hasCommitted;

  MethodCall(
      ProxyMethodInvocation invocation,
      ResultStyle style,
      MethodAdvice advice,
      Optional<FallbackMethods> fallbacks) {
    this.invocation = invocation;
    this.style = style;
    this.advice = advice;
    this.fallbacks = fallbacks;
  }

  ProxyMethodInvocation invocation() {
    return invocation;
  }

  ResultStyle style() {
    return style;
  }

  MethodAdvice advice() {
    return advice;
  }

  void answerWith(Throwable failure) {
    answer = failure;
  }

  void awaitResult() {
    awaitsResult = true;
  }

  void noteValidArguments() {
    hasValidArguments = true;
  }

  void noteCommit() {
    hasCommitted = true;
  }

  /** Returns the outcome of the method. Spring takes null from {@code @Async} as a success. */
  CompletableFuture<?> outcomeOf(Object result) {
    return result == null && awaitsResult
        ? CompletableFuture.completedFuture(null)
        : style.outcomeOf(result);
  }

  private Optional<Throwable> violation() {
    return hasValidArguments
        ? Optional.empty()
        : ArgumentValidation.violationOf(invocation, advice.validators());
  }

  /** Returns whether {@code failure} rejects the arguments of this call, not a result. */
  boolean hasInvalidArguments(Throwable failure) {
    return !advice.validators().isEmpty()
        && ArgumentValidation.isViolation(failure)
        && violation().isPresent();
  }

  /**
   * Returns the answer of the fallback, or throws. The method's validation and access checks apply
   * to the fallback too, since a refused call has not reached them.
   */
  Object recover(Throwable failure) throws Throwable {
    if (hasCommitted || isAnswer(failure) || SecurityRules.isDenial(failure)) {
      throw failure;
    }
    return AdvisedInvocation.around(
            invocation,
            advice.accessChecks(),
            checked -> {
              Optional<Throwable> violation = violation();
              if (violation.isPresent()) {
                throw violation.get();
              }
              return fallbacks.orElseThrow().recover(invocation, checked.getArguments(), failure);
            })
        .proceed();
  }

  /** The guard removes the wrappers of futures from an exception. */
  private boolean isAnswer(Throwable failure) {
    Throwable known = answer;
    return known != null && (known == failure || known.getCause() == failure);
  }
}
