package io.quorate.opentelemetry;

import io.opentelemetry.api.OpenTelemetry;
import io.opentelemetry.api.trace.Span;
import io.opentelemetry.api.trace.SpanBuilder;
import io.opentelemetry.api.trace.SpanKind;
import io.opentelemetry.api.trace.Tracer;
import io.quorate.core.pubsub.Message;
import io.quorate.core.pubsub.MessageBus;
import io.quorate.core.pubsub.Receipt;
import io.quorate.core.pubsub.StartPosition;
import io.quorate.core.pubsub.SubscribeOptions;
import io.quorate.core.pubsub.Subscriber;
import io.quorate.core.pubsub.Subscription;
import io.quorate.core.pubsub.TopicOptions;
import io.quorate.core.pubsub.TopicStatus;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;

/**
 * A message bus that propagates the publisher's trace to the subscribers, in message headers
 * defined by the application's propagator ({@code traceparent}). Publishing and handling are spans.
 * For subscribers without tracing, only the headers are visible. Closing it closes the bus.
 *
 * <p>The span {@code process} ends when the subscriber returns, even if the message is acknowledged
 * later. Its {@code error.type} is the exception's class, {@code nacked} or {@code rejected}.
 * {@code messaging.system} is {@code quorate} unless the constructor names another.
 *
 * <p>Without a tracer, messages are unchanged. Trace fields that do not fit into the headers are
 * left out. If the propagator fails, the message is still sent and delivered.
 */
public final class TracedBus implements MessageBus {
  private final MessageBus bus;
  private final String system;
  private final Tracer tracer;
  private final GuardedPropagator propagation;

  /** Traces all calls through this object. */
  public TracedBus(MessageBus bus, OpenTelemetry openTelemetry) {
    this(bus, "quorate", openTelemetry);
  }

  /**
   * Traces a bus over another messaging system.
   *
   * @param system the value of {@code messaging.system} in the spans, for example {@code kafka}
   */
  public TracedBus(MessageBus bus, String system, OpenTelemetry openTelemetry) {
    this.bus = Objects.requireNonNull(bus, "bus");
    this.system = Objects.requireNonNull(system, "system");
    this.tracer = openTelemetry.getTracer(TracedBus.class.getPackageName());
    this.propagation = new GuardedPropagator(openTelemetry.getPropagators().getTextMapPropagator());
  }

  @Override
  public CompletableFuture<Void> ready() {
    return bus.ready();
  }

  @Override
  public CompletableFuture<Void> create(String topic, TopicOptions options) {
    return bus.create(topic, options);
  }

  @Override
  public CompletableFuture<Void> change(String topic, TopicOptions options) {
    return bus.change(topic, options);
  }

  @Override
  public CompletableFuture<Void> delete(String topic) {
    return bus.delete(topic);
  }

  @Override
  public CompletableFuture<List<TopicStatus>> topics(String pattern) {
    return bus.topics(pattern);
  }

  @Override
  public CompletableFuture<Void> createGroup(String topic, String group, StartPosition start) {
    return bus.createGroup(topic, group, start);
  }

  @Override
  public CompletableFuture<Receipt> publish(String topic, Message message) {
    return AsyncSpanRecorder.around(
        span("publish", topic, SpanKind.PRODUCER), () -> bus.publish(topic, traced(message)));
  }

  @Override
  public CompletableFuture<Message> request(String topic, Message message, Duration deadline) {
    return AsyncSpanRecorder.around(
        span("request", topic, SpanKind.CLIENT),
        () -> bus.request(topic, traced(message), deadline));
  }

  @Override
  public CompletableFuture<Subscription> subscribe(
      String pattern, SubscribeOptions options, Subscriber subscriber) {
    return bus.subscribe(
        pattern,
        options,
        new TracedSubscriber(subscriber, system, options.group(), tracer, propagation));
  }

  @Override
  public CompletableFuture<Void> dropGroup(String topic, String group) {
    return bus.dropGroup(topic, group);
  }

  @Override
  public CompletableFuture<Void> ended() {
    return bus.ended();
  }

  @Override
  public CompletableFuture<Void> shutdown() {
    return bus.shutdown();
  }

  @Override
  public void close() {
    bus.close();
  }

  private SpanBuilder span(String operation, String topic, SpanKind kind) {
    return tracer
        .spanBuilder(operation + " " + topic)
        .setSpanKind(kind)
        .setAttribute("messaging.system", system)
        .setAttribute("messaging.operation.name", operation)
        .setAttribute("messaging.operation.type", "send")
        .setAttribute("messaging.destination.name", topic);
  }

  /** Adds the trace context to {@code message}, as far as its headers have room. */
  private Message traced(Message message) {
    Map<String, String> headers = propagation.inject(message.headers());
    Message traced = message;
    for (Map.Entry<String, String> header : headers.entrySet()) {
      try {
        traced = traced.withHeader(header.getKey(), header.getValue());
      } catch (IllegalArgumentException e) {
        // The message is sent without this header: tracing must not make the operation fail.
        Span.current().recordException(e);
      }
    }
    return traced;
  }
}
