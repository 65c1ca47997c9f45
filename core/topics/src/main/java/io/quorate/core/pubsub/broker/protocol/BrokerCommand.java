package io.quorate.core.pubsub.broker.protocol;

import io.quorate.core.argument.Text;
import io.quorate.core.codec.Codec;
import io.quorate.core.pubsub.Broker;
import io.quorate.core.pubsub.DeadLetterReason;
import io.quorate.core.pubsub.Message;
import io.quorate.core.pubsub.Overflow;
import io.quorate.core.pubsub.ReplyTo;
import io.quorate.core.pubsub.StartPosition;
import io.quorate.core.pubsub.TopicOptions;
import io.quorate.core.pubsub.TopicPattern;
import io.quorate.core.pubsub.broker.BrokerCommandCodec;
import io.quorate.core.pubsub.broker.BrokerLimits;
import io.quorate.core.pubsub.broker.EncodedMessageList;
import io.quorate.core.pubsub.broker.MessageAccessHolder;
import java.util.List;
import java.util.Objects;
import java.util.Optional;

/**
 * A command to a {@link BrokerCore}. Commands that may be repeated say so.
 *
 * @hidden
 */
public sealed interface BrokerCommand {
  /** Versioned; a command it does not know is malformed. */
  Codec<BrokerCommand> CODEC = new BrokerCommandCodec(MessageAccessHolder.get());

  /**
   * Returns whether the command that {@link #CODEC} has written as {@code bytes} may need more
   * memory than it frees: it stores messages, or creates a topic. Subscriptions and changes of
   * options do not count, since they are needed to empty a full topic. Costs nothing.
   */
  static boolean mayGrowState(byte[] bytes) {
    return BrokerCommandCodec.mayGrowState(bytes);
  }

  /** The messages that this command stores; none if it does something else. */
  default List<Message> messages() {
    return List.of();
  }

  /**
   * Creates a topic; may be repeated.
   *
   * @hidden
   */
  record Create(String topic, TopicOptions options) implements BrokerCommand {
    public Create {
      TopicPattern.requireTopic(topic);
      Objects.requireNonNull(options, "options");
    }
  }

  /**
   * Deletes a topic with its messages and groups. Since 0.2: to be given only to who is known to
   * understand it, as a {@link Broker} takes care of.
   *
   * @hidden
   */
  record Delete(String topic) implements BrokerCommand {
    public Delete {
      TopicPattern.requireTopic(topic);
    }
  }

  /**
   * Drops the messages that exceed the size limits of a topic, as far as its {@link Overflow}
   * allows; may be repeated. Brokers submit this after a {@link Change}, if all replicas support
   * it.
   *
   * @hidden
   */
  record Trim(String topic) implements BrokerCommand {
    public Trim {
      TopicPattern.requireTopic(topic);
    }
  }

  /**
   * Lets a subscription receive small messages beyond its credits, if it exists; may be repeated.
   * As with {@link Delete}, all members must support it.
   *
   * @param bytes the usual size of all outstanding deliveries, at most 4 MiB
   * @hidden
   * @since 0.2.0
   */
  record ReadAhead(String session, long subscription, int bytes) implements BrokerCommand {
    /** The largest value of {@link #bytes}. */
    public static final int MAX_BYTES = 4 << 20;

    public ReadAhead {
      Objects.requireNonNull(session, "session");
      if (bytes < 1 || bytes > MAX_BYTES) {
        throw new IllegalArgumentException("bytes must be 1 to " + MAX_BYTES + ", was " + bytes);
      }
    }
  }

