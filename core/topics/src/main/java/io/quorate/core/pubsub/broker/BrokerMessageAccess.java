package io.quorate.core.pubsub.broker;

import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.Codec;
import io.quorate.core.pubsub.Message;
import io.quorate.core.pubsub.broker.protocol.ProducerSequence;
import java.util.Optional;

/**
 * Operations on messages that brokers need and users must not have, such as sharing payloads
 * without a copy. The package of {@link Message} provides the implementation, since members of that
 * type that are visible here would be public.
 *
 * <pre>
 * Message    text key | varint headers | (text name | text value)* | bool producer?
 *            | [text producer | varint sequence] | block payload
 * </pre>
 */
public interface BrokerMessageAccess extends Codec<Message> {
  /**
   * Returns {@code message} without the fields that matter only until it is stored: its producer's
   * sequence and its delivery time.
   */
  Message asStored(Message message);

  /** As {@link #read}, but a large payload shares the array of {@code in}, which never changes. */
  Message readSharing(ByteReader in);

  /** The sequence that {@link Message#withProducer} has given to {@code message}. */
  Optional<ProducerSequence> producerOf(Message message);

  /** The size of {@code message} as it is written, if its texts are ASCII. Others take more. */
  int minBytes(Message message);
}
