package io.quorate.core.pubsub;

import io.quorate.core.codec.Codec;
import io.quorate.core.codec.evolution.EvolvingCodec;
import io.quorate.core.future.FailureInspector;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;
import java.util.function.UnaryOperator;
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
  private final Function<T, Message> encoder;
  private final Function<Delivery, T> decoder;

  private TypedTopic(
      MessageBus bus, String name, Function<T, Message> encoder, Function<Delivery, T> decoder) {
    this.bus = Objects.requireNonNull(bus, "bus");
    this.name = TopicPattern.requireTopic(name);
    this.encoder = encoder;
    this.decoder = decoder;
  }

  /**
   * The topic {@code name} of {@code bus}. Create it with {@link MessageBus#create}.
   *
   * @throws IllegalArgumentException if the name is malformed
   */
  public static <T> TypedTopic<T> of(MessageBus bus, String name, Codec<T> codec) {
    Codec<T> values = EvolvingCodec.forValues(Objects.requireNonNull(codec, "codec"));
    return new TypedTopic<>(
        bus, name, value -> Message.of(values.encode(value)), delivery -> decode(values, delivery));
  }

  private static <T> T decode(Codec<T> codec, Delivery delivery) {
    if (delivery.isDeletion()) {
      throw new IllegalArgumentException(
          "the message deletes its key; subscribe through withDeletions(), or let the listener take"
              + " an Optional");
    }
    return Objects.requireNonNull(
        codec.decode(delivery.message().bytes()), "the codec returned null");
  }

  /**
   * This compacted topic, with an empty {@code Optional} for the deletion of a key. Otherwise a
   * deletion becomes a dead letter.
   *
   * @since 0.5.0
   */
  public TypedTopic<Optional<T>> withDeletions() {
    return new TypedTopic<>(
        bus,
        name,
        value -> value.map(encoder).orElseGet(() -> Message.received("", Map.of(), new byte[0])),
        delivery ->
            delivery.message().payload().hasRemaining()
                ? Optional.of(decoder.apply(delivery))
                : Optional.empty());
  }

  /** As {@link MessageBus#publish}, without a key. */
  public CompletableFuture<Receipt> publish(T value) {
    return bus.publish(name, messageOf(value));
  }

  /** As {@link MessageBus#publish}. The values of one key are handled in order. */
  public CompletableFuture<Receipt> publish(String key, T value) {
    return bus.publish(name, messageOf(value).withKey(key));
  }

  /**
   * Publishes the message that {@code details} makes of the encoded value, for example with a key,
   * headers or a delivery time.
   *
   * @since 0.5.0
   */
  public CompletableFuture<Receipt> publishWith(T value, UnaryOperator<Message> details) {
    return bus.publish(name, details.apply(messageOf(value)));
  }

  private Message messageOf(T value) {
    return encoder.apply(Objects.requireNonNull(value, "value"));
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
      return Optional.of(decoder.apply(delivery));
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
