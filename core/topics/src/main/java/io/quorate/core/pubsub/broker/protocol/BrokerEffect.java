package io.quorate.core.pubsub.broker.protocol;

import io.quorate.core.codec.Codec;
import io.quorate.core.pubsub.Gap;
import io.quorate.core.pubsub.Message;
import io.quorate.core.pubsub.ReplyTo;
import io.quorate.core.pubsub.TopicKind;
import io.quorate.core.pubsub.broker.BrokerEffectCodec;
import io.quorate.core.pubsub.broker.MessageAccessHolder;
import java.util.List;
import java.util.Optional;

/**
 * An effect of a {@link BrokerCore} that concerns a session. In a replicated log every replica
 * comes to the same effects; each performs those of the sessions that are its own.
 *
 * @hidden
 */
public sealed interface BrokerEffect {
  /** Versioned; an effect it does not know is malformed. */
  Codec<BrokerEffect> CODEC = new BrokerEffectCodec(MessageAccessHolder.get());

  /** The session that receives the effect. */
  String session();

  /**
   * A message for a subscription.
   *
   * @param epoch when the topic was created, by the broker's time; another one is another topic
   * @param tag grows with each delivery to the subscription, from 1; by it the delivery is settled
   * @param generation of the group when the subscription was given the partition
   * @param attempt how often the group has tried the message, this time included; older brokers
   *     count how often they have handed it out
   * @param heldFrom what is below it was handed out, or is gone; from here on something may be held
   *     back though later messages are not; {@link Long#MAX_VALUE} if the broker did not say
   * @hidden
   */
  record Deliver(
      String session,
      long subscription,
      long tag,
      TopicKind kind,
      String topic,
      long epoch,
      int partition,
      long sequence,
      long generation,
      int attempt,
      long timestampMillis,
      Message message,
      Optional<ReplyTo> replyTo,
      long heldFrom)
      implements BrokerEffect {
    /** The same delivery of a message that was stored at {@code timestampMillis}. */
    public Deliver withTimestamp(long timestampMillis) {
      return new Deliver(
          session,
          subscription,
          tag,
          kind,
          topic,
          epoch,
          partition,
          sequence,
          generation,
          attempt,
          timestampMillis,
          message,
          replyTo,
          heldFrom);
    }
  }

  /**
   * Messages that a subscription will not get.
   *
   * @hidden
   */
  record Missed(String session, long subscription, Gap gap) implements BrokerEffect {}

  /**
   * The partitions of a topic that a member of a group has from now on.
   *
   * @hidden
   */
  record Assign(
      String session, long subscription, String topic, long generation, List<Integer> partitions)
      implements BrokerEffect {
    public Assign {
      partitions = List.copyOf(partitions);
    }
  }

  /**
   * An answer to a request of the session.
   *
   * @hidden
   */
  record Answered(String session, long correlation, Message message) implements BrokerEffect {}

  /**
   * The session is over, and so are its subscriptions.
   *
   * @hidden
   */
  record Ended(String session, String reason) implements BrokerEffect {}
}
