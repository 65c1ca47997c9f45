package io.quorate.core.pubsub.bus;

import java.util.BitSet;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import java.util.function.IntFunction;
import java.util.function.Predicate;
import java.util.stream.Stream;

/**
 * The running handlers of a subscription that has several, or whose subscriber returns futures.
 * Each slot has its own thread, and each key is in at most one slot. Thread-safe.
 */
final class HandlerSlots {
  private final int size;
  private final IntFunction<Executor> executors;
  private final BitSet used = new BitSet();
  private final Set<String> keys = new HashSet<>();
  private final List<SubscriberInvoker> invokers;

  HandlerSlots(int size, IntFunction<Executor> executors) {
    this.size = size;
    this.executors = executors;
    this.invokers = Stream.generate(SubscriberInvoker::new).limit(size).toList();
  }

  synchronized boolean isBusy() {
    return !used.isEmpty();
  }

  /** Returns whether the calling thread runs a handler. */
  boolean isHere() {
    return invokers.stream().anyMatch(SubscriberInvoker::isHere);
  }

  /** Returns whether {@code delivery} can start now. */
  synchronized boolean hasRoomFor(HeldDelivery delivery) {
    return used.cardinality() < size && (keys.isEmpty() || !keys.contains(keyOf(delivery)));
  }

  /**
   * The first item of {@code queue} that need not wait; null if there is none. No slot is freed
   * during the search, so a delivery cannot overtake an earlier one of its key.
   */
  synchronized Object first(DeliveryQueue queue, Predicate<Object> mayGoOn) {
    if (used.cardinality() < size) {
      return queue.first(mayGoOn);
    }
    Object head = queue.peek();
    return head != null && mayGoOn.test(head) ? head : null;
  }

  /**
   * Runs {@code handler} in a free slot. The handler receives the action that frees the slot.
   *
   * @throws java.util.concurrent.RejectedExecutionException if the environment is closed
   */
  void start(HeldDelivery delivery, Consumer<Runnable> handler) {
    String key = keyOf(delivery);
    int slot = take(key);
    executors
        .apply(slot)
        .execute(() -> {
          invokers.get(slot).begin();
          handler.accept(() -> free(slot, key));
          invokers.get(slot).end();
        });
  }

  private synchronized int take(String key) {
    int slot = used.nextClearBit(0);
    used.set(slot);
    if (!key.isEmpty()) {
      keys.add(key);
    }
    return slot;
  }

  private synchronized void free(int slot, String key) {
    used.clear(slot);
    keys.remove(key);
  }

  private static String keyOf(HeldDelivery delivery) {
    return delivery.effect().key().isEmpty() ? "" : KeyRewindTracker.keyOf(delivery.effect());
  }
}
