package io.quorate.core.pubsub.bus;

import io.quorate.core.pubsub.Gap;

/** A delivery, a run of deliveries or an event that waits in a {@link DeliveryQueue}. */
sealed interface QueuedItem
    permits HeldDelivery, HeldRun, QueuedItem.Missed, QueuedItem.Assigned, QueuedItem.Closed {
  /** Reports messages that the subscriber will not see. */
  record Missed(Gap gap) implements QueuedItem {}

  /** Marks an assignment that {@link BusSubscription#takeAssignment} returns. */
  record Assigned(String topic) implements QueuedItem {}

  /** Ends the subscription. */
  record Closed(String reason) implements QueuedItem {}
}
