package io.quorate.spring;

import java.lang.reflect.Method;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import org.aopalliance.intercept.MethodInterceptor;
import org.aopalliance.intercept.MethodInvocation;
import org.springframework.aop.support.AopUtils;
import org.springframework.aop.support.StaticMethodMatcherPointcutAdvisor;
import org.springframework.transaction.NoTransactionException;
import org.springframework.transaction.TransactionStatus;
import org.springframework.transaction.interceptor.TransactionAspectSupport;

/**
 * Runs inside a listener's transaction, and lets it commit exactly if the message is acknowledged.
 * Spring alone would commit after a checked exception, and before a future has ended. The next
 * delivery would then repeat that part, or take it for the whole work.
 */
@SuppressWarnings("serial") // The proxies of listeners are never serialized.
final class ListenerTransactionAdvisor extends StaticMethodMatcherPointcutAdvisor {
  private final Method listener;

  ListenerTransactionAdvisor(Method listener, MethodTransaction transaction) {
    super((MethodInterceptor) call -> invoke(call, transaction));
    this.listener = listener;
  }

  @Override
  public boolean matches(Method method, Class<?> bean) {
    return AopUtils.getMostSpecificMethod(method, bean).equals(listener);
  }

  private static Object invoke(MethodInvocation call, MethodTransaction transaction)
      throws Throwable {
    TransactionStatus status;
    try {
      status = TransactionAspectSupport.currentTransactionStatus();
    } catch (NoTransactionException reactive) {
      // A reactive transaction ends with its Mono.
      return call.proceed();
    }
    if (!status.hasTransaction()) {
      return call.proceed();
    }
    try {
      Object result = call.proceed();
      CompletableFuture<?> outcome = outcomeOf(result);
      if (!outcome.isDone()) {
        throw new IllegalStateException(
            "the transaction would end before the result of the listener; return void, or set"
                + " readOnly = true: "
                + call.getMethod());
      } else if (outcome.isCompletedExceptionally()) {
        status.setRollbackOnly();
      } else if (status.isRollbackOnly()) {
        throw new IllegalStateException(
            "the listener's transaction is marked for rollback: " + call.getMethod());
      }
      return result;
    } catch (Throwable failure) {
      if (!transaction.commitsOnPurpose(failure)) {
        status.setRollbackOnly();
      }
      throw failure;
    }
  }

  private static CompletableFuture<?> outcomeOf(Object result) {
    if (result == null) {
      return CompletableFuture.allOf();
    }
    return (result instanceof CompletionStage ? ResultStyle.STAGE : ResultStyle.MONO)
        .outcomeOf(result);
  }
}
