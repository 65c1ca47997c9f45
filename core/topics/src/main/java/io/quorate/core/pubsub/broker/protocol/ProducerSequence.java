package io.quorate.core.pubsub.broker.protocol;

import io.quorate.core.argument.Text;
import io.quorate.core.pubsub.TopicKind;

/**
 * The identity of a message that is published again to a {@link TopicKind#DEDUP} topic.
 *
 * @param producer the publisher's id, a {@linkplain Text#requireName name}; one publisher at a time
 * @param sequence grows with each message of the producer to the topic; at least 0
 */
public record ProducerSequence(String producer, long sequence) {
  public ProducerSequence {
    Text.requireName("producer", producer);
    if (sequence < 0) {
      throw new IllegalArgumentException("sequence must be at least 0, was " + sequence);
    }
  }
}
