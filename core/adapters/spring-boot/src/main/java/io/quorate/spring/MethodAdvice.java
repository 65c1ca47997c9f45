package io.quorate.spring;

import java.lang.reflect.Method;
import java.util.List;
import java.util.Optional;
import org.aopalliance.intercept.MethodInterceptor;
import org.springframework.aop.Advisor;

/**
 * The other advice of one guarded method, in the real order of its proxy.
 *
 * @param accessChecks the interceptors of Spring Security that lie inside the guard
 * @param validators the interceptors that validate arguments inside the guard
 * @param transaction the method's transaction, if it lies inside the guard
 * @param seesMethodEnd whether an {@link AttemptEndAdvisor} applies
 * @param isAsync whether the guard runs on a thread of {@code @Async}, which may block
 */
record MethodAdvice(
    List<MethodInterceptor> accessChecks,
    List<MethodInterceptor> validators,
    Optional<MethodTransaction> transaction,
    boolean seesMethodEnd,
    boolean isAsync) {

  static MethodAdvice of(List<Advisor> advisors, Method method, Class<?> bean) {
    int guard = advisors.stream().map(ProxyAdvice::of).toList().indexOf(ProxyAdvice.GUARD);
    List<Advisor> inner = advisors.subList(guard + 1, advisors.size());
    List<MethodInterceptor> transactions = ProxyAdvice.TRANSACTION.in(inner);
    return new MethodAdvice(
        ProxyAdvice.SECURITY.in(inner),
        ProxyAdvice.VALIDATION.in(inner),
        transactions.isEmpty()
            ? Optional.empty()
            : MethodTransaction.of(transactions.get(0), method, bean),
        !ProxyAdvice.ATTEMPT_END.in(inner).isEmpty(),
        !ProxyAdvice.ASYNC.in(advisors.subList(0, guard + 1)).isEmpty());
  }

  /** Returns whether attempts need no supervision, provided that they have no time limit. */
  boolean isPlain() {
    return !seesMethodEnd && validators.isEmpty() && !isAsync;
  }
}
