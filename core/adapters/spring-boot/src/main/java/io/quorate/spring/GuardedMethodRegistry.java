package io.quorate.spring;

import io.quorate.resilience.Guard;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.lang.reflect.Proxy;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.aop.framework.AopInfrastructureBean;
import org.springframework.aop.support.AopUtils;
import org.springframework.beans.factory.ListableBeanFactory;
import org.springframework.beans.factory.SmartInitializingSingleton;
import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.core.MethodClassKey;
import org.springframework.core.PriorityOrdered;
import org.springframework.core.annotation.AnnotatedElementUtils;
import org.springframework.util.ClassUtils;
import org.springframework.util.ReflectionUtils;

/**
 * Finds the guard and the fallback of each {@link Guarded} method. Checks all beans while the
 * application starts, so that no mistake waits for the first failed call. Thread-safe.
 */
final class GuardedMethodRegistry
    implements BeanPostProcessor, SmartInitializingSingleton, PriorityOrdered {
  private static final Logger log = LoggerFactory.getLogger(GuardedMethodRegistry.class);

  private final ListableBeanFactory beans;
  private final Set<Class<?>> checked = ConcurrentHashMap.newKeySet();
  private final Map<MethodClassKey, GuardedMethod> methods = new ConcurrentHashMap<>();

  GuardedMethodRegistry(ListableBeanFactory beans) {
    this.beans = beans;
  }

  /** Returns the guarded form of an annotated method of the class {@code bean}. */
  GuardedMethod get(Method method, Class<?> bean) {
    MethodClassKey key = new MethodClassKey(method, bean);
    GuardedMethod known = methods.get(key);
    if (known == null) {
      known = resolve(AopUtils.getMostSpecificMethod(method, bean), ClassUtils.getUserClass(bean));
      methods.put(key, known);
    }
    return known;
  }

  /** Also receives the products of a {@code FactoryBean}, such as generated clients. */
  @Override
  public Object postProcessAfterInitialization(Object bean, String name) {
    if (!(bean instanceof AopInfrastructureBean)) {
      check(ClassUtils.getUserClass(bean));
    }
    return bean;
  }

  /** Runs before Spring wraps a bean in a proxy. */
  @Override
  public int getOrder() {
    return LOWEST_PRECEDENCE;
  }

  /** Checks the lazy and scoped beans, as far as their definitions name their classes. */
  @Override
  public void afterSingletonsInstantiated() {
    for (String name : beans.getBeanNamesForType(Object.class, true, false)) {
      Class<?> type = beans.getType(name, false);
      if (type != null && !Modifier.isAbstract(type.getModifiers())) {
        check(ClassUtils.getUserClass(type));
      }
    }
  }

  private void check(Class<?> bean) {
    if (bean.getName().startsWith("org.springframework.") || checked.contains(bean)) {
      return;
    }
    for (Method method : methodsOf(bean)) {
      if (AnnotatedElementUtils.hasAnnotation(method, Guarded.class)) {
        get(method, bean);
      }
    }
    checked.add(bean);
  }

  private static Method[] methodsOf(Class<?> bean) {
    try {
      return ReflectionUtils.getUniqueDeclaredMethods(bean, ReflectionUtils.USER_DECLARED_METHODS);
    } catch (IllegalStateException | LinkageError e) {
      // A bean of another library may have methods whose types are optional.
      log.debug("methods of a bean cannot be read class={}", bean.getName(), e);
      return new Method[0];
    }
  }

  private GuardedMethod resolve(Method method, Class<?> bean) {
    Guarded annotation = AnnotatedElementUtils.findMergedAnnotation(method, Guarded.class);
    try {
      requireInterceptable(method, bean);
      if (!annotation.fallback().isEmpty()) {
        requireAccessCheckFirst(method, bean);
      }
      Guard guard = beans.getBean(QuorateGuards.class).get(annotation.value());
      if (!beans.containsBeanDefinition(GuardAdvisor.BEAN)) {
        throw new IllegalArgumentException(
            "quorate.guards was set after Spring had read its configuration classes; set it"
                + " earlier");
      }
      return new GuardedMethod(
          method,
          guard,
          Optional.of(annotation.fallback())
              .filter(name -> !name.isEmpty())
              .map(name -> new FallbackMethods(bean, method, name)));
    } catch (IllegalArgumentException e) {
      throw new IllegalStateException(
          "@Guarded on %s.%s(%s): %s"
              .formatted(
                  bean.getName(),
                  method.getName(),
                  FallbackMethods.parameterNames(method),
                  e.getMessage()),
          e);
    }
  }

  /** An open breaker would call the fallback for a caller whose rights were never checked. */
  private void requireAccessCheckFirst(Method method, Class<?> bean) {
    if (SecurityRules.restrict(method, bean)
        && GuardAdvisor.orderIn(beans) <= SecurityRules.LAST_ORDER) {
      throw new IllegalArgumentException(
          "the fallback could bypass the security annotation, because transactions are ordered"
              + " before Spring Security; move @Guarded to a bean that this method calls");
    }
  }

  private static void requireInterceptable(Method method, Class<?> bean) {
    if (Proxy.isProxyClass(bean) || ClassUtils.isLambdaClass(bean)) {
      // Spring proxies the interfaces of such a bean, for example of an HTTP client.
      return;
    }
    int obstacles = method.getModifiers() & (Modifier.PRIVATE | Modifier.STATIC | Modifier.FINAL);
    if (obstacles != 0) {
      throw new IllegalArgumentException(
          "the method must not be " + Modifier.toString(obstacles) + ": no proxy can intercept it");
    }
    if (Modifier.isFinal(bean.getModifiers())) {
      throw new IllegalArgumentException("the class must not be final: no proxy can extend it");
    }
  }
}
