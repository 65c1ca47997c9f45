package io.quorate.examples.readme.settings;

import io.quorate.core.pubsub.Broker;
import io.quorate.core.pubsub.BusOptions;
import io.quorate.core.pubsub.MessageBus;

/** A bus whose topics are in memory. */
public abstract class Orders extends Profiles {
  protected final MessageBus bus =
      MessageBus.open(environment, Broker.openInMemory(environment, "main"), BusOptions.defaults());
}
