package io.quorate.consensus.topic;

import io.quorate.core.Environment;
import io.quorate.core.pubsub.BusOptions;
import io.quorate.core.pubsub.Message;
import io.quorate.core.pubsub.MessageBus;
import io.quorate.core.pubsub.Receipt;
import io.quorate.core.pubsub.StartPosition;
import io.quorate.core.pubsub.SubscribeOptions;
import io.quorate.core.pubsub.Subscriber;
import io.quorate.core.pubsub.Subscription;
import io.quorate.core.pubsub.TopicOptions;
import io.quorate.core.pubsub.TopicStatus;
import io.quorate.core.pubsub.broker.protocol.BrokerConnection;
import io.quorate.core.pubsub.bus.BrokerBus;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;

/** A bus and its broker, which are closed together. */
class TopicsBus implements MessageBus {
  private final BrokerBus bus;
  private final BrokerConnection broker;
  private final Supplier<CompletableFuture<Void>> brokerEnd;

  TopicsBus(
      Environment environment,
      BrokerConnection broker,
      BusOptions options,
      Supplier<CompletableFuture<Void>> brokerEnd) {
    this.bus = new BrokerBus(environment, broker, options);
    this.broker = broker;
    this.brokerEnd = brokerEnd;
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
  public CompletableFuture<Receipt> publish(String topic, Message message) {
    return bus.publish(topic, message);
  }

  @Override
  public CompletableFuture<Subscription> subscribe(
      String pattern, SubscribeOptions options, Subscriber subscriber) {
    return bus.subscribe(pattern, options, subscriber);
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
  public CompletableFuture<Void> dropGroup(String topic, String group) {
    return bus.dropGroup(topic, group);
  }

  @Override
  public CompletableFuture<Message> request(String topic, Message message, Duration deadline) {
    return bus.request(topic, message, deadline);
  }

  @Override
  public CompletableFuture<Void> ended() {
    return brokerEnd.get();
  }

  @Override
  public CompletableFuture<Void> shutdown() {
    close();
    return ended();
  }

  /**
   * Closes the bus, and then its broker. Does not close the {@code Raft} on which it was opened.
   */
  @Override
  public void close() {
    bus.close();
    // A caller that may not wait returns before the bus has sent its last settlements.
    bus.released().whenComplete((done, failure) -> broker.close());
  }
}
