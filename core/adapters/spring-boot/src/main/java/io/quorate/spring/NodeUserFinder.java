package io.quorate.spring;

import io.quorate.core.Environment;
import java.util.Arrays;
import java.util.LinkedHashSet;
import java.util.Objects;
import java.util.Set;
import org.springframework.aop.framework.AopProxyUtils;
import org.springframework.beans.factory.DisposableBean;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.beans.factory.support.AbstractBeanDefinition;
import org.springframework.beans.factory.support.RootBeanDefinition;
import org.springframework.util.ClassUtils;

/**
 * Finds the application's beans that may use the node while Spring destroys them. Such beans take a
 * last lock, acknowledge a last batch or stop their own worker. Used once, by one thread.
 */
final class NodeUserFinder {
  private final ConfigurableListableBeanFactory beans;
  private final Set<String> visited = new LinkedHashSet<>();
  private final Set<String> users = new LinkedHashSet<>();

  private NodeUserFinder(ConfigurableListableBeanFactory beans) {
    this.beans = beans;
  }

  /** Returns the names of the beans that depend on the node and have a destroy method. */
  static Set<String> find(ConfigurableListableBeanFactory beans) {
    NodeUserFinder finder = new NodeUserFinder(beans);
    for (String node : beans.getBeanNamesForType(Environment.class, false, false)) {
      finder.visitDependents(node);
    }
    return finder.users;
  }

  private void visitDependents(String used) {
    for (String name : beans.getDependentBeans(used)) {
      Object bean = beans.getSingleton(name);
      if (bean == null || isOnlyDeclaredBy(used, name, bean) || !visited.add(name)) {
        continue;
      }
      if (!isOfLibrary(AopProxyUtils.ultimateTargetClass(bean)) && hasDestroyMethod(name, bean)) {
        users.add(name);
      } else {
        // Destroying this bean early would also destroy the stores that depend on it.
        visitDependents(name);
      }
    }
  }

  /** A connection pool does not use the node just because its configuration class does. */
  private boolean isOnlyDeclaredBy(String configuration, String name, Object bean) {
    return beans.containsBeanDefinition(name)
        && configuration.equals(beans.getMergedBeanDefinition(name).getFactoryBeanName())
        && !isOfLibrary(AopProxyUtils.ultimateTargetClass(bean))
        && !EagerBeanFilter.receives(bean.getClass(), NodeUserFinder::isOfLibrary);
  }

  private static boolean isOfLibrary(Class<?> type) {
    return type.getName().startsWith("io.quorate.");
  }

  private boolean hasDestroyMethod(String name, Object bean) {
    if (bean instanceof DisposableBean || bean instanceof AutoCloseable) {
      return true;
    }
    if (!beans.containsBeanDefinition(name)
        || !(beans.getMergedBeanDefinition(name) instanceof RootBeanDefinition definition)) {
      return false;
    }
    String[] named = Objects.requireNonNullElse(definition.getDestroyMethodNames(), new String[0]);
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
