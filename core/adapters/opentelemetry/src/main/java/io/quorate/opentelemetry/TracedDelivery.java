package io.quorate.opentelemetry;

import io.opentelemetry.api.trace.Span;
import io.quorate.core.pubsub.Delivery;
import io.quorate.core.pubsub.Message;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;

/** A delivery whose span fails if the subscriber calls {@code nack} or {@code reject}. */
record TracedDelivery(Delivery delivery, Span span) implements Delivery {
  @Override
  public Message message() {
    return delivery.message();
  }

  @Override
  public String topic() {
    return delivery.topic();
  }

  @Override
  public int partition() {
    return delivery.partition();
  }

  @Override
  public long sequence() {
    return delivery.sequence();
  }

  @Override
  public long generation() {
    return delivery.generation();
  }

  @Override
  public boolean isDeletion() {
    return delivery.isDeletion();
  }

  @Override
  public int attempt() {
    return delivery.attempt();
  }

  @Override
  public long timestampMillis() {
    return delivery.timestampMillis();
  }

  @Override
  public CompletableFuture<Void> ack() {
    return delivery.ack();
  }

  @Override
  public CompletableFuture<Void> nack(Duration delay) {
    AsyncSpanRecorder.markFailed(span, "nacked", "");
    return delivery.nack(delay);
  }

  @Override
  public CompletableFuture<Void> reject(String reason) {
    AsyncSpanRecorder.markFailed(span, "rejected", reason);
    return delivery.reject(reason);
  }

  @Override
  public void prolong(Duration time) {
    delivery.prolong(time);
  }

  @Override
  public boolean wantsReply() {
    return delivery.wantsReply();
  }

  @Override
  public CompletableFuture<Void> reply(Message answer) {
    return delivery.reply(answer);
  }

  @Override
  public String toString() {
    return delivery.toString();
  }
}
