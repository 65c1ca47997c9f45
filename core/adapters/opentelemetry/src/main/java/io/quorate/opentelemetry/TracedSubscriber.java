package io.quorate.opentelemetry;

import io.opentelemetry.api.trace.Span;
import io.opentelemetry.api.trace.SpanKind;
import io.opentelemetry.api.trace.Tracer;
import io.opentelemetry.context.Context;
import io.quorate.core.pubsub.Delivery;
import io.quorate.core.pubsub.Gap;
import io.quorate.core.pubsub.Subscriber;
import java.util.Objects;
import java.util.Optional;
import java.util.SortedSet;

/** Calls a subscriber within a span that continues the publisher's trace. */
final class TracedSubscriber implements Subscriber {
  private final Subscriber subscriber;
  private final String system;
  private final Optional<String> group;
  private final Tracer tracer;
  private final GuardedPropagator propagation;

  TracedSubscriber(
      Subscriber subscriber,
      String system,
      Optional<String> group,
      Tracer tracer,
      GuardedPropagator propagation) {
    this.subscriber = Objects.requireNonNull(subscriber, "subscriber");
    this.system = system;
    this.group = group;
    this.tracer = tracer;
    this.propagation = propagation;
  }

  @Override
  public void onDelivery(Delivery delivery) throws Exception {
    Context publisher = propagation.extract(delivery.message().headers());
    Span span =
        tracer
            .spanBuilder("process " + delivery.topic())
            .setParent(publisher)
            .setSpanKind(SpanKind.CONSUMER)
            .setAttribute("messaging.system", system)
            .setAttribute("messaging.operation.name", "process")
            .setAttribute("messaging.operation.type", "process")
            .setAttribute("messaging.destination.name", delivery.topic())
            .setAttribute(
                "messaging.destination.partition.id", Integer.toString(delivery.partition()))
            .startSpan();
    group.ifPresent(name -> span.setAttribute("messaging.consumer.group.name", name));
    Throwable failure = null;
    try {
      publisher.with(span).wrap(() -> handle(new TracedDelivery(delivery, span))).call();
    } catch (Exception | Error e) {
      failure = e;
      throw e;
    } finally {
      AsyncSpanRecorder.end(span, failure);
    }
  }

  private Void handle(Delivery delivery) throws Exception {
    subscriber.onDelivery(delivery);
    return null;
  }

  @Override
  public void onGap(Gap gap) {
    subscriber.onGap(gap);
  }

  @Override
  public void onAssignment(String topic, long generation, SortedSet<Integer> partitions) {
    subscriber.onAssignment(topic, generation, partitions);
  }

  @Override
  public void onClosed(String reason) {
    subscriber.onClosed(reason);
  }
}
