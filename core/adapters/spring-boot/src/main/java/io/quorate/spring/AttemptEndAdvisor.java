package io.quorate.spring;

import java.lang.reflect.Method;
import java.util.List;
import org.aopalliance.intercept.MethodInterceptor;
import org.aopalliance.intercept.MethodInvocation;
import org.springframework.aop.Advisor;
import org.springframework.aop.support.AopUtils;
import org.springframework.aop.support.StaticMethodMatcherPointcutAdvisor;
import org.springframework.core.annotation.AnnotatedElementUtils;

/**
 * The innermost advice of a guarded method that has a transaction, a cache or validation. It sees
 * the end of an attempt before they do, so that a failed attempt is neither committed nor cached.
 */
@SuppressWarnings("serial") // Proxies with guards are never serialized.
final class AttemptEndAdvisor extends StaticMethodMatcherPointcutAdvisor {
  /** The advisors of the proxy that keep the effect of a call, or validate it. */
  private final List<Advisor> keeping;

  AttemptEndAdvisor(List<Advisor> others) {
    super((MethodInterceptor) AttemptEndAdvisor::invoke);
    keeping =
        others.stream()
            .filter(advisor ->
                List.of(ProxyAdvice.TRANSACTION, ProxyAdvice.CACHE, ProxyAdvice.VALIDATION)
                    .contains(ProxyAdvice.of(advisor)))
            .toList();
  }

  @Override
  public boolean matches(Method method, Class<?> bean) {
    return AnnotatedElementUtils.hasAnnotation(
            AopUtils.getMostSpecificMethod(method, bean), Guarded.class)
        && keeping.stream().anyMatch(advisor -> ProxyAdvice.applies(advisor, method, bean));
  }

  private static Object invoke(MethodInvocation call) throws Throwable {
    MethodAttempt attempt = MethodAttempt.current();
    if (attempt != null && attempt.isOf(call)) {
      return attempt.runMethod(call);
    }
    // Reactive advice calls the method only after the subscription, and on any thread.
    return ResultStyle.isMono(call.getMethod())
        ? MonoCalls.judgedBySubscriber(call)
        : call.proceed();
  }
}
