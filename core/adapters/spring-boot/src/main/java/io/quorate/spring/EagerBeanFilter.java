package io.quorate.spring;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.coordination.Coordination;
import io.quorate.consensus.coordination.NodeList;
import io.quorate.core.pubsub.MessageBus;
import java.lang.reflect.Executable;
import java.lang.reflect.Field;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import org.springframework.beans.factory.config.BeanDefinition;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.beans.factory.support.RootBeanDefinition;
import org.springframework.boot.LazyInitializationExcludeFilter;

/**
 * Exempts the beans that open a group or a store from {@code spring.main.lazy-initialization}. A
 * member that waits for its first request would be missing from the majority of the others. With
 * declared topics, so are the application's beans whose declared type may hide a listener.
 */
final class EagerBeanFilter implements LazyInitializationExcludeFilter {
  private static final List<Class<?>> SHARED =
      List.of(MessageBus.class, Coordination.class, NodeList.class, Cluster.class);

  private final ConfigurableListableBeanFactory beans;
  private final boolean hasTopics;

  EagerBeanFilter(ConfigurableListableBeanFactory beans, boolean hasTopics) {
    this.beans = beans;
    this.hasTopics = hasTopics;
  }

  @Override
  public boolean isExcluded(String name, BeanDefinition definition, Class<?> type) {
    return type.getName().startsWith("io.quorate.")
        || usesShared(type)
        || factoryOf(name)
            .filter(factory -> takesShared(factory) || mayHideListener(factory, type))
            .isPresent();
  }

  private boolean mayHideListener(Method factory, Class<?> type) {
    return hasTopics
        && Modifier.isAbstract(type.getModifiers())
        && !factory.getDeclaringClass().getName().startsWith("org.springframework.");
  }

  /** Only the merged definition knows the factory method of a class that was found by a scan. */
  private Optional<Method> factoryOf(String name) {
    return beans.getMergedBeanDefinition(name) instanceof RootBeanDefinition merged
        ? Optional.ofNullable(merged.getResolvedFactoryMethod())
        : Optional.empty();
  }

  private static boolean takesShared(Executable maker) {
    return Arrays.stream(maker.getParameterTypes()).anyMatch(EagerBeanFilter::isShared);
  }

  private static boolean isShared(Class<?> type) {
    return SHARED.stream().anyMatch(shared -> shared.isAssignableFrom(type));
  }

  private static boolean usesShared(Class<?> type) {
    try {
      for (Class<?> each = type; each != null; each = each.getSuperclass()) {
        for (Field field : each.getDeclaredFields()) {
          if (isShared(field.getType())) {
            return true;
          }
        }
      }
      return Arrays.stream(type.getDeclaredConstructors()).anyMatch(EagerBeanFilter::takesShared);
    } catch (NoClassDefFoundError e) {
      // A bean of another library may have fields or parameters whose types are optional.
      return false;
    }
  }
}
