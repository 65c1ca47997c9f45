package io.quorate.spring;

import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.transaction.ConfigurableTransactionManager;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.transaction.TransactionExecution;
import org.springframework.transaction.TransactionExecutionListener;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/**
 * Rolls back any transaction that a guard's time limit has interrupted, such as that of a bean
 * which the guarded method calls. A transaction that begins after the interrupt, for example to
 * record the failure, commits as usual, unless it repeats the interrupted method through
 * {@code @Retryable}.
 */
final class LateCommitBlocker implements BeanPostProcessor {
  private static final String SPRING_RETRY_CLASSES = "org[.]springframework[.](core[.])?retry[.].*";

  @Override
  public Object postProcessAfterInitialization(Object bean, String name) {
    if (bean instanceof PlatformTransactionManager
        && bean instanceof ConfigurableTransactionManager manager) {
      manager.addListener(new BeginListener());
    }
    return bean;
  }

  private static final class BeginListener implements TransactionExecutionListener {
    @Override
    public void afterBegin(TransactionExecution transaction, Throwable failure) {
      MethodAttempt attempt = MethodAttempt.current();
      if (attempt != null
          && failure == null
          && transaction.isNewTransaction()
          && TransactionSynchronizationManager.isSynchronizationActive()) {
        boolean beginsLate = attempt.isAbandoned();
        TransactionSynchronizationManager.registerSynchronization(
            new CommitCheck(
                attempt,
                transaction.getTransactionName(),
                beginsLate,
                Thread.currentThread().isInterrupted()));
      }
    }
  }

  /** An interrupt that is pending when a transaction begins may still strike within it. */
  private record CommitCheck(
      MethodAttempt attempt, String name, boolean beganLate, boolean wasInterruptPending)
      implements TransactionSynchronization {
    @Override
    public void afterCompletion(int status) {
      if (status != STATUS_COMMITTED && wasStruck()) {
        attempt.interruptedTransactions.add(name);
      }
    }

    /** A cleanup may use the interrupted method too. Spring has no API that shows a retry. */
    private static boolean isRetry() {
      return StackWalker.getInstance()
          .walk(frames ->
              frames.anyMatch(frame -> frame.getClassName().matches(SPRING_RETRY_CLASSES)));
    }

    private boolean wasStruck() {
      return beganLate
          ? wasInterruptPending && !Thread.currentThread().isInterrupted()
          : attempt.isAbandoned();
    }

    @Override
    public void beforeCommit(boolean readOnly) {
      if (wasStruck() || (attempt.interruptedTransactions.contains(name) && isRetry())) {
        // After a TransactionException, Spring would assume that the commit itself has failed.
        throw new IllegalStateException(
            "the transaction is rolled back, because a guard has abandoned its attempt");
      }
    }
  }
}
