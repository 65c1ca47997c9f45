package io.quorate.core.pubsub.broker;

import io.quorate.core.pubsub.broker.protocol.Farewell;

/**
 * A note from a bus to its broker about a subscriber, in addition to settlements. If the bus's
 * process dies, only the deliveries that it was working on then count as failed. Notes are not part
 * of the broker's state, so a restored broker has none. {@link SubscriberNoteCodec} defines their
 * format.
 *
 * <p>{@link Extends}, {@link Shares} and {@link BacksOff} do change the state of an upgraded
 * broker. Any other broker ignores them and answers with {@code PutBack}, so a bus need not know
 * the level of its broker.
 */
public sealed interface SubscriberNote {
  /** The subscriber is about to start the delivery with {@code tag}, which has failed before. */
  record Begins(long tag) implements SubscriberNote {}

  /** While {@code enabled}, no delivery of the subscription times out unless the bus is lost. */
  record Renews(boolean enabled) implements SubscriberNote {}

  /** Restarts the time limit of the delivery with {@code tag}. */
  record Extends(long tag) implements SubscriberNote {}

  /** The member has room for messages without a key, even from partitions of other members. */
  record Shares() implements SubscriberNote {}

  /**
   * The delivery with {@code tag} is about to be refused with a delay for an outage. That delay
   * ends as soon as the group has handled a message. Only buses of 0.4.0 send this note, and it has
   * no effect from level 8 on.
   */
  record BacksOff(long tag) implements SubscriberNote {}

  /**
   * The delivery with {@code tag} is about to be refused because its subscriber has thrown. From
   * level 8 on, this note changes the state: the broker may choose a shorter delay.
   *
   * @param retryDelayMillis the first delay of the subscription; 0 to 1 day
   */
  record Threw(long tag, long retryDelayMillis) implements SubscriberNote {}

  /**
   * Asks whether the delivery with {@code tag} may start beside others. If so, a broker of level 8
   * takes the note for {@link Begins} and answers {@code Done}.
   */
  record Asks(long tag) implements SubscriberNote {
    /**
     * The tag in the {@code PutBack} for a delivery that must start alone. A broker of a lower
     * level answers with its next tag, which is higher.
     */
    public static final long ALONE = 1;
  }

  /** The bus is lost; sent by the broker's driver, in a {@link Farewell}. */
  record Lost() implements SubscriberNote {}
}
