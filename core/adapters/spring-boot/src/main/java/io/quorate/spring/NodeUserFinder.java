package io.quorate.spring;

import static java.util.Objects.requireNonNullElse;

import io.quorate.core.Environment;
import java.lang.reflect.Modifier;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.Collections;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.Executor;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.aop.framework.AopProxyUtils;
import org.springframework.beans.factory.DisposableBean;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.beans.factory.support.AbstractBeanDefinition;
import org.springframework.beans.factory.support.RootBeanDefinition;
import org.springframework.util.ClassUtils;
import org.springframework.util.ReflectionUtils;

/**
 * Finds the application's beans that may use the node while Spring destroys them. Such beans take a
 * last lock, acknowledge a last batch or stop their own worker. Used once, by one thread.
 */
final class NodeUserFinder {
  private static final Logger log = LoggerFactory.getLogger(NodeUserFinder.class);
  private static final List<String> COMPONENT_PACKAGES =
      List.of("io.quorate.consensus.", "io.quorate.replication.", "io.quorate.core.pubsub.");

  /** Enough for a service whose repository has a lambda that holds a store. */
  private static final int COMPONENT_DEPTH = 3;

  /** A larger collection holds data, not beans. */
  private static final int MAX_ELEMENTS = 32;

  private final ConfigurableListableBeanFactory beans;
  private final Set<String> dependents = new LinkedHashSet<>();

  private NodeUserFinder(ConfigurableListableBeanFactory beans) {
    this.beans = beans;
  }

  /**
   * Returns the names of the beans with a destroy method that depend on the node, or are newer than
   * the node and may use it. An older bean outlives the node, even if a listener refers to it.
   */
  static List<String> find(ConfigurableListableBeanFactory beans) {
    NodeUserFinder finder = new NodeUserFinder(beans);
    List<String> nodes = List.of(beans.getBeanNamesForType(Environment.class, false, false));
    nodes.forEach(finder::visitDependents);
    List<String> users = new ArrayList<>();
    boolean isNewer = false;
    for (String name : beans.getSingletonNames()) {
      isNewer |= nodes.contains(name);
      Object bean = target(beans, name);
      if (needsDestruction(beans, name)
          && (finder.dependents.contains(name) || (isNewer && mayUseNode(bean)))) {
        users.add(name);
      }
    }
    // Spring destroys the newest bean first.
    Collections.reverse(users);
    return users;
  }

  /** The last tasks of an executor may use the node too. */
  private static boolean mayUseNode(Object bean) {
    return reaches(bean, NodeUserFinder::isComponent, COMPONENT_DEPTH)
        || reaches(bean, Executor.class::isInstance, 1);
  }

  /** Returns the singleton without its proxy, or null if {@code name} has another scope. */
  static Object target(ConfigurableListableBeanFactory beans, String name) {
    Object bean = beans.getSingleton(name);
    return bean == null ? null : requireNonNullElse(AopProxyUtils.getSingletonTarget(bean), bean);
  }

  /** Returns whether {@code name} comes from a {@code @Bean} method of {@code configuration}. */
  static boolean isDeclaredBy(
      ConfigurableListableBeanFactory beans, String configuration, String name) {
    return beans.containsBeanDefinition(name)
        && configuration.equals(beans.getMergedBeanDefinition(name).getFactoryBeanName());
  }

  /** Returns whether {@code name} is a singleton of the application with a destroy method. */
  static boolean needsDestruction(ConfigurableListableBeanFactory beans, String name) {
    Object bean = target(beans, name);
    return bean != null && !isOfLibrary(bean) && hasDestroyMethod(beans, name, bean);
  }

  private void visitDependents(String used) {
    for (String name : beans.getDependentBeans(used)) {
      // A connection pool does not use the node just because its configuration class does.
      boolean uses = !isDeclaredBy(beans, used, name) || isOfLibrary(target(beans, name));
      if (uses && dependents.add(name)) {
        visitDependents(name);
      }
    }
  }

  /** Searches {@code object} and up to {@code depth} levels of its fields. */
  private static boolean reaches(Object object, Predicate<Object> wanted, int depth) {
    if (object == null || wanted.test(object)) {
      return object != null;
    }
    return depth > 0
        && fieldValues(object).stream()
            .flatMap(NodeUserFinder::withElements)
            .anyMatch(value -> reaches(value, wanted, depth - 1));
  }

  /** Replaces a small collection of the JDK, whose fields cannot be read, with its elements. */
  private static Stream<Object> withElements(Object value) {
    if (value == null || !value.getClass().getName().startsWith("java.util.")) {
      return Stream.ofNullable(value);
    }
    try {
      Object items = value instanceof Map<?, ?> map ? map.values() : value;
      return items instanceof Collection<?> all && all.size() <= MAX_ELEMENTS
          ? Arrays.stream(all.toArray())
          : Stream.of(value);
    } catch (RuntimeException e) {
      // Another thread may be changing the collection, or it may wrap a lazy one.
      log.debug("elements of a field cannot be read class={}", value.getClass().getName(), e);
      return Stream.of(value);
    }
  }

  private static List<Object> fieldValues(Object object) {
    List<Object> values = new ArrayList<>();
    try {
      ReflectionUtils.doWithFields(
          object.getClass(),
          field -> values.add(field.get(object)),
          field -> !Modifier.isStatic(field.getModifiers()) && field.trySetAccessible());
    } catch (IllegalStateException e) {
      // A bean of another library may have fields whose types are optional.
      log.debug("fields of a bean cannot be read class={}", object.getClass().getName(), e);
    }
    return values;
  }

  private static boolean isOfLibrary(Object bean) {
    return bean != null && bean.getClass().getName().startsWith("io.quorate.");
  }

  private static boolean isComponent(Object object) {
    return COMPONENT_PACKAGES.stream().anyMatch(object.getClass().getName()::startsWith);
  }

  private static boolean hasDestroyMethod(
      ConfigurableListableBeanFactory beans, String name, Object bean) {
    if (bean instanceof DisposableBean || bean instanceof AutoCloseable) {
      return true;
    }
    if (!beans.containsBeanDefinition(name)
        || !(beans.getMergedBeanDefinition(name) instanceof RootBeanDefinition definition)) {
      return false;
    }
    String[] named = requireNonNullElse(definition.getDestroyMethodNames(), new String[0]);
    // Methods with @PreDestroy are "externally managed".
    return !definition.getExternallyManagedDestroyMethods().isEmpty()
        || Arrays.stream(named).anyMatch(method -> exists(method, bean.getClass()));
  }

  private static boolean exists(String destroyMethod, Class<?> type) {
    return destroyMethod.equals(AbstractBeanDefinition.INFER_METHOD)
        ? ClassUtils.hasMethod(type, "close") || ClassUtils.hasMethod(type, "shutdown")
        : !destroyMethod.isEmpty();
  }
}