  /**
   * Appends messages of a backup; one outcome. As with {@link Delete}, all members must support it.
   *
   * @param partition the partition of messages without a key, modulo the number of partitions
   * @param settledBy groups that skip these messages, unless they have earlier ones to receive.
   *     Missing groups are created
   * @param sequences the former sequence of each message, and then that of the next one; empty if
   *     they are unknown. No message gets a lower sequence, and a message that is still at its
   *     sequence is not appended again
   * @hidden
   */
  record Load(
      String topic,
      int partition,
      List<String> settledBy,
      List<Message> messages,
      List<Long> sequences)
      implements BrokerCommand {
    /** Messages whose former sequences are unknown. */
    public Load(String topic, int partition, List<String> settledBy, List<Message> messages) {
      this(topic, partition, settledBy, messages, List.of());
    }

    public Load {
      sequences = List.copyOf(sequences);
      if (!sequences.isEmpty() && sequences.size() != messages.size() + 1) {
        throw new IllegalArgumentException(
            "sequences must be one more than the "
                + messages.size()
                + " messages, were "
                + sequences.size());
      }
      TopicPattern.requireTopic(topic);
      if (partition < 0) {
        throw new IllegalArgumentException("partition must not be negative, was " + partition);
      }
      settledBy = List.copyOf(settledBy);
      settledBy.forEach(group -> Text.requireName("group", group));
      messages = List.copyOf(messages);
    }
  }

  /**
   * Moves a group, even while it has members; their open deliveries are fenced. A missing group is
   * created. As with {@link Delete}, all members must support it.
   *
   * @param sequences the next message of each partition
   * @hidden
   */
  record Seek(String topic, String group, List<Long> sequences) implements BrokerCommand {
    public Seek {
      TopicPattern.requireTopic(topic);
      Text.requireName("group", group);
      sequences = List.copyOf(sequences);
      if (sequences.stream().anyMatch(sequence -> sequence < 0)) {
        throw new IllegalArgumentException("sequences must not be negative, were " + sequences);
      }
    }
  }

  /**
   * Changes the options of a topic; may be repeated. As {@link Delete}, since 0.2.
   *
   * @hidden
   */
  record Change(String topic, TopicOptions options) implements BrokerCommand {
    public Change {
      TopicPattern.requireTopic(topic);
      Objects.requireNonNull(options, "options");
    }
  }

  /**
   * Asks for the options of a topic.
   *
   * @hidden
   */
  record Describe(String topic) implements BrokerCommand {
    public Describe {
      TopicPattern.requireTopic(topic);
    }
  }

  /**
   * Forgets a group without members; refused if there is none.
   *
   * @hidden
   */
  record DropGroup(String topic, String group) implements BrokerCommand {
    public DropGroup {
      TopicPattern.requireTopic(topic);
      Text.requireName("group", group);
    }
  }

  /**
   * Stores messages in order; one outcome for each. May be repeated on DEDUP topics.
   *
   * @param stamp the sequence of the first message, and by counting on of each other, on a DEDUP
   *     topic; a message's own comes first
   * @hidden
   */
  record Publish(String topic, Optional<ProducerSequence> stamp, List<Message> messages)
      implements BrokerCommand {
    public Publish {
      TopicPattern.requireTopic(topic);
      Objects.requireNonNull(stamp, "stamp");
      messages = messages instanceof EncodedMessageList ? messages : List.copyOf(messages);
    }
  }

  /**
   * Keeps messages until the time of their {@link Message#deliverAt}, and stores those without such
   * a time at once; one outcome for each. May be repeated on DEDUP topics. As with {@link Delete},
   * all members must run the present release.
   *
   * @param stamp as in {@link Publish}
   * @hidden
   */
  record Schedule(String topic, Optional<ProducerSequence> stamp, List<Message> messages)
      implements BrokerCommand {
    public Schedule {
      TopicPattern.requireTopic(topic);
      Objects.requireNonNull(stamp, "stamp");
      messages = List.copyOf(messages);
    }
  }

  /**
   * Says what time it is, for messages that wait for one. May be repeated. As {@link Schedule}.
   *
   * @param wallMillis in milliseconds since 1970
   * @hidden
   */
  record Clock(long wallMillis) implements BrokerCommand {
    public Clock {
      if (wallMillis < 0) {
        throw new IllegalArgumentException("wallMillis must not be negative, was " + wallMillis);
      }
    }
  }

