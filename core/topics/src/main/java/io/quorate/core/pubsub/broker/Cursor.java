package io.quorate.core.pubsub.broker;

import io.quorate.core.pubsub.Gap;
import io.quorate.core.pubsub.GroupStatus;
import io.quorate.core.pubsub.TopicKind;
import io.quorate.core.pubsub.broker.UnsettledMessage.State;
import io.quorate.core.pubsub.broker.protocol.BrokerEffect;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.LongStream;

/**
 * The progress of one group in one partition. Every message below {@link #next} is settled, or
 * among the unsettled: in flight, ready to be handed out again, delayed, or held back behind one of
 * its key, perhaps in a {@linkplain KeyBacklogTable backlog}.
 *
 * <p>Order by key: a message that fails <em>rewinds its key</em>: later messages of the key, even
 * those in flight, are held back until it is settled. Other keys go on. Messages without a key are
 * not ordered.
 *
 * <p>Fence: a delivery can be settled only while its tag is the message's latest and the partition
 * still belongs to the subscription that it was given to. In an upgraded broker, a working member
 * keeps its deliveries when the partition moves, and later messages of their keys are held back.
 */
final class Cursor extends Timed {
  private static final int DEFAULT_ROOM = 4_096;
  private static final int MAX_ROOM = 100_000;

  /** The room for a delayed message, and for those that are held behind it. */
  private static final int ROOM_PER_DELAY = 8;

  final BrokerTopic topic;
  final BrokerConsumerGroup group;
  final int partition;
  final PartitionLog log;

  /** The first message that was never handed out nor held back. */
  long next;

  /** The subscription that receives the partition's messages; null if there is none. */
  BrokerSubscription owner;

  /** The progress of read-only members, which does not count for other members; null if none. */
  ReadOnlySubscriberRules.Provisional provisional;

  /** The generation of the group in which the owner was given the partition. */
  long generation;

  /**
   * Range of messages lost with a subscriber of a MEMORY topic, until the next subscriber is told.
   */
  long lostFrom = NEVER;

  long lostTo;

  /** True while it waits for its next {@link Turn#pump}. */
  boolean dirty;

  /** The first deliveries that are in flight, until an event other than an acknowledgement. */
  final DeliveryRun.Table runs = new DeliveryRun.Table();

  /** The other unsettled messages, by sequence. */
  private final AscendingMap<UnsettledMessage> unsettled = new AscendingMap<>();

  /** The part of {@link #unsettled} that has a key. Only looked up, so its order has no effect. */
  private final Map<String, TreeSet<Long>> byKey = new HashMap<>();

  /** Passed by {@link #next} and held back, and never handed out yet. */
  final TreeSet<Long> passedOver = new TreeSet<>();

  final TreeSet<Long> ready = new TreeSet<>();

  /** The part of {@link #ready} that has no key. */
  final TreeSet<Long> readyWithoutKey = new TreeSet<>();

  private final Deadlines deadlines = new Deadlines();

  /** Failed messages and those held behind them, by key; sorted, since snapshots hold them. */
  final SortedMap<String, TreeSet<Long>> held = new TreeMap<>();

  final KeyBacklogTable backlogs = new KeyBacklogTable(this);

  final LateRetryQueue lateRetries = new LateRetryQueue();
  final CursorDispatcher dispatcher;
  final FailedMessageHandler failures;

  private final Turn turn;

  Cursor(long serial, BrokerTopic topic, BrokerConsumerGroup group, int partition, long next) {
    super(serial);
    this.turn = topic.turn;
    this.topic = topic;
    this.group = group;
    this.partition = partition;
    this.log = topic.partitions.get(partition).log;
    this.next = next;
    this.dispatcher = new CursorDispatcher(this, turn);
    this.failures = new FailedMessageHandler(this, turn);
  }

  @Override
  long dueMillis() {
    DeliveryRun first = runs.first();
    return Math.min(deadlines.firstMillis(), first == null ? NEVER : first.atMillis);
  }

  /** Everything below it is settled. */
  long floor() {
    DeliveryRun first = runs.first();
    long single = backlogs.floor(unsettled.isEmpty() ? next : unsettled.firstKey());
    return first == null ? single : Math.min(single, first.sequence());
  }

  /** All unsettled messages by sequence. Spreads the runs. */
  AscendingMap<UnsettledMessage> unsettled() {
    runs.spreadWithHolders();
    return unsettled;
  }

  /** The unsettled message {@code sequence}; null if there is none, or it is in a run. */
  UnsettledMessage find(long sequence) {
    return unsettled.get(sequence);
  }

  /** Records a delivery of a run that is being spread. The agenda already has its time limit. */
  void track(UnsettledMessage message) {
    add(message);
    deadlines.add(message);
  }

  void add(UnsettledMessage message) {
    unsettled.put(message.sequence, message);
    if (!message.key.isEmpty()) {
      byKey.computeIfAbsent(message.key, _ -> new TreeSet<>()).add(message.sequence);
    }
  }

