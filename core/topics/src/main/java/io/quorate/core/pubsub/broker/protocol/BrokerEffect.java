package io.quorate.core.pubsub.broker.protocol;

import io.quorate.core.codec.Codec;
import io.quorate.core.pubsub.Gap;
import io.quorate.core.pubsub.Message;
import io.quorate.core.pubsub.ReplyTo;
import io.quorate.core.pubsub.TopicKind;
import io.quorate.core.pubsub.broker.BrokerEffectCodec;
import io.quorate.core.pubsub.broker.EncodedMessage;
import io.quorate.core.pubsub.broker.EntryBlock;
import io.quorate.core.pubsub.broker.MessageAccessHolder;
import java.util.List;
import java.util.Optional;
import java.util.stream.IntStream;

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

  /** This effect as it is sent to another process: a run becomes its single deliveries. */
  default List<BrokerEffect> singles() {
    return List.of(this);
  }

  /**
   * A message for a subscription.
   *
   * @param epoch when the topic was created, by the broker's time; another one is another topic
   * @param tag grows with each delivery to the subscription, from 1; by it the delivery is settled
   * @param generation of the group when the subscription was given the partition
   * @param attempt how often the group has tried the message, this time included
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
      EncodedMessage encoded,
      Optional<ReplyTo> replyTo,
      long heldFrom)
      implements BrokerEffect {
    /** Decodes the message. */
    public Message message() {
      return encoded.decode();
    }

    /** The key of the message; empty if it has none. */
    public String key() {
      return encoded.key();
    }

    /** As {@link Message#sizeBytes}. */
    public int sizeBytes() {
      return encoded.sizeBytes();
    }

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
          encoded,
          replyTo,
          heldFrom);
    }
  }

  /**
   * The first deliveries of {@code count} messages with consecutive sequences, under consecutive
   * tags. The messages were stored at the same time, and want no reply. Only its {@link #singles}
   * can be encoded.
   *
   * @param tag of the first delivery
   * @param from the index of the first message in {@code entries}
   * @param heldFrom of the last delivery
   * @hidden
   */
  record DeliverRun(
      String session,
      long subscription,
      long tag,
      TopicKind kind,
      String topic,
      long epoch,
      int partition,
      long generation,
      long timestampMillis,
      EntryBlock entries,
      int from,
      int count,
      long heldFrom)
      implements BrokerEffect {
    /** The sequence of the first message. */
    public long sequence() {
      return entries.sequence(from);
    }

    public EncodedMessage message(int index) {
      return entries.message(from + index);
    }

    /** The sum of the sizes of the messages. */
    public long sizeBytes() {
      long bytes = 0;
      for (int i = from; i < from + count; i++) {
        bytes += entries.sizeBytes(i);
      }
      return bytes;
    }

    public Deliver delivery(int index) {
      long sequence = sequence() + index;
      return new Deliver(
          session,
          subscription,
          tag + index,
          kind,
          topic,
          epoch,
          partition,
          sequence,
          generation,
          1,
          timestampMillis,
          message(index),
          Optional.empty(),
          Math.min(heldFrom, sequence + 1));
    }

    @Override
    public List<BrokerEffect> singles() {
      return IntStream.range(0, count).<BrokerEffect>mapToObj(this::delivery).toList();
    }

    /** The same deliveries of messages that were stored at {@code timestampMillis}. */
    public DeliverRun withTimestamp(long timestampMillis) {
      return new DeliverRun(
          session,
          subscription,
          tag,
          kind,
          topic,
          epoch,
          partition,
          generation,
          timestampMillis,
          entries,
          from,
          count,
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
