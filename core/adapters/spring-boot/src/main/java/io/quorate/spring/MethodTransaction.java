package io.quorate.spring;

import java.lang.reflect.Method;
import java.util.Optional;
import org.aopalliance.intercept.MethodInterceptor;
import org.springframework.core.Ordered;
import org.springframework.transaction.TransactionDefinition;
import org.springframework.transaction.TransactionStatus;
import org.springframework.transaction.interceptor.NoRollbackRuleAttribute;
import org.springframework.transaction.interceptor.RuleBasedTransactionAttribute;
import org.springframework.transaction.interceptor.TransactionAspectSupport;
import org.springframework.transaction.interceptor.TransactionAttribute;
import org.springframework.transaction.interceptor.TransactionAttributeSource;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/** The transaction of one guarded method. It is used only if Spring's transactions are present. */
final class MethodTransaction {
  private final TransactionAttribute rules;

  private MethodTransaction(TransactionAttribute rules) {
    this.rules = rules;
  }

  static Optional<MethodTransaction> of(MethodInterceptor advice, Method method, Class<?> bean) {
    TransactionAttributeSource source =
        ((TransactionAspectSupport) advice).getTransactionAttributeSource();
    return Optional.ofNullable(source == null ? null : source.getTransactionAttribute(method, bean))
        .map(MethodTransaction::new);
  }

  boolean isReadOnly() {
    return rules.isReadOnly();
  }

  /** Returns whether the method joins a transaction of its caller, if there is one. */
  boolean joinsCaller() {
    int propagation = rules.getPropagationBehavior();
    return propagation == TransactionDefinition.PROPAGATION_REQUIRED
        || propagation == TransactionDefinition.PROPAGATION_SUPPORTS
        || propagation == TransactionDefinition.PROPAGATION_MANDATORY;
  }

  boolean rollsBackOn(Throwable failure) {
    return rules.rollbackOn(failure);
  }

  /** Returns whether {@code noRollbackFor} asks for a commit after {@code failure}. */
  boolean commitsOnPurpose(Throwable failure) {
    return !rules.rollbackOn(failure)
        && rules instanceof RuleBasedTransactionAttribute listed
        && listed.getRollbackRules().stream()
            .anyMatch(
                rule -> rule instanceof NoRollbackRuleAttribute && rule.getDepth(failure) >= 0);
  }

  /**
   * Returns the transaction that Spring has just entered for the method, if there is a real one.
   */
  Optional<Running> running() {
    return Optional.of(TransactionAspectSupport.currentTransactionStatus())
        .filter(TransactionStatus::hasTransaction)
        .map(Running::new);
  }

  /** The transaction of one attempt. */
  record Running(TransactionStatus status) {
    /** Returns whether a rollback would also undo the work of the caller. */
    boolean isJoined() {
      return !status.isNewTransaction() && !status.hasSavepoint();
    }

    void setRollbackOnly() {
      status.setRollbackOnly();
    }

    /** Runs {@code action} once the method's own transaction has committed. */
    void onCommit(Runnable action) {
      if (status.isNewTransaction()
          && TransactionSynchronizationManager.isSynchronizationActive()) {
        TransactionSynchronizationManager.registerSynchronization(
            new TransactionSynchronization() {
              /** A callback that throws keeps the later ones from running. */
              @Override
              public int getOrder() {
                return Ordered.HIGHEST_PRECEDENCE;
              }

              @Override
              public void afterCommit() {
                action.run();
              }
            });
      }
    }
  }
}