  private void remove(UnsettledMessage message) {
    unsettled.remove(message.sequence);
    TreeSet<Long> ofKey = byKey.get(message.key);
    if (ofKey != null && ofKey.remove(message.sequence) && ofKey.isEmpty()) {
      byKey.remove(message.key);
    }
  }

  /** The unsettled messages of {@code key}, by sequence. Spreads the runs. */
  private List<UnsettledMessage> unsettledOf(String key) {
    runs.spreadWithHolders();
    return byKey.get(key).stream().map(unsettled::get).toList();
  }

  /** Stops tracking a held message, which a backlog has from now on. */
  void untrack(long sequence) {
    remove(unsettled.get(sequence));
    passedOver.remove(sequence);
    // Other backlogs may have waited for the room.
    turn.markDirty(this);
  }

  /** Makes a message below {@link #next} ready, unless it is among the unsettled already. */
  void makeReady(PartitionEntry entry) {
    if (unsettled.get(entry.sequence()) == null) {
      restore(new UnsettledMessage(entry.sequence(), entry.key(), State.READY));
    }
  }

  boolean hasRoom() {
    int room = topic.options.redelivery().maxUnsettled();
    if (turn.hasRetryLevel && room == DEFAULT_ROOM) {
      int delayed = deadlines.delayedCount() + lateRetries.size();
      room = Math.min(room + ROOM_PER_DELAY * delayed, MAX_ROOM);
    }
    return unsettled.size() + runs.deliveries() < room;
  }

  /** An upper bound for the messages that the group has not settled. Costs no search. */
  long mostUnsettled() {
    return ReadOnlySubscriberRules.isBorrowed(this)
        ? log.end() - provisional.parked()
        : unsettled.size() + runs.deliveries() + backlogs.count() + (log.end() - next);
  }

  boolean settledWhenHandedOut() {
    return topic.options.kind() == TopicKind.MEMORY;
  }

  GroupStatus.Position status() {
    if (ReadOnlySubscriberRules.isBorrowed(this)) {
      return new GroupStatus.Position(provisional.parked(), log.countFrom(provisional.parked()), 0);
    }
    long open = unsettled().values().stream().filter(message -> log.has(message.sequence)).count();
    long inHand =
        unsettled().values().stream().filter(message -> message.state == State.IN_FLIGHT).count();
    open += backlogs.count();
    return new GroupStatus.Position(floor(), open + log.countFrom(next), (int) inHand);
  }

  void missedByRetention(long from, long to) {
    missed(from, to, Gap.Reason.RETENTION);
  }

  void missed(long from, long to, Gap.Reason reason) {
    turn.emit(
        new BrokerEffect.Missed(
            owner.session.name, owner.number, new Gap(topic.name, partition, from, to, reason)));
  }

  /** A subscriber was lost with a message that is not handed out again. */
  void lost(long sequence) {
    if (settledWhenHandedOut() && group.isNamed()) {
      lostFrom = lostFrom < lostTo ? Math.min(lostFrom, sequence) : sequence;
      lostTo = Math.max(lostTo, sequence + 1);
    }
  }

  /** The message with {@code tag}, if its delivery can still be settled by {@code from}. */
  UnsettledMessage inFlight(BrokerSubscription from, long sequence, long tag) {
    UnsettledMessage message = unsettled.get(sequence);
    boolean current = message != null && message.state == State.IN_FLIGHT && message.tag == tag;
    return current && message.holder == from ? message : null;
  }

  /** Restarts the time limit of {@code message}, which is in flight. */
  void extend(UnsettledMessage message) {
    move(message, State.IN_FLIGHT, turn.nowMillis + topic.ackTimeoutMillis);
  }

  /** See {@link SubscriberNote.BacksOff}. */
  void backOff(UnsettledMessage message) {
    message.backsOff = true;
    group.backsOff = true;
  }

  /** Ends the delays that were meant for an outage. */
  void endBackoff() {
    for (UnsettledMessage message : unsettled.values()) {
      if (message.backsOff && message.state == State.DELAYED) {
        move(message, State.READY, NEVER);
        turn.markDirty(this);
      }
      message.backsOff = false;
    }
  }

  /** Makes a settled message ready again, unless it is gone. */
  void deliverAgain(long sequence) {
    PartitionEntry entry = log.get(sequence);
    if (entry != null && sequence < next && unsettled().get(sequence) == null) {
      restore(new UnsettledMessage(sequence, entry.key(), State.READY));
      turn.markDirty(this);
    }
  }

  /** {@code message} is done with; those behind it are free. */
  void settle(UnsettledMessage message) {
    move(message, State.HELD, NEVER);
    remove(message);
    if (!passedOver.isEmpty()) {
      passedOver.remove(message.sequence);
    }
    TreeSet<Long> behind = held.isEmpty() ? null : held.get(message.key);
    if (behind != null && behind.remove(message.sequence)) {
      for (Long sequence : List.copyOf(behind)) {
        UnsettledMessage later = unsettled.get(sequence);
        if (later.state != State.HELD) {
          break;
        }
        behind.remove(sequence);
        move(later, State.READY, NEVER);
      }
      if (behind.isEmpty()) {
        held.remove(message.key);
      }
    }
    turn.markDirty(this);
  }

