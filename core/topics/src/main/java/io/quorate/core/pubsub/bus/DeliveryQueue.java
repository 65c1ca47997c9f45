package io.quorate.core.pubsub.bus;

import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.function.Consumer;
import java.util.function.Predicate;

/**
 * Deliveries and events that wait for one subscriber. The subscriber's thread takes them from the
 * front; only the bus's loop returns deliveries to the broker.
 */
final class DeliveryQueue {
  private final ConcurrentLinkedQueue<Object> items = new ConcurrentLinkedQueue<>();

  void add(Object item) {
    items.add(item);
  }

  /** The first item; null if there is none. */
  Object peek() {
    return items.peek();
  }

  /** The first item that {@code which} selects; null if there is none. */
  Object first(Predicate<Object> which) {
    return items.stream().filter(which).findFirst().orElse(null);
  }

  void remove(Object item) {
    items.remove(item);
  }

  boolean isEmpty() {
    return items.isEmpty();
  }

  /**
   * Removes deliveries that the broker will repeat, the latest first. Meanwhile the subscriber's
   * thread takes deliveries from the front, and must not get one after an earlier one of its key
   * was removed.
   */
  void takeBack(Predicate<HeldDelivery> which, Consumer<HeldDelivery> how) {
    List<HeldDelivery> found = new ArrayList<>();
    for (Object each : items) {
      if (each instanceof HeldDelivery delivery && delivery.comesAgain() && which.test(delivery)) {
        found.add(delivery);
      }
    }
    for (int i = found.size() - 1; i >= 0; i--) {
      how.accept(found.get(i));
    }
  }

  /**
   * Returns the deliveries that {@code which} selects, and later ones of the same keys, to the
   * broker.
   */
  void giveBack(Predicate<HeldDelivery> which) {
    Set<String> keys = new HashSet<>();
    for (Object each : items) {
      if (each instanceof HeldDelivery delivery
          && delivery.isWaiting()
          && delivery.effect().message().key().isPresent()
          && which.test(delivery)) {
        keys.add(KeyRewindTracker.keyOf(delivery.effect()));
      }
    }
    takeBack(
        delivery ->
            which.test(delivery) || keys.contains(KeyRewindTracker.keyOf(delivery.effect())),
        HeldDelivery::release);
  }

  /** Returns the deliveries of {@code key} to the broker. */
  void giveBackKey(String key) {
    takeBack(later -> KeyRewindTracker.keyOf(later.effect()).equals(key), HeldDelivery::release);
  }
}
