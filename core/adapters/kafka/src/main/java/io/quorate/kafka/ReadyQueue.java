package io.quorate.kafka;

import java.util.ArrayDeque;
import java.util.Deque;
import java.util.function.Consumer;
import java.util.function.Predicate;

/** Items for a subscriber, in order: messages, and other calls between them. */
final class ReadyQueue {
  /** Limits for waiting messages and their bytes, at which fetching stops. */
  private static final int MAX_MESSAGES = 10_000;

  private static final long MAX_BYTES = 16L << 20;

  private final Deque<Object> queue = new ArrayDeque<>();
  private long bytes;

  private static int sizeOf(Object each) {
    return each instanceof UnsettledMessageBuffer.Item item ? item.bytes : 0;
  }

  void addLast(Object next) {
    queue.addLast(next);
    bytes += sizeOf(next);
  }

  void addFirst(UnsettledMessageBuffer.Item next) {
    queue.addFirst(next);
    bytes += sizeOf(next);
  }

  /** Returns the next message or call; null if the queue is empty. */
  Object peek() {
    return queue.peekFirst();
  }

  Object poll() {
    Object next = queue.pollFirst();
    bytes -= sizeOf(next);
    return next;
  }

  void forEachItem(Consumer<UnsettledMessageBuffer.Item> each) {
    for (Object next : queue) {
      if (next instanceof UnsettledMessageBuffer.Item item) {
        each.accept(item);
      }
    }
  }

  void removeItems(Predicate<UnsettledMessageBuffer.Item> which) {
    queue.removeIf(each -> {
      boolean goes = each instanceof UnsettledMessageBuffer.Item item && which.test(item);
      if (goes) {
        bytes -= sizeOf(each);
      }
      return goes;
    });
  }

  long bytes() {
    return bytes;
  }

  /** Returns whether enough messages wait. */
  boolean isFull() {
    return queue.size() >= MAX_MESSAGES || bytes >= MAX_BYTES;
  }
}
