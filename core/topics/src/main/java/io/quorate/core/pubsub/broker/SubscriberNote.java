package io.quorate.core.pubsub.broker;

import io.quorate.core.pubsub.broker.protocol.Farewell;

/**
 * A note from a bus to its broker about a subscriber, in addition to settlements. If the bus's
 * process dies, only the deliveries that it was working on then count as failed. Notes are not part
 * of the broker's state, so a restored broker has none. {@link SubscriberNoteCodec} defines their
 * format.
 */
public sealed interface SubscriberNote {
  /** The subscriber is about to start the delivery with {@code tag}, which has failed before. */
  record Begins(long tag) implements SubscriberNote {}

  /** While {@code enabled}, no delivery of the subscription times out unless the bus is lost. */
  record Renews(boolean enabled) implements SubscriberNote {}

  /** The bus is lost; sent by the broker's driver, in a {@link Farewell}. */
  record Lost() implements SubscriberNote {}
}
