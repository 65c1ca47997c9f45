package io.quorate.spring;

import java.lang.reflect.Method;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicBoolean;
import org.aopalliance.intercept.MethodInterceptor;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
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
  private static final Logger log = LoggerFactory.getLogger(MethodTransaction.class);

  private final TransactionAttribute rules;
  private final Method method;
  private final AtomicBoolean hasWarned = new AtomicBoolean();

  private MethodTransaction(TransactionAttribute rules, Method method) {
    this.rules = rules;
    this.method = method;
  }

  static Optional<MethodTransaction> of(MethodInterceptor advice, Method method, Class<?> bean) {
    TransactionAttributeSource source =
        ((TransactionAspectSupport) advice).getTransactionAttributeSource();
    return Optional.ofNullable(source == null ? null : source.getTransactionAttribute(method, bean))
        .map(rules -> new MethodTransaction(rules, method));
  }

  void warnOfEarlyCommit() {
    if (!hasWarned.getAndSet(true)) {
      log.warn(
          "a transaction ends before the result of its guarded method, so the call gets no retry"
              + " and no fallback; if the method writes nothing, set readOnly = true method={}",
          method);
    }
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
