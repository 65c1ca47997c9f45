package io.quorate.spring;

import io.quorate.consensus.coordination.Coordination;
import io.quorate.consensus.coordination.NodeList;
import io.quorate.core.pubsub.MessageBus;
import java.lang.reflect.Field;
import java.util.List;
import org.springframework.beans.factory.config.BeanDefinition;
import org.springframework.boot.LazyInitializationExcludeFilter;

/**
 * Exempts the beans that open a group or a store from {@code spring.main.lazy-initialization}. A
 * member that waits for its first request would be missing from the majority of the others.
 */
final class EagerBeans implements LazyInitializationExcludeFilter {
  private static final List<Class<?>> SHARED =
      List.of(QuorateStores.class, MessageBus.class, Coordination.class, NodeList.class);

  @Override
  public boolean isExcluded(String name, BeanDefinition definition, Class<?> type) {
    return type.getName().startsWith("io.quorate.") || hasSharedField(type);
  }

  private static boolean hasSharedField(Class<?> type) {
    try {
      for (Class<?> each = type; each != null; each = each.getSuperclass()) {
        for (Field field : each.getDeclaredFields()) {
          if (SHARED.stream().anyMatch(shared -> shared.isAssignableFrom(field.getType()))) {
            return true;
          }
        }
      }
      return false;
    } catch (NoClassDefFoundError e) {
      // A bean of another library may have fields whose types are optional.
      return false;
    }
  }
}
