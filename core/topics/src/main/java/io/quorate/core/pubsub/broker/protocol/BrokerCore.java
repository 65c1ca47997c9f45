package io.quorate.core.pubsub.broker.protocol;

import io.quorate.core.pubsub.DeadLetterReason;
import io.quorate.core.pubsub.Message;
import io.quorate.core.pubsub.TopicPattern;
import io.quorate.core.pubsub.TopicStatus;
import io.quorate.core.pubsub.broker.BrokerMachine;
import io.quorate.core.pubsub.broker.MessageAccessHolder;
import java.io.IOException;
import java.io.InputStream;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.OptionalLong;
import java.util.SortedMap;
import java.util.function.LongSupplier;
import java.util.function.Supplier;

/**
 * A broker: topics with their messages, groups of subscribers with their positions, and the
 * sessions of the buses that use it. Pure and deterministic: the same commands at the same times
 * lead to the same state, outcomes and effects, so that it may be driven by one process, written
 * ahead to a log and replayed, or applied by every replica of a replicated log. Not safe for use by
 * several threads.
 *
 * <p>How delivery works: each group has a cursor per partition, each partition one owner among the
 * group's members. What a subscription is given costs it a credit and has a tag; settling the tag
 * gives the credit back, whether or not the delivery still counts. It counts while the tag is the
 * message's latest and the partition has not moved: a member that was fenced cannot settle what
 * another member has now. A delivery that is not settled in time fails, without giving back its
 * credit, so that a subscriber which does nothing holds no more than its credits; its partitions go
 * to others of the group until it moves again.
 *
 * <p>After a {@link BrokerCommand.Upgrade}, a delivery also counts after its partition has moved,
 * and its key waits for it. A message without a key may then go to any member of the group.
 *
 * <p>Limits of one broker: 10,000 topics, 10,000 sessions, 10,000 subscriptions of a session,
 * 10,000 groups of a topic. What is beyond is refused.
 *
 * @hidden
 */
public final class BrokerCore {
  private final BrokerMachine machine;

  /** A broker without topics, whose messages are in the heap. */
  public BrokerCore() {
    this(Optional::empty, () -> Long.MAX_VALUE);
  }

  private BrokerCore(Supplier<Optional<BrokerHistory>> histories, LongSupplier heapBytes) {
    this.machine = new BrokerMachine(MessageAccessHolder.get(), histories, heapBytes);
  }

  /**
   * A broker without topics, whose older messages leave the heap. Compacted topics stay there.
   * State, outcomes and effects are the same as without a history, but {@link #step}, {@link
   * #restore} and {@link #close} may wait for it, and a {@link #freeze snapshot} is to be written
   * once, before the next is taken.
   *
   * @param histories makes a history for this core, and one for each restored state
   * @param heapBytes what messages may take in the heap; asked in each step
   */
  public static BrokerCore withHistory(
      Supplier<? extends BrokerHistory> histories, LongSupplier heapBytes) {
    return new BrokerCore(() -> Optional.of(histories.get()), heapBytes);
  }

  /**
   * About what messages take in the heap that cannot leave it, in bytes: to be counted as data, so
   * that messages are refused before the heap is full.
   */
  public long heapBytes() {
    return machine.fixedBytes();
  }

  /** The approximate heap of the messages that a history could take, in bytes. */
  public long movableBytes() {
    return machine.movableBytes();
  }

  /**
   * 1, or 2 once a {@link BrokerCommand.Schedule} or a {@link BrokerCommand.Clock} was carried out:
   * then releases up to 8c4e70f cannot read the state any more.
   */
  public int level() {
    return machine.level();
  }

  /** Returns whether a {@link BrokerCommand.Upgrade} was carried out. */
  public boolean isUpgraded() {
    return machine.isUpgraded();
  }

  /** Returns whether {@link BrokerCommand.Upgrade#RETRY_LEVEL} was recorded. */
  public boolean hasRetryLevel() {
    return machine.hasRetryLevel();
  }

  /**
   * A dead letter that was stored in {@code topic}, at {@code atMillis} of the broker's time.
   *
   * @hidden
   */
  public record NewLetter(String topic, DeadLetterReason reason, long atMillis) {}

  /** The latest dead letters since the last call, for a log. Does not change the state. */
  public List<NewLetter> takeNewLetters() {
    return machine.takeNewLetters();
  }

  /**
   * A message of a dead-letter topic.
   *
   * @param timestampMillis the time at which it was stored
   * @hidden
   */
  public record Letter(int partition, long sequence, long timestampMillis, Message message) {}

  /** As {@link #read}, without the messages that an operator has resent or discarded. */
  public List<Letter> waitingLetters(String topic, int partition, long from, int maxBytes) {
    return machine.waitingLetters(topic, partition, from, maxBytes);
  }

  /**
   * The messages beyond a group's position that a restore must mark as settled: letters that an
   * operator has resent or discarded, and messages for which a partition exceeds its limits instead
   * of dropping its oldest one. Empty before {@link BrokerCommand.Upgrade#RETRY_LEVEL}.
   */
  public List<BrokerCommand.Dismiss> dismissals() {
    return machine.dismissals();
  }

