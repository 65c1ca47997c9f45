package io.quorate.core.pubsub.broker;

import io.quorate.core.pubsub.Farewell;

/**
 * A note from a bus to its broker about a subscriber, in addition to settlements. If the bus's
 * process dies, only the deliveries that it was working on then count as failed. Notes are not part
 * of the broker's state, so a restored broker has none. {@link NoteCodec} defines their format.
 */
public sealed interface Note {
  /** The subscriber is about to start the delivery with {@code tag}, which has failed before. */
  record Begins(long tag) implements Note {}

  /** While {@code enabled}, no delivery of the subscription times out unless the bus is lost. */
  record Renews(boolean enabled) implements Note {}

  /** The bus is lost; sent by the broker's driver, in a {@link Farewell}. */
  record Lost() implements Note {}
}
