package io.quorate.spring;

import java.lang.reflect.Method;
import java.util.Arrays;
import java.util.List;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.aop.Advisor;
import org.springframework.aop.framework.Advised;
import org.springframework.beans.factory.config.SmartInstantiationAwareBeanPostProcessor;
import org.springframework.util.ReflectionUtils;

/**
 * Completes the finished proxies of an application with guards, where an order cannot express the
 * place of an advisor. This processor has no order, so it runs after those that create proxies.
 */
final class ProxyAdviceArranger implements SmartInstantiationAwareBeanPostProcessor {
  private static final Logger log = LoggerFactory.getLogger(ProxyAdviceArranger.class);

  /** Beans in a circular reference get their proxies here. */
  @Override
  public Object getEarlyBeanReference(Object bean, String name) {
    return postProcessAfterInitialization(bean, name);
  }

  @Override
  public Object postProcessAfterInitialization(Object bean, String name) {
    if (bean instanceof Advised proxy && proxy.getTargetClass() != null) {
      for (Advisor advisor : proxy.getAdvisors()) {
        if (ProxyAdvice.of(advisor) == ProxyAdvice.CACHE) {
          moveInsideSecurity(advisor, proxy, name);
        }
      }
      List<Advisor> advisors = List.of(proxy.getAdvisors());
      if (!ProxyAdvice.TRANSACTION.in(advisors).isEmpty()
          && ProxyAdvice.JOINED_TRANSACTION.in(advisors).isEmpty()
          && !proxy.isFrozen()) {
        proxy.addAdvisor(new JoinedTransactionAdvisor(advisors));
      }
      if (!ProxyAdvice.GUARD.in(advisors).isEmpty()
          && ProxyAdvice.ATTEMPT_END.in(advisors).isEmpty()) {
        proxy.addAdvisor(new AttemptEndAdvisor(advisors));
      }
    }
    return bean;
  }

  /** A cache that precedes an access check would answer callers whose rights are never checked. */
  private static void moveInsideSecurity(Advisor cache, Advised proxy, String name) {
    Advisor[] advisors = proxy.getAdvisors();
    int place = proxy.indexOf(cache);
    for (int inner = advisors.length - 1; inner > place; inner--) {
      if (ProxyAdvice.of(advisors[inner]) == ProxyAdvice.SECURITY
          && shareMethod(cache, advisors[inner], proxy.getTargetClass())) {
        List<Advisor> between = List.of(advisors).subList(place, inner + 1);
        if (ProxyAdvice.GUARD.in(between).isEmpty()) {
          proxy.removeAdvisor(place);
          proxy.addAdvisor(inner, cache);
        } else {
          moveChecksBefore(cache, between, proxy);
        }
        log.warn(
            "caching was ordered before Spring Security, and now follows it; give @EnableCaching a"
                + " higher order than the access checks bean={}",
            name);
        return;
      }
    }
  }

  /** Leaves the cache outside the guard, so that hits are served while the breaker is open. */
  private static void moveChecksBefore(Advisor cache, List<Advisor> inner, Advised proxy) {
    for (Advisor advisor : inner) {
      if (ProxyAdvice.of(advisor) == ProxyAdvice.SECURITY) {
        proxy.removeAdvisor(advisor);
        proxy.addAdvisor(proxy.indexOf(cache), advisor);
      }
    }
  }

  private static boolean shareMethod(Advisor one, Advisor other, Class<?> bean) {
    Method[] methods =
        ReflectionUtils.getUniqueDeclaredMethods(bean, ReflectionUtils.USER_DECLARED_METHODS);
    return Arrays.stream(methods)
        .anyMatch(method ->
            ProxyAdvice.applies(one, method, bean) && ProxyAdvice.applies(other, method, bean));
  }
}