  /** The topics that refuse new messages once they are full, because they have no subscriber. */
  public List<String> unreadTopics() {
    return machine.unreadTopics();
  }

  /** The topics that keep expired messages, because a subscriber still needs them. */
  public List<String> overdueTopics() {
    return machine.overdueTopics();
  }

  /** The wall time of the latest step, as the latest {@link BrokerCommand.Clock} has set it. */
  public long wallMillis() {
    return machine.wallMillis();
  }

  /** Deletes the scratch files, if there are any. The last call. */
  public void close() {
    machine.close();
  }

  /**
   * The result of a command.
   *
   * @param outcomes one, or one for each message or settlement of the command, in order
   * @param effects in the order in which each session is to hear of them
   * @hidden
   */
  public record Step(List<Outcome> outcomes, List<BrokerEffect> effects) {}

  /**
   * Carries out {@code command}, after what has become due by {@code nowMillis}.
   *
   * @param nowMillis by any clock; a time before one that was given counts as that one
   */
  public Step step(long nowMillis, BrokerCommand command) {
    return machine.step(nowMillis, command);
  }

  /** When a {@link BrokerCommand.Tick} is needed if no command comes before; may be early. */
  public OptionalLong nextDeadlineMillis() {
    return machine.nextDeadlineMillis();
  }

  /**
   * The commands to carry out before {@code nowMillis}, since sessions are lost by then.
   *
   * @param aheadMillis looks so much further, for who needs time to carry it out; 0 for who steps
   *     at once
   */
  public Farewell farewell(long nowMillis, long aheadMillis) {
    return machine.farewell(nowMillis, aheadMillis);
  }

  /** The time of the latest step. */
  public long nowMillis() {
    return machine.nowMillis();
  }

  /** Returns whether there is a topic of this name. */
  public boolean hasTopic(String topic) {
    return machine.hasTopic(topic);
  }

  /** The status of the topics that match {@code pattern}, by name. */
  public List<TopicStatus> topics(TopicPattern pattern) {
    return machine.topics(pattern);
  }

  /**
   * A stored message, with its place in its partition or among the messages for later.
   *
   * @hidden
   */
  public record Item(long sequence, Message message) {}

  /**
   * The next stored messages from the sequence {@code from} on: about {@code maxBytes}, but at
   * least one message unless there is none. Changes nothing.
   *
   * @param partition empty for the messages that wait for their {@link Message#deliverAt}
   */
  public List<Item> read(String topic, OptionalInt partition, long from, int maxBytes) {
    return machine.read(topic, partition, from, maxBytes);
  }

  /**
   * Keeps the messages that a backup needs, even if retention drops them. Not part of the state.
   * Use it where the core is used.
   *
   * @hidden
   */
  public interface Hold {
    /**
     * As {@link BrokerCore#read}; releases the messages before {@code from}.
     *
     * @throws io.quorate.core.RefusedException if a restore would lack a message
     */
    List<Item> read(String topic, int partition, long from, int maxBytes);

    /** Releases the messages of {@code topic}. Thread-safe. */
    void release(String topic);

    /** Releases all messages. Thread-safe. */
    void close();
  }

  /** Holds the messages that are not settled yet, in up to {@code maxBytes} of heap. */
  public Hold hold(long maxBytes) {
    return machine.hold(maxBytes);
  }

  /** The number of messages for later that still wait, for each topic that has had some. */
  public SortedMap<String, Long> scheduledMessages() {
    return machine.scheduledMessages();
  }

  /**
   * The mean size of messages in the partition with the largest ones, of all topics that match
   * {@code pattern}.
   */
  public long meanMessageBytes(TopicPattern pattern) {
    return machine.meanMessageBytes(pattern);
  }

  /**
   * Returns {@code wish} with the positions of the messages stored from {@code fromMillis} on, by
   * the broker's time. A subscription that exists keeps its start, so that the command can be
   * repeated. Changes nothing.
   *
   * @param fromMillis empty to keep the start of {@code wish}
   */
  public BrokerCommand.Subscribe startingAt(BrokerCommand.Subscribe wish, OptionalLong fromMillis) {
    return machine.startingAt(wish, fromMillis);
  }

  /** The sessions that are open, sorted. */
  public List<String> sessions() {
    return machine.sessions();
  }

  /** The present subscriptions of those of {@code sessions} that are open. */
  public List<BrokerCommand.Subscribe> subscriptions(Collection<String> sessions) {
    return machine.subscriptions(sessions);
  }

  /**
   * Moves the messages that the log has in files to the history, so that the next snapshot need not
   * copy them. May wait for the history.
   */
  public void moveDurableMessages() {
    machine.moveDurableMessages();
  }

  /**
   * Captures the state. Copies no message: costs O(chunks of 256 messages) and the state of
   * sessions, groups and producers. The capture may be written by another thread while steps go on.
   */
  public BrokerSnapshot freeze() {
    return new BrokerSnapshot(machine.freeze());
  }

  /**
   * Replaces the state by one that {@link BrokerSnapshot#writeTo} has written.
   *
   * @throws io.quorate.core.codec.MalformedException if it was written by a newer release, or is
   *     damaged; the state is as before then
   */
  public void restore(InputStream in) throws IOException {
    machine.restore(in);
  }
}
