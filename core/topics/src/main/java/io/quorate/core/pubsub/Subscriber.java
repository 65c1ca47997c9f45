package io.quorate.core.pubsub;

import java.util.SortedSet;

/**
 * Handles the messages of one subscription. Called by one thread at a time, in the order of each
 * key; it may block, which holds up this subscription and no other. With {@link
 * SubscribeOptions#withConcurrency}, several threads call it at once, for different keys.
 *
 * <p>If a member dies or outlasts its lease, only the message that it was handling counts as
 * failed, and its late acknowledgements fail with {@code FencedException}. A member that fails
 * every message is suspended for up to a minute, unless it is the last of its group. Messages that
 * have lost their subscriber twice run one at a time in each process, so that a crash makes no dead
 * letter of another message.
 *
 * <p>After the handling limit, a message is delivered again, and the hung call no longer counts
 * against the concurrency. Its result is ignored. A message that hangs twice in one subscription
 * waits there until one of these calls ends. A call that has settled its message has no limit.
 *
 * <p>The log shows each class of exception once a minute, with its stack trace and group, and up to
 * 100 dead letters a minute. A restart of a broker in memory causes {@code onGap(BROKER_LOST)}.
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
