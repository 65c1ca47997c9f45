package io.quorate.core.pubsub.bus;

import java.util.ArrayList;
import java.util.BitSet;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import java.util.function.IntFunction;
import java.util.function.Predicate;

/**
 * The running handlers of a subscription that has several, or whose subscriber returns futures.
 * Each slot has its own thread, and each key is in at most one slot. Thread-safe.
 */
final class HandlerSlots {
  private final int size;
  private final IntFunction<Executor> executors;

  /** The numbers of the threads that handlers use, including abandoned handlers. */
  private final BitSet used = new BitSet();

  /** The handlers that have a slot. Only looked up, so their order has no effect. */
  private final Set<HeldDelivery> running = new HashSet<>();

  private final Set<String> keys = new HashSet<>();
  private final List<SubscriberInvoker> invokers = new ArrayList<>();

  HandlerSlots(int size, IntFunction<Executor> executors) {
    this.size = size;
    this.executors = executors;
  }

  synchronized boolean isBusy() {
    return !running.isEmpty();
  }

  /** Returns whether the calling thread runs a handler. */
  synchronized boolean isHere() {
    return invokers.stream().anyMatch(SubscriberInvoker::isHere);
  }

  /** Returns whether {@code delivery} can start now. */
  synchronized boolean hasRoomFor(HeldDelivery delivery) {
    return running.size() < size && (keys.isEmpty() || !keys.contains(keyOf(delivery)));
  }

  synchronized boolean hasIdleSlot() {
    return running.size() < size;
  }

  /**
   * The first item of {@code queue} that need not wait; null if there is none. No slot is freed
   * during the search, so a delivery cannot overtake an earlier one of its key.
   */
  synchronized QueuedItem first(DeliveryQueue queue, Predicate<QueuedItem> mayGoOn) {
    if (running.size() < size) {
      return queue.first(mayGoOn);
    }
    QueuedItem head = queue.peek();
    return head != null && mayGoOn.test(head) ? head : null;
  }

  /**
   * Runs {@code handler} in a free slot. The handler receives the action that frees the slot.
   *
   * @throws java.util.concurrent.RejectedExecutionException if the environment is closed
   */
  void start(HeldDelivery delivery, Consumer<Runnable> handler) {
    int thread;
    SubscriberInvoker invoker;
    synchronized (this) {
      thread = used.nextClearBit(0);
      used.set(thread);
      running.add(delivery);
      if (!keyOf(delivery).isEmpty()) {
        keys.add(keyOf(delivery));
      }
      if (thread == invokers.size()) {
        invokers.add(new SubscriberInvoker());
      }
      invoker = invokers.get(thread);
    }
    executors
        .apply(thread)
        .execute(() -> {
          invoker.begin();
          handler.accept(() -> free(thread, delivery));
          invoker.end();
        });
  }

  /** Frees the slot and the key of {@code delivery}, but not its thread. */
  synchronized void vacate(HeldDelivery delivery) {
    if (running.remove(delivery)) {
      keys.remove(keyOf(delivery));
    }
  }

  private synchronized void free(int thread, HeldDelivery delivery) {
    used.clear(thread);
    vacate(delivery);
  }

  private static String keyOf(HeldDelivery delivery) {
    return delivery.effect().key().isEmpty() ? "" : KeyRewindTracker.keyOf(delivery.effect());
  }
}
