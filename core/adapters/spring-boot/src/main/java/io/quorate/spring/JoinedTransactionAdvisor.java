package io.quorate.spring;

import java.lang.reflect.Method;
import java.util.List;
import org.aopalliance.intercept.MethodInterceptor;
import org.aopalliance.intercept.MethodInvocation;
import org.springframework.aop.Advisor;
import org.springframework.aop.support.StaticMethodMatcherPointcutAdvisor;
import org.springframework.core.ReactiveAdapterRegistry;
import org.springframework.transaction.TransactionStatus;
import org.springframework.transaction.interceptor.TransactionAspectSupport;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/**
 * Marks a joined transaction rollback-only if a guard interrupts a transactional bean within it.
 * Spring would commit the bean's partial work, because {@link InterruptedException} is checked.
 * {@link LateCommitBlocker} covers the transactions that begin within an attempt.
 */
@SuppressWarnings("serial") // Proxies with guards are never serialized.
final class JoinedTransactionAdvisor extends StaticMethodMatcherPointcutAdvisor {
  private final List<Advisor> transactions;

  JoinedTransactionAdvisor(List<Advisor> others) {
    super((MethodInterceptor) JoinedTransactionAdvisor::invoke);
    transactions =
        others.stream().filter(each -> ProxyAdvice.of(each) == ProxyAdvice.TRANSACTION).toList();
  }

  @Override
  public boolean matches(Method method, Class<?> bean) {
    return transactions.stream().anyMatch(advisor -> ProxyAdvice.applies(advisor, method, bean));
  }

  private static Object invoke(MethodInvocation call) throws Throwable {
    MethodAttempt attempt = MethodAttempt.current();
    // Work that begins after an interrupt cleans up, and reactive transactions use no thread.
    if (attempt == null
        || attempt.isAbandoned()
        || ReactiveAdapterRegistry.getSharedInstance().getAdapter(call.getMethod().getReturnType())
            != null
        || !TransactionSynchronizationManager.isActualTransactionActive()) {
      return call.proceed();
    }
    TransactionStatus status = TransactionAspectSupport.currentTransactionStatus();
    boolean isJoined = new MethodTransaction.Running(status).isJoined();
    attempt.ownTransactions += isJoined ? 0 : 1;
    try {
      return call.proceed();
    } finally {
      attempt.ownTransactions -= isJoined ? 0 : 1;
      if (attempt.isAbandoned()
          && attempt.ownTransactions == 0
          && isJoined
          && !status.isReadOnly()) {
        status.setRollbackOnly();
        attempt.control().forbidRetry();
      }
    }
  }
}
