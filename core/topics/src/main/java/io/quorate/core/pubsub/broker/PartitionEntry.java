package io.quorate.core.pubsub.broker;

import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.pubsub.Message;
import io.quorate.core.pubsub.ReplyTo;

/**
 * A stored message. Immutable.
 *
 * <pre>
 * varint sequence | varint timestampMillis | Message | bool replyTo? | [ReplyTo]
 * </pre>
 *
 * @param timestampMillis the time at which the broker stored it; never decreases
 * @param replyTo the address for an answer; null if none is wanted
 */
record PartitionEntry(
    long sequence, long timestampMillis, EncodedMessage encoded, ReplyTo replyTo) {
  private static final byte[] NO_REPLY = {0};

  /** Decodes the message. */
  Message message() {
    return encoded.decode();
  }

  /** The key that determines the order; empty if there is none. */
  String key() {
    return encoded.key();
  }

  int sizeBytes() {
    return encoded.sizeBytes();
  }

  static String keyOf(Message message) {
    return message.key().orElse("");
  }

  /** The bytes that follow the message, which must not be changed. */
  byte[] ending() {
    if (replyTo == null) {
      return NO_REPLY;
    }
    ByteWriter out = new ByteWriter().bool(true);
    Fields.write(out, replyTo);
    return out.finish();
  }

  /** Reads an entry whose message stays in the array of {@code in}. */
  static PartitionEntry read(ByteReader in) {
    return new PartitionEntry(
        in.varint(), in.varint(), EncodedMessage.read(in), in.bool() ? Fields.replyTo(in) : null);
  }
}
