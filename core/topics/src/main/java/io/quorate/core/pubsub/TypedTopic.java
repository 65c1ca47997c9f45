package io.quorate.core.pubsub;

import io.quorate.core.codec.Codec;
import io.quorate.core.codec.evolution.EvolvingCodec;
import io.quorate.core.future.FailureInspector;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A topic whose messages are values of one type. A message that the codec cannot decode becomes a
 * dead letter at once. Thread-safe; it holds no resources.
 *
 * @since 0.4.0
 */
public final class TypedTopic<T> {
  private static final Logger log = LoggerFactory.getLogger(TypedTopic.class);

  /** Handles values. If it throws, the message is delivered again. */
  @FunctionalInterface
  public interface Handler<T> {
    /** Handles {@code value}; {@code delivery} has its key, its headers and its attempt. */
    void handle(T value, Delivery delivery) throws Exception;
  }

  /** Handles values with futures. If a future fails, the message is delivered again. */
  @FunctionalInterface
  public interface AsyncHandler<T> {
    /** Starts to handle {@code value}, which is acknowledged when the result completes. */
    CompletionStage<?> handle(T value, Delivery delivery) throws Exception;
  }

  private final MessageBus bus;
  private final String name;
  private final Codec<T> codec;

  private TypedTopic(MessageBus bus, String name, Codec<T> codec) {
    this.bus = Objects.requireNonNull(bus, "bus");
    this.name = TopicPattern.requireTopic(name);
    this.codec = EvolvingCodec.forValues(Objects.requireNonNull(codec, "codec"));
  }

  /**
   * The topic {@code name} of {@code bus}. Create it with {@link MessageBus#create}.
   *
   * @throws IllegalArgumentException if the name is malformed
   */
  public static <T> TypedTopic<T> of(MessageBus bus, String name, Codec<T> codec) {
    return new TypedTopic<>(bus, name, codec);
  }

  /** As {@link MessageBus#publish}, without a key. */
  public CompletableFuture<Receipt> publish(T value) {
    return bus.publish(name, messageOf(value));
  }

  /** As {@link MessageBus#publish}. The values of one key are handled in order. */
  public CompletableFuture<Receipt> publish(String key, T value) {
    return bus.publish(name, messageOf(value).withKey(key));
  }

  private Message messageOf(T value) {
    return Message.of(codec.encode(Objects.requireNonNull(value, "value")));
  }

  /** As {@link MessageBus#subscribe}. */
  public CompletableFuture<Subscription> subscribe(
      SubscribeOptions options, Handler<? super T> handler) {
    Objects.requireNonNull(handler, "handler");
    return bus.subscribe(
        name,
        options,
        delivery -> {
          Optional<T> value = decodeOrReject(delivery);
          if (value.isPresent()) {
            handler.handle(value.get(), delivery);
          }
        });
  }

  /** As {@link #subscribe}, for a handler that returns a future; see {@link AsyncSubscriber}. */
  public CompletableFuture<Subscription> subscribeAsync(
      SubscribeOptions options, AsyncHandler<? super T> handler) {
    Objects.requireNonNull(handler, "handler");
    AsyncSubscriber.Handler decoding =
        delivery -> {
          Optional<T> value = decodeOrReject(delivery);
          return value.isPresent()
              ? handler.handle(value.get(), delivery)
              : CompletableFuture.allOf();
        };
    return bus.subscribe(name, options, AsyncSubscriber.of(decoding));
  }

  private Optional<T> decodeOrReject(Delivery delivery) {
    try {
      T value = codec.decode(delivery.message().bytes());
      return Optional.of(Objects.requireNonNull(value, "the codec returned null"));
    } catch (RuntimeException e) {
      delivery
          .reject("cannot be decoded: " + FailureInspector.text(e))
          .whenComplete((done, failure) -> {
            if (failure != null) {
              log.debug("rejection lost, the message comes again delivery={}", delivery, failure);
            }
          });
      return Optional.empty();
    }
  }
}
