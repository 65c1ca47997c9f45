package io.quorate.core.pubsub.bus;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.Predicate;

/**
 * Deliveries and events that wait for one subscriber. The subscriber's thread takes them from the
 * front; only the bus's loop returns deliveries to the broker. Thread-safe.
 */
final class DeliveryQueue {
  private final Deque<QueuedItem> items = new ArrayDeque<>();

  /** False if no item is a {@link HeldRun}. */
  private boolean mayHaveRuns;

  synchronized void add(QueuedItem item) {
    items.add(item);
    mayHaveRuns |= item instanceof HeldRun;
  }

  /** The first item; null if there is none. */
  synchronized QueuedItem peek() {
    return items.peek();
  }

  /** The first item that {@code which} selects; null if there is none. Spreads the runs. */
  QueuedItem first(Predicate<QueuedItem> which) {
    spread();
    synchronized (this) {
      return items.stream().filter(which).findFirst().orElse(null);
    }
  }

  /** The first {@code most} deliveries that {@code which} selects, without those in runs. */
  synchronized List<HeldDelivery> deliveries(Predicate<HeldDelivery> which, int most) {
    return items.stream()
        .filter(item -> item instanceof HeldDelivery delivery && which.test(delivery))
        .map(HeldDelivery.class::cast)
        .limit(most)
        .toList();
  }

  synchronized void remove(QueuedItem item) {
    items.remove(item);
  }

  synchronized boolean isEmpty() {
    return items.isEmpty();
  }

  /** Replaces each run by its single deliveries, including the one that is being handled. */
  void spread() {
    List<HeldRun> runs = new ArrayList<>();
    synchronized (this) {
      for (int left = mayHaveRuns ? items.size() : 0; left > 0; left--) {
        QueuedItem item = items.remove();
        if (item instanceof HeldRun run) {
          runs.add(run);
          items.addAll(run.takeRest());
        } else {
          items.add(item);
        }
      }
      mayHaveRuns = false;
    }
    runs.forEach(run -> run.detach(false));
  }

  /** The present items, without runs. */
  private List<QueuedItem> singles() {
    spread();
    synchronized (this) {
      return List.copyOf(items);
    }
  }

  /**
   * Removes deliveries that the broker will repeat, the latest first. Meanwhile the subscriber's
   * thread takes deliveries from the front, and must not get one after an earlier one of its key
   * was removed.
   */
  void takeBack(Predicate<HeldDelivery> which, Consumer<HeldDelivery> how) {
    List<HeldDelivery> found = new ArrayList<>();
    for (QueuedItem each : singles()) {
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
    for (QueuedItem each : singles()) {
      if (each instanceof HeldDelivery delivery
          && delivery.isWaiting()
          && !delivery.effect().key().isEmpty()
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