  /**
   * Stores a message whose answer goes to {@code replyTo}, if anybody is subscribed.
   *
   * @hidden
   */
  record Ask(String topic, Message message, ReplyTo replyTo) implements BrokerCommand {
    public Ask {
      TopicPattern.requireTopic(topic);
      Objects.requireNonNull(message, "message");
      Objects.requireNonNull(replyTo, "replyTo");
    }
  }

  /**
   * Sends an answer to who has asked.
   *
   * @hidden
   */
  record Answer(ReplyTo replyTo, Message message) implements BrokerCommand {
    public Answer {
      Objects.requireNonNull(replyTo, "replyTo");
      Objects.requireNonNull(message, "message");
    }
  }

  /**
   * Opens a session, or renews it; may be repeated. Effects for its subscriptions name it.
   *
   * @param session unique for ever; a {@linkplain Text#requireName name}
   * @param leaseMillis without a sign of life after which it ends; 1 to a day
   * @hidden
   */
  record OpenSession(String session, long leaseMillis) implements BrokerCommand {
    private static final long MAX_LEASE_MILLIS = 86_400_000;

    public OpenSession {
      Text.requireName("session", session);
      if (leaseMillis < 1 || leaseMillis > MAX_LEASE_MILLIS) {
        throw new IllegalArgumentException("leaseMillis must be 1 to a day, was " + leaseMillis);
      }
    }
  }

  /**
   * A sign of life; may be repeated.
   *
   * @hidden
   */
  record KeepAlive(String session) implements BrokerCommand {
    public KeepAlive {
      Objects.requireNonNull(session, "session");
    }
  }

  /**
   * Ends a session and all its subscriptions; may be repeated.
   *
   * @hidden
   */
  record CloseSession(String session) implements BrokerCommand {
    public CloseSession {
      Objects.requireNonNull(session, "session");
    }
  }

  /**
   * Hands out again, with the same tags, what the session has not settled: effects may have been
   * lost. May be repeated, for a tag that is known already says nothing new.
   *
   * @hidden
   */
  record Resume(String session) implements BrokerCommand {
    public Resume {
      Objects.requireNonNull(session, "session");
    }
  }

  /**
   * Subscribes; may be repeated.
   *
   * @param subscription the session's number for it; never used again
   * @param credits deliveries that may be outstanding
   * @param readOnly whether the subscriber may only read the topic, and therefore cannot take or
   *     delay the messages of others. The host sets this once all members support it
   * @hidden
   */
  record Subscribe(
      String session,
      long subscription,
      TopicPattern pattern,
      Optional<String> group,
      StartPosition start,
      int credits,
      boolean readOnly)
      implements BrokerCommand {
    /** A subscription as a bus requests it. */
    public Subscribe(
        String session,
        long subscription,
        TopicPattern pattern,
        Optional<String> group,
        StartPosition start,
        int credits) {
      this(session, subscription, pattern, group, start, credits, false);
    }

    public Subscribe {
      Objects.requireNonNull(session, "session");
      Objects.requireNonNull(pattern, "pattern");
      Objects.requireNonNull(start, "start");
      group.ifPresent(name -> Text.requireName("group", name));
      if (credits < 1 || credits > BrokerLimits.MAX_CREDITS) {
        throw new IllegalArgumentException("credits must be 1 to 65,536, was " + credits);
      }
    }

    /** The same subscription with other rights. */
    public Subscribe withReadOnly(boolean readOnly) {
      return new Subscribe(session, subscription, pattern, group, start, credits, readOnly);
    }
  }

  /**
   * Changes {@link Subscribe#readOnly} of a subscription, if it exists; may be repeated. From the
   * first such command on, the broker notes which groups have consumers. As with {@link Delete},
   * all members must support it.
   *
   * @hidden
   */
  record Restrict(String session, long subscription, boolean readOnly) implements BrokerCommand {
    public Restrict {
      Objects.requireNonNull(session, "session");
    }
  }

  /**
   * Ends a subscription; may be repeated.
   *
   * @hidden
   */
  record Unsubscribe(String session, long subscription) implements BrokerCommand {
    public Unsubscribe {
      Objects.requireNonNull(session, "session");
    }
  }

