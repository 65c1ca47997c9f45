package io.quorate.spring;

import io.quorate.resilience.Guard;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.lang.reflect.Proxy;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;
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
import org.springframework.util.function.SingletonSupplier;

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
      requireNoCycle(List.of(method), bean);
      GuardedMethod guarded = withGuard(method, annotation.value(), fallbacksOf(method, bean));
      if (!beans.containsBeanDefinition(GuardAdvisor.BEAN)) {
        throw new IllegalArgumentException(
            "the guard was set after Spring had read its configuration classes; set it earlier");
      }
      return guarded;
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

  /** The settings come first. A bean is fetched later, since it may depend on the guarded one. */
  private GuardedMethod withGuard(Method method, String name, Optional<FallbackMethods> fallbacks) {
    QuorateGuards settings = beans.getBean(QuorateGuards.class);
    if (!settings.has(name) && beans.containsBean(name) && beans.isTypeMatch(name, Guard.class)) {
      Supplier<Guard> bean = SingletonSupplier.of(() -> beans.getBean(name, Guard.class));
      return new GuardedMethod(method, bean, GuardedMethod.Origin.BEAN, fallbacks);
    }
    if (!settings.has(name)) {
      throw new IllegalArgumentException(
          settings.describeMissing(name) + ", and no Guard bean has that name");
    }
    Guard guard = settings.get(name);
    GuardedMethod.Origin origin =
        settings.hasTimeLimit(name)
            ? GuardedMethod.Origin.LIMITED_SETTINGS
            : GuardedMethod.Origin.UNLIMITED_SETTINGS;
    return new GuardedMethod(method, () -> guard, origin, fallbacks);
  }

  private Optional<FallbackMethods> fallbacksOf(Method method, Class<?> bean) {
    return Optional.ofNullable(AnnotatedElementUtils.findMergedAnnotation(method, Guarded.class))
        .map(Guarded::fallback)
        .filter(name -> !name.isEmpty())
        .map(name -> new FallbackMethods(bean, method, name, this));
  }

  /** Follows the guarded fallbacks of the last method of {@code path}. */
  private void requireNoCycle(List<Method> path, Class<?> bean) {
    Method last = path.get(path.size() - 1);
    for (Method next : fallbacksOf(last, bean).map(FallbackMethods::all).orElse(List.of())) {
      List<Method> longer = Stream.concat(path.stream(), Stream.of(next)).toList();
      if (path.contains(next)) {
        throw new IllegalArgumentException(
            "the fallbacks must not form a cycle, but do: "
                + longer.stream().map(Method::getName).collect(Collectors.joining(" -> ")));
      }
      requireNoCycle(longer, bean);
    }
  }

  private static boolean isOfInterface(Method method, Class<?> bean) {
    return ClassUtils.getAllInterfacesForClassAsSet(bean).stream()
        .anyMatch(type -> ClassUtils.hasMethod(type, method));
  }

  private static void requireInterceptable(Method method, Class<?> bean) {
    if (Proxy.isProxyClass(bean) || ClassUtils.isLambdaClass(bean)) {
      // Spring proxies the interfaces of such a bean, for example of an HTTP client.
      return;
    }
    if (Modifier.isFinal(bean.getModifiers()) && isOfInterface(method, bean)) {
      // A JDK proxy can intercept it. Spring itself refuses to extend the class.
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
