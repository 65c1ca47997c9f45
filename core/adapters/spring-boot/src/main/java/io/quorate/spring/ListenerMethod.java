package io.quorate.spring;

import io.micrometer.observation.Observation;
import io.quorate.core.pubsub.Delivery;
import io.quorate.core.pubsub.Message;
import io.quorate.core.pubsub.SubscribeOptions;
import io.quorate.core.pubsub.Subscription;
import io.quorate.core.pubsub.TypedTopic;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.lang.reflect.Type;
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
import org.springframework.core.ResolvableType;
import org.springframework.util.ReflectionUtils;

/** One method with {@link TopicListener}. It is called through its bean's proxy. Thread-safe. */
final class ListenerMethod {
  private final Object bean;
  private final Method invocable;
  private final TypedTopic<Object> topic;
  private final SubscribeOptions options;
  private final Target target;
  private final String topicName;
  private final Type valueType;
  private final String name;
  private final TopicObservations observations;
  private final AtomicInteger running = new AtomicInteger();
  private volatile boolean isPaused;
  private volatile boolean isVirtual;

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
    this.target = target;
    this.topicName = topic;
    this.name = target.type().getSimpleName() + "." + method.getName();
    this.options = options.withName(name);
    this.observations = topics.observations();
    this.valueType =
        GenericTypeResolver.resolveType(method.getGenericParameterTypes()[0], target.type());
    this.topic = topics.typed(topic, valueType);
    if (bean instanceof Advised proxy) {
      arrangeAdvice(target, proxy);
    }
  }

  /** Refuses a batch listener, since each of its messages would become a dead letter. */
  void requireSingleValues(QuorateTopics topics) {
    ResolvableType type = ResolvableType.forType(valueType);
    Class<?> element =
        (type.isArray() ? type.getComponentType() : type.asCollection().getGeneric()).resolve();
    // Text and bytes can hold any message, also a list.
    if (element != null
        && element != String.class
        && element != byte[].class
        && topics.isUsedWith(topicName, element)) {
      throw new IllegalStateException(
          "%s: the messages of %s are single values; take one %s, and set concurrency for speed"
              .formatted(target, topicName, element.getSimpleName()));
    }
  }

  boolean has(String topic, String group) {
    return topicName.equals(topic) && group().equals(group);
  }

  private String group() {
    return options.group().orElse(TopicListener.EVERY_PROCESS);
  }

  boolean isPaused() {
    return isPaused;
  }

  void setPaused(boolean paused) {
    isPaused = paused;
  }

  void useVirtualThreads() {
    isVirtual = true;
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
    if (isBlocking() && isVirtual) {
      return topic.subscribeAsync(options, this::runOnVirtualThread);
    }
    return isBlocking()
        ? topic.subscribe(options, this::run)
        : topic.subscribeAsync(options, this::runAsync);
  }

  /** Returns whether a message is being handled. */
  boolean isBusy() {
    return running.get() > 0;
  }

  private void run(Object value, Delivery delivery) throws IllegalAccessException {
    Observation observation = observations.begin(delivery, group(), name);
    running.incrementAndGet();
    try (Observation.Scope _ = observation.openScope()) {
      invoke(value, delivery);
    } catch (Throwable e) {
      observation.error(e);
      throw e;
    } finally {
      running.decrementAndGet();
      observation.stop();
    }
  }

  private CompletionStage<?> runOnVirtualThread(Object value, Delivery delivery) {
    CompletableFuture<Void> done = new CompletableFuture<>();
    Thread.ofVirtual()
        .name("listener-" + name)
        .start(() -> {
          try {
            run(value, delivery);
            done.complete(null);
          } catch (Throwable e) {
            done.completeExceptionally(e);
          }
        });
    return done;
  }

  private CompletionStage<?> runAsync(Object value, Delivery delivery)
      throws IllegalAccessException {
    Observation observation = observations.begin(delivery, group(), name);
    running.incrementAndGet();
    CompletionStage<?> work;
    try (Observation.Scope _ = observation.openScope()) {
      work = start(value, delivery);
    } catch (Throwable e) {
      end(observation, e);
      throw e;
    }
    work.whenComplete((_, failure) -> end(observation, failure));
    return work;
  }

  private void end(Observation observation, Throwable failure) {
    running.decrementAndGet();
    TopicObservations.stop(observation, failure);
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
