package io.quorate.spring;

import io.quorate.core.pubsub.Delivery;
import io.quorate.core.pubsub.Message;
import io.quorate.core.pubsub.SubscribeOptions;
import io.quorate.core.pubsub.Subscription;
import io.quorate.core.pubsub.TypedTopic;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.AtomicInteger;
import org.aopalliance.intercept.MethodInterceptor;
import org.springframework.aop.Advisor;
import org.springframework.aop.framework.Advised;
import org.springframework.aop.support.AopUtils;
import org.springframework.core.GenericTypeResolver;
import org.springframework.core.KotlinDetector;
import org.springframework.util.ReflectionUtils;

/** One method with {@link TopicListener}. It is called through its bean's proxy. Thread-safe. */
final class ListenerMethod {
  private final Object bean;
  private final Method invocable;
  private final TypedTopic<Object> topic;
  private final SubscribeOptions options;
  private final AtomicInteger running = new AtomicInteger();

  /**
   * The annotated {@code method} of a {@code bean}, whose class without proxies is {@code type}.
   */
  record Target(Object bean, Class<?> type, Method method) {
    @Override
    public String toString() {
      return "@TopicListener on %s.%s(%s)"
          .formatted(type.getName(), method.getName(), FallbackMethods.parameterNames(method));
    }
  }

  /** Throws an {@link IllegalArgumentException} if the method could lose or spoil a message. */
  ListenerMethod(Target target, QuorateTopics topics, String topic, SubscribeOptions options) {
    Method method = target.method();
    requireSignature(method);
    this.bean = target.bean();
    this.invocable = invocable(method, bean);
    this.options = options;
    this.topic =
        topics.typed(
            topic,
            GenericTypeResolver.resolveType(method.getGenericParameterTypes()[0], target.type()));
    if (bean instanceof Advised proxy) {
      arrangeAdvice(target, proxy);
    }
  }

  private static void requireSignature(Method method) {
    List<Class<?>> parameters = List.of(method.getParameterTypes());
    if (KotlinDetector.isSuspendingFunction(method)) {
      throw new IllegalArgumentException(
          "the function must not suspend; return a future or a Mono");
    }
    if (parameters.isEmpty()
        || List.of(Delivery.class, Message.class).contains(parameters.get(0))
        || (parameters.size() > 1
            && !parameters.subList(1, parameters.size()).equals(List.of(Delivery.class)))) {
      throw new IllegalArgumentException(
          "the parameters must be the value and optionally its Delivery, such as (Order order) or"
              + " (byte[] payload, Delivery delivery)");
    }
    Class<?> result = method.getReturnType();
    if (result != void.class
        && !CompletionStage.class.isAssignableFrom(result)
        && !ResultStyle.isMono(method)) {
      throw new IllegalArgumentException(
          "the method must return void, CompletionStage, CompletableFuture or Mono, returns "
              + result.getName());
    }
  }

  private static Method invocable(Method method, Object bean) {
    int obstacles = Modifier.STATIC | (bean instanceof Advised ? Modifier.PRIVATE : 0);
    obstacles |= AopUtils.isCglibProxy(bean) ? Modifier.FINAL : 0;
    if ((method.getModifiers() & obstacles) != 0) {
      throw new IllegalArgumentException(
          "the method must not be "
              + Modifier.toString(method.getModifiers() & obstacles)
              + ": it would bypass the bean's proxy");
    }
    try {
      Method invocable = AopUtils.selectInvocableMethod(method, bean.getClass());
      ReflectionUtils.makeAccessible(invocable);
      return invocable;
    } catch (IllegalStateException e) {
      throw new IllegalArgumentException(
          "the bean's proxy lacks the method; add it to an interface of the bean", e);
    }
  }

  private void arrangeAdvice(Target target, Advised proxy) {
    List<Advisor> advisors = ProxyAdvice.around(target.method(), target.type(), bean);
    if (isBlocking() && !ProxyAdvice.ASYNC.in(advisors).isEmpty()) {
      throw new IllegalArgumentException(
          "with @Async, the message would be acknowledged before the work; return a"
              + " CompletableFuture, or use concurrency instead");
    }
    for (MethodInterceptor advice : ProxyAdvice.TRANSACTION.in(advisors)) {
      MethodTransaction.of(advice, target.method(), target.type())
          .filter(transaction -> !transaction.isReadOnly())
          .map(transaction -> new ListenerTransactionAdvisor(target.method(), transaction))
          .ifPresent(proxy::addAdvisor);
    }
  }

  private boolean isBlocking() {
    return invocable.getReturnType() == void.class;
  }

  CompletableFuture<Subscription> subscribe() {
    return isBlocking()
        ? topic.subscribe(options, this::run)
        : topic.subscribeAsync(options, this::runAsync);
  }

  /** Returns whether a message is being handled. */
  boolean isBusy() {
    return running.get() > 0;
  }

  private void run(Object value, Delivery delivery) throws IllegalAccessException {
    running.incrementAndGet();
    try {
      invoke(value, delivery);
    } finally {
      running.decrementAndGet();
    }
  }

  private CompletionStage<?> runAsync(Object value, Delivery delivery)
      throws IllegalAccessException {
    running.incrementAndGet();
    try {
      CompletionStage<?> work = start(value, delivery);
      running.incrementAndGet();
      work.whenComplete((result, failure) -> running.decrementAndGet());
      return work;
    } finally {
      running.decrementAndGet();
    }
  }

  private CompletionStage<?> start(Object value, Delivery delivery) throws IllegalAccessException {
    Object result = Objects.requireNonNull(invoke(value, delivery), "the method returned null");
    return result instanceof CompletionStage<?> stage ? stage : MonoCalls.subscribe(result);
  }

  private Object invoke(Object value, Delivery delivery) throws IllegalAccessException {
    try {
      return invocable.getParameterCount() == 1
          ? invocable.invoke(bean, new Object[] {value})
          : invocable.invoke(bean, value, delivery);
    } catch (InvocationTargetException e) {
      throw GuardedMethod.<RuntimeException>rethrow(e.getCause());
    }
  }
}
