package io.quorate.spring;

import io.quorate.resilience.Attempt;
import io.quorate.resilience.judge.AttemptControl;
import io.quorate.resilience.judge.DiscardedResultCloser;
import java.util.HashSet;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.TimeoutException;
import org.aopalliance.intercept.MethodInvocation;
import org.springframework.aop.interceptor.ExposeInvocationInterceptor;

/**
 * One attempt of a guarded method. It keeps the guard and the method's other advice in agreement:
 * an attempt that the guard counts as failed leaves nothing, and one that has committed is the
 * last.
 */
final class MethodAttempt {
  private static final ThreadLocal<MethodAttempt> CURRENT = new ThreadLocal<>();

  private final MethodCall call;
  private final AttemptControl control;
  private final boolean hasTimeLimit;

  /** The attempt further out on this thread; null if none was running when this one began. */
  private MethodAttempt outer;

  /**
   * The exception of the method itself, as opposed to that of its advice; null if there is none.
   */
  private Throwable ownFailure;

  private boolean hasCommitted;

  /** The open declarative transactions that have begun within this attempt. */
  int ownTransactions;

  /** The names of the transactions that were rolled back when this attempt was abandoned. */
  final Set<String> interruptedTransactions = new HashSet<>();

  MethodAttempt(MethodCall call, Attempt attempt) {
    this.call = call;
    this.control = (AttemptControl) attempt;
    this.hasTimeLimit = attempt.remainingNanos() != Long.MAX_VALUE;
  }

  /** Returns the innermost attempt on this thread, or null. */
  static MethodAttempt current() {
    return CURRENT.get();
  }

  boolean isOf(MethodInvocation invocation) {
    return invocation.getMethod().equals(call.invocation().getMethod())
        && invocation.getThis() == call.invocation().getThis();
  }

  /** Returns whether this guard, or one further out, has abandoned the work of this thread. */
  boolean isAbandoned() {
    return control.isAbandoned() || (outer != null && outer.isAbandoned());
  }

  AttemptControl control() {
    return control;
  }

  Optional<MethodTransaction> transaction() {
    return call.advice().transaction();
  }

  /** Runs the method with a copy of the invocation, so that all inner advice runs again. */
  Object proceed() throws Throwable {
    MethodAttempt before = CURRENT.get();
    // Work that begins after an interrupt cleans up, and must be able to commit.
    outer = before == null || before.isAbandoned() ? null : before;
    CURRENT.set(this);
    try {
      // Aspects look up the invocation in a thread-local, which a retry's thread lacks.
      Object result =
          ExposeInvocationInterceptor.INSTANCE.invoke(call.invocation().invocableClone());
      if (hasTimeLimit && control.isAbandoned() && call.outcomeOf(result).isDone()) {
        // No transaction of this method has undone its work.
        control.forbidRetry();
      }
      return result;
    } catch (Throwable failure) {
      if (hasCommitted && failure != ownFailure) {
        answerWith(failure);
      }
      throw classified(failure);
    } finally {
      CURRENT.set(before);
    }
  }

  /** Keeps a failure that the caller has caused from the retries, the breaker and the fallback. */
  Throwable classified(Throwable failure) {
    if (SecurityRules.isDenial(failure) || call.hasInvalidArguments(failure)) {
      answerWith(failure);
    }
    return failure;
  }

  private void answerWith(Throwable failure) {
    control.countAsAnswered();
    call.answerWith(failure);
  }

  /** Runs the method itself, inside its transaction and its cache. */
  Object runMethod(MethodInvocation method) throws Throwable {
    call.noteValidArguments();
    MethodTransaction.Running running =
        transaction().flatMap(MethodTransaction::running).orElse(null);
    if (running != null && running.isJoined()) {
      control.forbidRetry();
    }
    Object result;
    try {
      result = method.proceed();
    } catch (Throwable failure) {
      ownFailure = failure;
      if (running != null) {
        settle(running, null, failure);
      }
      throw failure;
    }
    CompletableFuture<?> outcome = call.outcomeOf(result);
    boolean isInTime =
        running == null || !outcome.isDone() ? !isAbandoned() : settle(running, outcome);
    if (!isInTime) {
      throw discard(outcome, running);
    }
    if (running != null && !outcome.isDone()) {
      // The transaction ends now, so a later failure cannot undo it.
      if (running.isJoined()) {
        answerLater();
      } else {
        running.onCommit(this::answerLater);
      }
    }
    return result;
  }

  /** Makes the pending result of a method that may have written the answer of its call. */
  private void answerLater() {
    MethodTransaction transaction = transaction().orElseThrow();
    if (!transaction.isReadOnly()) {
      transaction.warnOfEarlyCommit();
      control.countAsAnswered();
      call.noteCommit();
    }
  }

  private boolean settle(MethodTransaction.Running running, CompletableFuture<?> outcome) {
    Object value;
    try {
      value = outcome.join();
    } catch (CompletionException | CancellationException e) {
      Throwable failure = e instanceof CompletionException ? e.getCause() : e;
      if (transaction().orElseThrow().rollsBackOn(failure)) {
        // Spring does not look into a Mono, or into a stage that is not a Future.
        running.setRollbackOnly();
      }
      return settle(running, null, failure);
    }
    return settle(running, value, null);
  }

  /** Decides whether the transaction may commit. Returns false if the time is up. */
  private boolean settle(MethodTransaction.Running running, Object value, Throwable failure) {
    if (isAbandoned() || !control.tryEndTimeLimit()) {
      running.setRollbackOnly();
      return false;
    }
    if (commitsOnPurpose(failure) || !control.isFailure(value, failure)) {
      running.onCommit(this::noteCommit);
    } else {
      running.setRollbackOnly();
    }
    return true;
  }

  private void noteCommit() {
    hasCommitted = !transaction().orElseThrow().isReadOnly();
    forbidRetryUnlessReadOnly();
  }

  /** Returns whether {@code noRollbackFor} turns this failure into the answer of the call. */
  boolean commitsOnPurpose(Throwable failure) {
    if (failure == null || !transaction().orElseThrow().commitsOnPurpose(failure)) {
      return false;
    }
    answerWith(failure);
    return true;
  }

  private void forbidRetryUnlessReadOnly() {
    if (!transaction().orElseThrow().isReadOnly()) {
      control.forbidRetry();
    }
  }

  /** Returns the exception that takes the place of a late result for the inner advice. */
  private RuntimeException discard(
      CompletableFuture<?> outcome, MethodTransaction.Running running) {
    if (running != null) {
      running.setRollbackOnly();
    } else if (outcome.isDone()) {
      control.forbidRetry();
    }
    outcome.thenAccept(DiscardedResultCloser::close);
    return lateResult();
  }

  static RuntimeException lateResult() {
    return new CompletionException(
        new TimeoutException("the method returned after a guard had abandoned its attempt"));
  }
}