  /**
   * Settles deliveries in order; one outcome for each. A repeated one is fenced.
   *
   * @hidden
   */
  record Settle(String session, List<Settlement> settlements) implements BrokerCommand {
    public Settle {
      Objects.requireNonNull(session, "session");
      settlements = List.copyOf(settlements);
    }
  }

  /**
   * Records that every replica supports {@code level}, whose rules apply to all later commands; may
   * be repeated. Replicas of 0.3.0 stop at this command.
   *
   * @hidden
   * @since 0.4.0
   */
  record Upgrade(int level) implements BrokerCommand {
    /** The level of 0.4.0, with its rules for dead letters, retention and shared work. */
    public static final int LEVEL = 7;

    /** The level of 0.5.0, with its rules for retries. Replicas of 0.4.0 stop at it. */
    public static final int RETRY_LEVEL = 8;

    public Upgrade {
      if (level < LEVEL || level > RETRY_LEVEL) {
        throw new IllegalArgumentException(
            "level must be " + LEVEL + " to " + RETRY_LEVEL + ", was " + level);
      }
    }
  }

  /**
   * Settles messages of one partition for a group, without a delivery: letters that an operator has
   * resent or discarded, or restored messages. Only after {@link Upgrade#RETRY_LEVEL}.
   *
   * @hidden
   * @since 0.5.0
   */
  record Dismiss(String topic, String group, int partition, List<Long> sequences)
      implements BrokerCommand {
    public Dismiss {
      TopicPattern.requireTopic(topic);
      Text.requireName("group", group);
      sequences = List.copyOf(sequences);
      if (partition < 0) {
        throw new IllegalArgumentException("partition must not be negative, was " + partition);
      }
    }
  }

  /**
   * Returns a dead letter to its topic, for the group that has failed to handle it. Only after an
   * {@link Upgrade}.
   *
   * @hidden
   * @since 0.4.0
   */
  record Requeue(Message letter) implements BrokerCommand {
    public Requeue {
      if (DeadLetterReason.of(letter).isEmpty()) {
        throw new IllegalArgumentException("letter must be a dead letter, was " + letter);
      }
    }

    @Override
    public List<Message> messages() {
      return List.of(letter);
    }
  }

  /**
   * Only time has passed.
   *
   * @hidden
   */
  record Tick() implements BrokerCommand {}

  /**
   * The verdict of a subscriber on a delivery, or on several that follow each other.
   *
   * @param tag as in {@link BrokerEffect.Deliver}
   * @param count of deliveries, with the tags {@code [tag, tag + count)}; 1 unless it is an ACK. 1
   *     to 65,536
   * @param delayMillis of a NACK, until the message comes again; 0 to 365 days
   * @param reason of a NACK or REJECT, for people; at most 1,024 characters are kept
   * @hidden
   */
  record Settlement(
      long subscription, long tag, int count, Verdict verdict, long delayMillis, String reason) {
    private static final int MAX_REASON = 1_024;
    private static final long MAX_DELAY_MILLIS = 365L * 86_400_000;

    public Settlement {
      Objects.requireNonNull(verdict, "verdict");
      if (count < 1 || count > (verdict == Verdict.ACK ? BrokerLimits.MAX_ACKS : 1)) {
        throw new IllegalArgumentException("count of " + verdict + " was " + count);
      }
      if (delayMillis < 0 || delayMillis > MAX_DELAY_MILLIS) {
        throw new IllegalArgumentException("delayMillis must be 0 to 365 days, was " + delayMillis);
      }
      reason = Text.excerpt(reason, MAX_REASON);
    }
  }

  /**
   * The order of these is part of the wire format.
   *
   * @hidden
   */
  enum Verdict {
    /** The message is done with. */
    ACK,
    /** It is to come again. */
    NACK,
    /** It is to be given up. */
    REJECT,
    /** It was not looked at: it comes again, and that does not count as a failure. */
    RELEASE
  }
}
