package io.quorate.core.pubsub.broker;

import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.pubsub.Message;
import io.quorate.core.pubsub.ReplyTo;

/**
 * A stored message. Immutable.
 *
 * @param timestampMillis the time at which the broker stored it; never decreases
 * @param replyTo the address for an answer; null if none is wanted
 */
record PartitionEntry(long sequence, long timestampMillis, Message message, ReplyTo replyTo) {
  /** The key that determines the order; empty if there is none. */
  String key() {
    return keyOf(message);
  }

  static String keyOf(Message message) {
    return message.key().orElse("");
  }

  /**
   *
   *
   * <pre>
   * varint sequence | varint timestampMillis | Message | bool replyTo? | [ReplyTo]
   * </pre>
   */
  void write(ByteWriter out, BrokerMessageAccess messages) {
    out.varint(sequence).varint(timestampMillis);
    messages.write(out, message);
    out.bool(replyTo != null);
    if (replyTo != null) {
      Fields.write(out, replyTo);
    }
  }

  static PartitionEntry read(ByteReader in, BrokerMessageAccess messages) {
    return new PartitionEntry(
        in.varint(), in.varint(), messages.read(in), in.bool() ? Fields.replyTo(in) : null);
  }
}