  /** {@code message} comes again after a delay, and those of its key after it. */
  void putBack(UnsettledMessage message, long delayMillis) {
    boolean waits = false;
    if (!message.key.isEmpty()) {
      TreeSet<Long> behind = held.computeIfAbsent(message.key, key -> new TreeSet<>());
      behind.add(message.sequence);
      for (UnsettledMessage later : unsettledOf(message.key)) {
        if (later.sequence > message.sequence) {
          behind.add(later.sequence);
          move(later, State.HELD, NEVER);
        } else if (later != message && isWithFormerOwner(later)) {
          waits = true;
        }
      }
    }
    if (waits) {
      move(message, State.HELD, NEVER);
    } else if (delayMillis > 0) {
      move(message, State.DELAYED, turn.nowMillis + delayMillis);
    } else {
      move(message, State.READY, NEVER);
    }
    turn.markDirty(this);
  }

  /** The sessions that have promised to extend deliveries which will have timed out by then. */
  List<BrokerSession> silentBy(long millis) {
    runs.spreadWithHolders();
    return deadlines.inFlightUntil(millis).stream()
        .map(message -> message.holder)
        // A bus of 0.3.0 renews nothing in a partition that it has lost.
        .filter(holder -> holder.renews && (holder == owner || holder.shares))
        .map(holder -> holder.session)
        .toList();
  }

  /** Deliveries that took too long fail; delays that are over end. */
  void timePassed() {
    while (runs.first() != null && runs.first().atMillis <= turn.nowMillis) {
      runs.first().spread();
    }
    SortedSet<BrokerSubscription> stalled = new TreeSet<>();
    for (UnsettledMessage message : deadlines.takeDue(turn.nowMillis)) {
      if (message.state == State.DELAYED && LateRetryQueue.isLate(message)) {
        move(message, State.DELAYED, NEVER);
        lateRetries.add(message, turn.nowMillis);
        turn.markDirty(this);
      } else if (message.state == State.DELAYED) {
        move(message, State.READY, NEVER);
        turn.markDirty(this);
      } else if (message.state == State.IN_FLIGHT) {
        stalled.add(message.holder);
        failures.fail(message, 0, FailedMessageHandler.LATE);
      }
    }
    stalled.forEach(BrokerSubscription::stall);
  }

  boolean isWithFormerOwner(UnsettledMessage message) {
    return message.holder != null && message.holder != owner;
  }

  /** Settles the message {@code sequence} without a delivery. Earlier ones stay unsettled. */
  void dismiss(long sequence) {
    for (PartitionEntry entry = log.atOrAfter(next);
        entry != null && entry.sequence() <= sequence;
        entry = log.atOrAfter(next)) {
      next = entry.sequence() + 1;
      makeReady(entry);
    }
    UnsettledMessage message = unsettled().get(sequence);
    if (message != null) {
      settle(message);
    }
  }

  boolean isSettled(long sequence) {
    return sequence < next && unsettled().get(sequence) == null;
  }

  /** The stored messages beyond the {@link #floor} that are certainly settled, in order. */
  List<Long> settledAboveFloor() {
    long backlogsFrom = backlogs.floor(next);
    return LongStream.range(Math.max(floor(), log.start()), next)
        .filter(sequence -> log.has(sequence) && isSettled(sequence))
        .filter(sequence -> sequence < backlogsFrom || !backlogs.has(log.get(sequence).key()))
        .boxed()
        .toList();
  }

  /** Continues at {@code sequence}, and forgets all open deliveries. */
  void seek(long sequence) {
    held.clear();
    backlogs.clear();
    List<UnsettledMessage> open = new ArrayList<>(unsettled().values());
    open.forEach(this::settle);
    next = sequence;
    turn.markDirty(this);
  }

  /** Changes where {@code message} is. */
  void move(UnsettledMessage message, State state, long atMillis) {
    deadlines.remove(message);
    if (message.isInLateRetryQueue()) {
      lateRetries.remove(message);
    }
    if (message.state == State.READY) {
      ready.remove(message.sequence);
      readyWithoutKey.remove(message.sequence);
    }
    message.state = state;
    message.atMillis = atMillis;
    if (state == State.READY) {
      ready.add(message.sequence);
      if (message.key.isEmpty()) {
        readyWithoutKey.add(message.sequence);
      }
    }
    if (state != State.IN_FLIGHT) {
      message.holder = null;
      message.retryDelayMillis = -1;
    }
    message.backsOff &= state == State.DELAYED;
    if (atMillis != NEVER) {
      deadlines.add(message);
      turn.agenda.update(this);
    }
  }

  /** Puts {@code message} where it was when the state was captured. */
  void restore(UnsettledMessage message) {
    add(message);
    message.holder = owner;
    if (message.attempts == 0) {
      passedOver.add(message.sequence);
    }
    move(message, message.state, message.atMillis);
  }
}
