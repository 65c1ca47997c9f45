package io.quorate.core.pubsub.bus;

import io.quorate.core.pubsub.broker.protocol.BrokerEffect;
import java.util.BitSet;
import java.util.LinkedHashMap;
import java.util.Map;

/**
 * The handlers of a subscription that have outlasted their time limit, and have not ended yet. They
 * keep their threads, but no slot. Thread-safe.
 */
final class AbandonedCallTable {
  private static final int MAX_CALLS = 1_024;

  /** A message that hangs again waits here, so that it takes no more threads or attempts. */
  private static final int MAX_CALLS_OF_A_MESSAGE = 2;

  /** The number of the thread that each call keeps, if it ran on the subscription's own. */
  private final Map<HeldDelivery, Integer> threads = new LinkedHashMap<>();

  private final BitSet taken = new BitSet();
  private int ownThread;
  private volatile boolean isEmpty = true;

  boolean isEmpty() {
    return isEmpty;
  }

  synchronized boolean hasRoom() {
    return threads.size() < MAX_CALLS;
  }

  /** Adds a call; returns the number of a thread that no call keeps. */
  synchronized int add(HeldDelivery delivery) {
    threads.put(delivery, ownThread);
    taken.set(ownThread);
    isEmpty = false;
    ownThread = taken.nextClearBit(0);
    return ownThread;
  }

  synchronized void remove(HeldDelivery delivery) {
    taken.clear(threads.remove(delivery));
    isEmpty = threads.isEmpty();
  }

  /** Returns whether {@code next} must wait for the end of an earlier call for its message. */
  synchronized boolean holdsBack(BrokerEffect.Deliver next) {
    return threads.keySet().stream()
            .filter(each ->
                each.sequence() == next.sequence()
                    && each.partition() == next.partition()
                    && each.topic().equals(next.topic()))
            .count()
        >= MAX_CALLS_OF_A_MESSAGE;
  }
}
