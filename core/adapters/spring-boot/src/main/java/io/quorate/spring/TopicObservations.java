package io.quorate.spring;

import io.micrometer.observation.Observation;
import io.micrometer.observation.ObservationRegistry;
import io.micrometer.observation.transport.Kind;
import io.micrometer.observation.transport.ReceiverContext;
import io.micrometer.observation.transport.SenderContext;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.pubsub.Delivery;
import io.quorate.core.pubsub.Message;
import io.quorate.core.pubsub.MessageBus;
import io.quorate.core.pubsub.Receipt;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Supplier;
import org.springframework.util.function.SingletonSupplier;

/**
 * Reports publications and the calls of listeners to Micrometer's {@link ObservationRegistry},
 * whose handlers make timers and carry a trace in the headers of a message. Thread-safe.
 */
final class TopicObservations {
  private final SingletonSupplier<ObservationRegistry> registry;

  TopicObservations(Supplier<ObservationRegistry> registry) {
    this.registry = SingletonSupplier.of(registry);
  }

  /** Returns a view of {@code bus} whose {@code publish} is observed. */
  @SuppressWarnings("ReferenceEquality") // A registry may get its handlers later.
  MessageBus observe(MessageBus bus) {
    if (registry.obtain() == ObservationRegistry.NOOP) {
      return bus;
    }
    InvocationHandler handler =
        (_, method, arguments) -> {
          if (method.getName().equals("publish") && arguments[1] instanceof Message message) {
            return publish(bus, (String) arguments[0], message);
          }
          try {
            return method.invoke(bus, arguments);
          } catch (InvocationTargetException e) {
            throw e.getCause();
          }
        };
    return (MessageBus)
        Proxy.newProxyInstance(
            MessageBus.class.getClassLoader(), new Class<?>[] {MessageBus.class}, handler);
  }

  private CompletableFuture<Receipt> publish(MessageBus bus, String topic, Message message) {
    SenderContext<AtomicReference<Message>> context =
        new SenderContext<>(
            (carrier, name, value) -> carrier.set(carrier.get().withHeader(name, value)),
            Kind.PRODUCER);
    context.setCarrier(new AtomicReference<>(message));
    Observation observation =
        Observation.createNotStarted("quorate.topic.publish", () -> context, registry.obtain())
            .contextualName(topic + " publish")
            .lowCardinalityKeyValue("topic", topic)
            .start();
    try {
      CompletableFuture<Receipt> receipt = bus.publish(topic, context.getCarrier().get());
      receipt.whenComplete((_, failure) -> stop(observation, failure));
      return receipt;
    } catch (RuntimeException e) {
      stop(observation, e);
      throw e;
    }
  }

  /** Starts the observation of one call of {@code listener}; end it with {@link #stop}. */
  Observation begin(Delivery delivery, String group, String listener) {
    if (registry.obtain().isNoop()) {
      return Observation.NOOP;
    }
    ReceiverContext<Message> context =
        new ReceiverContext<>((message, name) -> message.headers().get(name), Kind.CONSUMER);
    context.setCarrier(delivery.message());
    return Observation.createNotStarted("quorate.topic.listener", () -> context, registry.obtain())
        .contextualName(delivery.topic() + " process")
        .lowCardinalityKeyValue("topic", delivery.topic())
        .lowCardinalityKeyValue("group", group)
        .lowCardinalityKeyValue("listener", listener)
        .start();
  }

  /** Ends {@code observation}; {@code failure} is null on success. */
  static void stop(Observation observation, Throwable failure) {
    if (failure != null) {
      observation.error(FailureInspector.cause(failure));
    }
    observation.stop();
  }
}
