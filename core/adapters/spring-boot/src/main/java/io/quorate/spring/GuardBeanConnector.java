package io.quorate.spring;

import io.quorate.resilience.BreakerRegistry;
import io.quorate.resilience.Guard;
import io.quorate.resilience.Listener;
import io.quorate.resilience.framework.GuardListeners;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.beans.factory.ListableBeanFactory;
import org.springframework.beans.factory.SmartInitializingSingleton;
import org.springframework.beans.factory.config.BeanPostProcessor;

/** Connects all guards to the {@link Listener} beans and to the {@link BreakerRegistry}. */
final class GuardBeanConnector implements BeanPostProcessor, SmartInitializingSingleton {
  private static final Logger log = LoggerFactory.getLogger(GuardBeanConnector.class);

  private final ListableBeanFactory beans;

  GuardBeanConnector(ListableBeanFactory beans) {
    this.beans = beans;
  }

  /** Registers the breakers of the settings before any other bean can look them up. */
  @Override
  public Object postProcessAfterInitialization(Object bean, String name) {
    if (bean instanceof BreakerRegistry registry
        && beans.getBeanNamesForType(BreakerRegistry.class, true, false).length == 1) {
      register(beans.getBean(QuorateGuards.class).all(), registry);
    }
    return bean;
  }

  /** Waits for this moment, because a listener or a guard may depend on guarded beans. */
  @Override
  public void afterSingletonsInstantiated() {
    List<Guard> guards = new ArrayList<>(beans.getBean(QuorateGuards.class).all());
    guards.addAll(beans.getBeansOfType(Guard.class, false, false).values());
    if (guards.isEmpty()) {
      return;
    }
    for (Listener listener : beans.getBeansOfType(Listener.class, false, false).values()) {
      guards.forEach(guard -> GuardListeners.add(guard, listener));
    }
    beans.getBeanProvider(BreakerRegistry.class).ifUnique(registry -> register(guards, registry));
  }

  private static void register(Collection<Guard> guards, BreakerRegistry registry) {
    for (Guard guard : guards) {
      if (!guard.breaker().map(registry::register).orElse(true)) {
        log.warn(
            "two breakers have the same name, and BreakerRegistry holds only the first guard={}",
            guard.name());
      }
    }
  }
}
