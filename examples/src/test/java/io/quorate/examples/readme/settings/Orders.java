package io.quorate.examples.readme.settings;

import io.quorate.core.pubsub.Broker;
import io.quorate.core.pubsub.BusOptions;
import io.quorate.core.pubsub.MessageBus;
import io.quorate.core.pubsub.TopicKind;
import io.quorate.core.pubsub.TopicOptions;

/** A bus whose topics are in memory, with the topic {@code orders}. */
public abstract class Orders extends Profiles {
  protected final MessageBus bus =
      MessageBus.open(environment, Broker.openInMemory(environment, "main"), BusOptions.defaults());

  /** Creates the topic. */
  protected Orders() {
    bus.create("orders", TopicOptions.of(TopicKind.DURABLE)).join();
  }
}
