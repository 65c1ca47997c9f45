package io.quorate.spring;

import java.lang.reflect.Method;
import java.util.Arrays;
import java.util.List;
import org.aopalliance.intercept.MethodInterceptor;
import org.springframework.aop.Advisor;
import org.springframework.aop.PointcutAdvisor;
import org.springframework.aop.framework.Advised;

/**
 * The kinds of advice that affect a guard. They are recognized by name, since any may be absent.
 */
enum ProxyAdvice {
  GUARD(GuardAdvisor.class.getName()),
  ATTEMPT_END(AttemptEndAdvisor.class.getName()),
  JOINED_TRANSACTION("io.quorate.spring.JoinedTransactionAdvisor"),
  SECURITY("org.springframework.security."),
  TRANSACTION("org.springframework.transaction.interceptor.TransactionInterceptor"),
  CACHE(
      "org.springframework.cache.interceptor.CacheInterceptor",
      "org.springframework.cache.jcache.interceptor.JCacheInterceptor"),
  VALIDATION("org.springframework.validation.beanvalidation.MethodValidationInterceptor"),
  ASYNC("org.springframework.aop.interceptor.AsyncExecutionInterceptor"),
  OTHER;

  @SuppressWarnings("ImmutableEnumChecker") // The list is immutable.
  private final List<String> prefixes;

  ProxyAdvice(String... prefixes) {
    this.prefixes = List.of(prefixes);
  }

  static ProxyAdvice of(Advisor advisor) {
    // Spring Security creates its advice on demand, which must not happen during the start.
    ProxyAdvice kind = of(advisor.getClass());
    return kind == OTHER ? of(advisor.getAdvice().getClass()) : kind;
  }

  private static ProxyAdvice of(Class<?> advice) {
    for (Class<?> type = advice; type != null; type = type.getSuperclass()) {
      for (ProxyAdvice kind : values()) {
        if (kind.prefixes.stream().anyMatch(type.getName()::startsWith)) {
          return kind;
        }
      }
    }
    return OTHER;
  }

  /** Returns the advisors of these kinds that apply to {@code method}, the outermost first. */
  static List<Advisor> around(Method method, Class<?> bean, Object proxy) {
    if (!(proxy instanceof Advised advised)) {
      throw new IllegalStateException("@Guarded on " + method + ": the proxy must not be opaque");
    }
    return Arrays.stream(advised.getAdvisors())
        .filter(advisor -> of(advisor) != OTHER && applies(advisor, method, bean))
        .filter(advisor -> advisor.getAdvice() instanceof MethodInterceptor)
        .toList();
  }

  static boolean applies(Advisor advisor, Method method, Class<?> bean) {
    return !(advisor instanceof PointcutAdvisor selective)
        || selective.getPointcut().getMethodMatcher().matches(method, bean);
  }

  /** Returns the interceptors of this kind among {@code advisors}. */
  List<MethodInterceptor> in(List<Advisor> advisors) {
    return advisors.stream()
        .filter(advisor -> of(advisor) == this)
        .map(advisor -> (MethodInterceptor) advisor.getAdvice())
        .toList();
  }
}
