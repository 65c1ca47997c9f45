package io.quorate.spring;

import io.quorate.core.pubsub.StartPosition;
import io.quorate.core.pubsub.SubscribeOptions;
import java.lang.reflect.Method;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.aop.framework.autoproxy.AutoProxyUtils;
import org.springframework.aop.scope.ScopedProxyUtils;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.core.MethodIntrospector;
import org.springframework.core.annotation.AnnotatedElementUtils;
import org.springframework.core.env.Environment;
import org.springframework.stereotype.Component;
import org.springframework.util.ClassUtils;

/** Finds and checks the methods with {@link TopicListener}, and creates their lazy beans. */
final class ListenerMethodFinder {
  private static final Logger log = LoggerFactory.getLogger(ListenerMethodFinder.class);

  private record Membership(String topic, String group) {}

  private final ConfigurableListableBeanFactory beans;
  private final Environment settings;
  private final QuorateTopics topics;

  ListenerMethodFinder(
      ConfigurableListableBeanFactory beans, Environment settings, QuorateTopics topics) {
    this.beans = beans;
    this.settings = settings;
    this.topics = topics;
  }

  /** Throws an {@link IllegalStateException} that names the first wrong method and the remedy. */
  List<ListenerMethod> find() {
    List<ListenerMethod> found = new ArrayList<>();
    Map<Membership, ListenerMethod.Target> members = new HashMap<>();
    for (String name : beans.getBeanNamesForType(Object.class, true, false)) {
      Class<?> type = ScopedProxyUtils.isScopedTarget(name) ? null : typeOf(name);
      for (Method method : type == null ? List.<Method>of() : annotatedIn(type)) {
        // A scoped proxy would hide the advice of its target.
        boolean isScoped = beans.containsBeanDefinition(ScopedProxyUtils.getTargetBeanName(name));
        Object bean = beans.isSingleton(name) && !isScoped ? beans.getBean(name) : null;
        ListenerMethod.Target target = new ListenerMethod.Target(bean, type, method);
        try {
          found.add(resolve(target, members));
        } catch (IllegalArgumentException e) {
          throw new IllegalStateException(target + ": " + e.getMessage(), e);
        }
      }
    }
    for (ListenerMethod listener : found) {
      listener.requireSingleValues(topics);
    }
    return found;
  }

  private Class<?> typeOf(String name) {
    String scoped = ScopedProxyUtils.getTargetBeanName(name);
    String own = beans.containsBeanDefinition(scoped) ? scoped : name;
    // The type of a lazy bean must not create its factory.
    Class<?> type =
        beans.containsSingleton(own)
            ? AutoProxyUtils.determineTargetClass(beans, own)
            : beans.getType(own, false);
    return type == null ? null : ClassUtils.getUserClass(type);
  }

  private static List<Method> annotatedIn(Class<?> type) {
    if (type.getName().startsWith("org.springframework.")
        && !AnnotatedElementUtils.isAnnotated(type, Component.class)) {
      return List.of();
    }
    try {
      return MethodIntrospector.selectMethods(type, ListenerMethodFinder::isAnnotated).stream()
          .sorted(Comparator.comparing(Method::toString))
          .toList();
    } catch (IllegalStateException | LinkageError e) {
      // A bean of another library may have methods whose types are optional.
      log.debug("methods of a bean cannot be read class={}", type.getName(), e);
      return List.of();
    }
  }

  private static boolean isAnnotated(Method method) {
    return AnnotatedElementUtils.hasAnnotation(method, TopicListener.class);
  }

  private ListenerMethod resolve(
      ListenerMethod.Target target, Map<Membership, ListenerMethod.Target> members) {
    if (target.bean() == null) {
      throw new IllegalArgumentException("the bean must be a singleton; remove its scope");
    }
    TopicListener annotation =
        AnnotatedElementUtils.findMergedAnnotation(target.method(), TopicListener.class);
    String topic = settings.resolveRequiredPlaceholders(annotation.topic());
    String group = settings.resolveRequiredPlaceholders(annotation.group());
    String concurrency = settings.resolveRequiredPlaceholders(annotation.concurrency()).strip();
    if (!concurrency.matches("\\d{1,9}")) {
      throw new IllegalArgumentException("concurrency must be 1 to 1024, was " + concurrency);
    }
    SubscribeOptions options =
        SubscribeOptions.defaults().withConcurrency(Integer.parseInt(concurrency));
    // Fewer credits would limit the concurrency.
    options = options.withCredits(Math.max(options.credits(), options.concurrency()));
    options = withStart(options, annotation).withRejectOn(List.of(annotation.rejectOn()));
    if (!group.equals(TopicListener.EVERY_PROCESS)) {
      options = options.withGroup(group);
      ListenerMethod.Target other = members.put(new Membership(topic, group), target);
      if (other != null) {
        throw new IllegalArgumentException(
            "%s has the group %s of %s too, so each would miss messages; use another group"
                .formatted(other, group, topic));
      }
    }
    boolean isVirtual =
        settings.getProperty("spring.threads.virtual.enabled", Boolean.class, false);
    ListenerMethod listener = new ListenerMethod(target, topics, topic, options);
    if (isVirtual) {
      listener.useVirtualThreads();
    }
    listener.setPaused(!startsByItself(annotation));
    return listener;
  }

  private SubscribeOptions withStart(SubscribeOptions options, TopicListener annotation) {
    String start = settings.resolveRequiredPlaceholders(annotation.start()).strip();
    return switch (start.toLowerCase(Locale.ROOT)) {
      case "" -> options;
      case "earliest" -> options.withStart(StartPosition.EARLIEST);
      case "latest" -> options.withStart(StartPosition.LATEST);
      default ->
          throw new IllegalArgumentException("start must be earliest or latest, was " + start);
    };
  }

  private boolean startsByItself(TopicListener annotation) {
    String value = settings.resolveRequiredPlaceholders(annotation.autoStartup()).strip();
    if (!value.matches("(?i)true|false")) {
      throw new IllegalArgumentException("autoStartup must be true or false, was " + value);
    }
    return Boolean.parseBoolean(value);
  }
}
