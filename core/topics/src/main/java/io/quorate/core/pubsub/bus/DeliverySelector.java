package io.quorate.core.pubsub.bus;

import io.quorate.core.pubsub.bus.HeldDelivery.Admission;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Predicate;

/**
 * Selects the queued item that a subscriber receives next, and takes retries to the {@link
 * PoisonMessageGate}. Thread-safe.
 */
final class DeliverySelector {
  /** The least number of retries that share a round trip to the broker. */
  private static final int ADMITTED_TOGETHER = 64;

  private final BrokerBus bus;
  private final BusSubscription subscription;
  private final DeliveryQueue queue;

  /** Null if the subscription's own thread handles one delivery after the other. */
  private final HandlerSlots slots;

  DeliverySelector(BrokerBus bus, BusSubscription subscription, HandlerSlots slots) {
    this.bus = bus;
    this.subscription = subscription;
    this.queue = subscription.queue();
    this.slots = slots;
  }

  /** The queued item that the subscriber may receive now; null if there is none. */
  QueuedItem next() {
    boolean full = subscription.isOpen() && subscription.inHand() >= subscription.options.credits();
    QueuedItem item;
    if (slots == null) {
      item = queue.peek();
      if (isAt(item, Admission.SET_ASIDE)) {
        item = queue.first(notSetAside());
      }
      if (full && item instanceof HeldDelivery next && next.isWaiting()) {
        return null;
      }
    } else {
      item =
          slots.first(
              queue,
              notSetAside()
                  .and(each ->
                      each instanceof HeldDelivery next
                          ? !next.isWaiting() || mayLeaveQueue(next, full)
                          : !(each instanceof QueuedItem.Closed && slots.isBusy())));
    }
    return isAt(item, Admission.ASKED) ? null : item;
  }

  private boolean isAt(QueuedItem item, Admission admission) {
    return item instanceof HeldDelivery delivery
        && delivery.admission == admission
        && subscription.isOpen()
        && delivery.isWaiting();
  }

  /** A filter for one pass over the queue, which skips the keys that wait at the gate. */
  private Predicate<QueuedItem> notSetAside() {
    Set<String> keys = new HashSet<>();
    return item -> {
      if (!(item instanceof HeldDelivery delivery)) {
        return true;
      }
      if (isAt(delivery, Admission.SET_ASIDE)) {
        if (!delivery.effect().key().isEmpty()) {
          keys.add(KeyRewindTracker.keyOf(delivery.effect()));
        }
        return false;
      }
      return keys.isEmpty() || !keys.contains(KeyRewindTracker.keyOf(delivery.effect()));
    };
  }

  /**
   * Returns whether {@code delivery} may start, or be dropped if the subscription is ending. While
   * handlers are running, it stays in the queue, where it cannot time out at the broker.
   */
  private boolean mayLeaveQueue(HeldDelivery delivery, boolean full) {
    return subscription.isServing()
        ? !full && slots.hasRoomFor(delivery)
        : !slots.isBusy() || subscription.isForOtherMembers(delivery);
  }

  boolean needsAdmission(HeldDelivery delivery) {
    return delivery.admission == Admission.NONE
        && delivery.isWaiting()
        && subscription.renewals.mayBeDeadly(delivery);
  }

  /**
   * Takes {@code first} to the gate, with the next retries. Only a delivery without an earlier one
   * of its key goes there, since the gate may let others wait for it.
   */
  void requestAdmission(HeldDelivery first) {
    Set<String> keys = new HashSet<>();
    List<HeldDelivery> asking = new ArrayList<>(List.of(first));
    if (first.attempt() > 1) {
      asking.addAll(
          queue.deliveries(
              each ->
                  each.isWaiting()
                      && (each.effect().key().isEmpty()
                          || keys.add(KeyRewindTracker.keyOf(each.effect())))
                      && each != first
                      && each.attempt() > 1
                      && needsAdmission(each),
              Math.max(ADMITTED_TOGETHER, subscription.options.concurrency()) - 1));
    }
    asking.forEach(each -> each.admission = Admission.ASKED);
    bus.onLoop(() -> asking.forEach(bus.poisonGate()::admit));
  }
}
