package io.quorate.core.pubsub;

import java.time.Duration;
import java.util.concurrent.CompletableFuture;

/**
 * A message delivered to a subscriber, which settles it once: {@link #ack}, {@link #nack} or {@link
 * #reject}. Settling gives back the credit that the delivery took. Safe for use by many threads.
 *
 * <p>Futures of settling complete once the broker has stored the settlement, and their callbacks
 * run outside the event loops. They fail with {@link FencedException}, with {@link
 * io.quorate.core.RefusedException}, both without effect, or with {@link
 * io.quorate.core.IndeterminateException}. In all three the message may be delivered again.
 */
public interface Delivery {
  Message message();

  /**
   * Returns whether the message deletes its key from a compacted topic.
   *
   * @since 0.5.0
   */
  default boolean isDeletion() {
    return false;
  }

  String topic();

  /** The partition of the topic, from 0. */
  int partition();

  /** The place in the partition, from 0; grows from message to message. */
  long sequence();

  /** The generation of the group in which this member was given the partition; from 1. */
  long generation();

  /**
   * The number of times that the message was delivered to the group, including this one. What the
   * bus has given back for a member that never began with it does not count, as long as that member
   * has it again.
   */
  int attempt();

  /** When it was stored, in milliseconds since 1970 by the clock of the broker's node. */
  long timestampMillis();

  /** The message is done with. */
  CompletableFuture<Void> ack();

  /**
   * The message could not be handled: it comes again after {@code delay}, and until it is settled
   * so does every later message of its key, unless it has failed too often and is given up.
   *
   * @param delay 0 to 365 days
   */
  CompletableFuture<Void> nack(Duration delay);

  /** The message will never be handled: it is given up at once. */
  CompletableFuture<Void> reject(String reason);

  /**
   * The subscriber has {@code time} from now on to settle the message, however short the topic's
   * {@link Redelivery#ackTimeout} is; it may be asked for again. Others of the group wait as long
   * for messages of the same key. Without effect on a delivery that does not count any more.
   *
   * @param time 0 to 365 days
   */
  default void prolong(Duration time) {
    throw new UnsupportedOperationException("this delivery cannot be extended");
  }

  /** Returns whether the publisher waits for an answer. */
  boolean wantsReply();

  /**
   * Answers the publisher. The future tells whether the broker has taken the answer.
   *
   * @throws IllegalStateException if it does not {@linkplain #wantsReply want} one
   * @throws IllegalArgumentException if {@code answer} has a delivery time
   */
  CompletableFuture<Void> reply(Message answer);
}
