package io.quorate.core.pubsub.bus;

import io.quorate.core.pubsub.Delivery;
import io.quorate.core.pubsub.broker.protocol.BrokerEffect;

/** Gives tests access to details of deliveries that are hidden from subscribers. */
public final class Handed {
  private Handed() {}

  /** The broker's message for a delivery. */
  public static BrokerEffect.Deliver by(Delivery delivery) {
    return ((HeldDelivery) delivery).effect();
  }
}
