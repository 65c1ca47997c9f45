package io.quorate.core.pubsub;

import java.util.SortedSet;

/**
 * Handles the messages of one subscription. Called by one thread at a time, in the order of each
 * key; it may block, which holds up this subscription and no other. With {@link
 * SubscribeOptions#withConcurrency}, several threads call it at once, for different keys.
 */
@FunctionalInterface
public interface Subscriber {
  /**
   * A message has arrived. If it throws, the message is {@linkplain Delivery#nack refused} with the
   * subscription's retry delay, unless it is settled already.
   */
  void onDelivery(Delivery delivery) throws Exception;

  /** Messages are missing; called in order with the deliveries of the partition. */
  default void onGap(Gap gap) {}

  /**
   * The partitions of {@code topic} that this member of a group has from now on. It can still
   * finish the deliveries that it has begun, and may get messages without a key from any partition.
   */
  default void onAssignment(String topic, long generation, SortedSet<Integer> partitions) {}

  /**
   * The subscription has ended: it was closed, or {@code reason} says what ended it. Called once,
   * the last call of all.
   */
  default void onClosed(String reason) {}
}
