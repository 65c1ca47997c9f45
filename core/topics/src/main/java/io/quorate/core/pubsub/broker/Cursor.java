package io.quorate.core.pubsub.broker;

import io.quorate.core.pubsub.DeadLetterReason;
import io.quorate.core.pubsub.Gap;
import io.quorate.core.pubsub.GroupStatus;
import io.quorate.core.pubsub.Message;
import io.quorate.core.pubsub.Redelivery;
import io.quorate.core.pubsub.RetryBackoff;
import io.quorate.core.pubsub.TopicKind;
import io.quorate.core.pubsub.broker.protocol.BrokerEffect;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;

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
  /** The reason of a failure by a lost subscriber. Part of the protocol, as is {@link #LATE}. */
  static final String LOST = "its subscriber was lost";

  private static final String LATE = "not settled in time";
  private static final int DEFAULT_ROOM = 4_096;
  private static final int MAX_ROOM = 100_000;

  /** The room for a delayed message, and for those that are held behind it. */
  private static final int ROOM_PER_DELAY = 8;

  /** Where an unsettled message is. */
  enum State {
    /** With its holder. */
    IN_FLIGHT,
    /** To be handed out as soon as there is a credit. */
    READY,
    /** To be ready at a time. */
    DELAYED,
    /** Behind a failed message of its key. */
    HELD
  }

  /** A message that was handed out or held back, and is not settled. */
  static final class Unsettled {
    final long sequence;
    final String key;
    State state;
    int failures;
    int attempts;

    /** From level 8 on, the failures with a doubled delay, which the default limit exempts. */
    int exceptions;

    /** From level 8 on, the failures by a subscriber that was lost or late. */
    int losses;

    /** From a {@link SubscriberNote.Threw} about the present delivery; otherwise -1. */
    int retryDelayMillis = -1;

    /** When the delivery times out, or the delay is over; {@link Timed#NEVER} in other states. */
    long atMillis = NEVER;

    /** Of the latest delivery. */
    long tag;

    /** The subscription with the latest delivery; null unless the message is in flight. */
    BrokerSubscription holder;

    /** True if its present or imminent delay ends when the group handles a message. */
    boolean backsOff;

    /** Its neighbours in {@link Deadlines}; null while it is not there. */
    Unsettled sooner;

    Unsettled later;

    Unsettled(long sequence, String key, State state) {
      this.sequence = sequence;
      this.key = key;
      this.state = state;
    }
  }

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
  private final AscendingMap<Unsettled> unsettled = new AscendingMap<>();

  /** The part of {@link #unsettled} that has a key. Only looked up, so its order has no effect. */
  private final Map<String, TreeSet<Long>> byKey = new HashMap<>();

  /** Passed by {@link #next} and held back, and never handed out yet. */
  private final TreeSet<Long> passedOver = new TreeSet<>();

  /**
   * When which messages were given up, as far as the owner may not have heard of it: if it is lost,
   * the next one is told. Not part of the captured state.
   */
  private final TreeMap<Long, Long> givenUp = new TreeMap<>();

  private final TreeSet<Long> ready = new TreeSet<>();

  /** The part of {@link #ready} that has no key. */
  private final TreeSet<Long> readyWithoutKey = new TreeSet<>();

  private final Deadlines deadlines = new Deadlines();

  /** Failed messages and those held behind them, by key; sorted, since snapshots hold them. */
  final SortedMap<String, TreeSet<Long>> held = new TreeMap<>();

  final KeyBacklogTable backlogs = new KeyBacklogTable(this);

  private final Turn turn;

  Cursor(long serial, BrokerTopic topic, BrokerConsumerGroup group, int partition, long next) {
    super(serial);
    this.turn = topic.turn;
    this.topic = topic;
    this.group = group;
    this.partition = partition;
    this.log = topic.partitions.get(partition).log;
    this.next = next;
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
  AscendingMap<Unsettled> unsettled() {
    runs.spreadWithHolders();
    return unsettled;
  }

  /** Records a delivery of a run that is being spread. The agenda already has its time limit. */
  void track(Unsettled message) {
    add(message);
    deadlines.add(message);
  }

  private void add(Unsettled message) {
    unsettled.put(message.sequence, message);
    if (!message.key.isEmpty()) {
      byKey.computeIfAbsent(message.key, _ -> new TreeSet<>()).add(message.sequence);
    }
  }

  private void remove(Unsettled message) {
    unsettled.remove(message.sequence);
    TreeSet<Long> ofKey = byKey.get(message.key);
    if (ofKey != null && ofKey.remove(message.sequence) && ofKey.isEmpty()) {
      byKey.remove(message.key);
    }
  }

  /** The unsettled messages of {@code key}, by sequence. Spreads the runs. */
  private List<Unsettled> unsettledOf(String key) {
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
      restore(new Unsettled(entry.sequence(), entry.key(), State.READY));
    }
  }

  boolean hasRoom() {
    int room = topic.options.redelivery().maxUnsettled();
    if (turn.hasRetryLevel && room == DEFAULT_ROOM) {
      room = Math.min(room + ROOM_PER_DELAY * deadlines.delayedCount(), MAX_ROOM);
    }
    return unsettled.size() + runs.deliveries() < room;
  }

  private boolean settledWhenHandedOut() {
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

  /** Hands out messages until there are none, or no credits. */
  void pump() {
    if (deadlines.delayedCount() > 0) {
      Unsettled oldest = unsettled.get(unsettled.firstKey());
      if (oldest.state == State.DELAYED && isInTheWay(oldest)) {
        move(oldest, State.READY, NEVER);
      }
    }
    if (owner != null) {
      backlogs.release();
    }
    if (owner != null && isShared()) {
      pumpShared();
      return;
    }
    while (owner != null) {
      if (lostFrom < lostTo) {
        missed(lostFrom, lostTo, Gap.Reason.UNCONFIRMED);
        lostFrom = NEVER;
        lostTo = 0;
      }
      if (!owner.hasCredit()) {
        // Gaps wait for a credit as well: a reader that is overtaken for ever hears of one.
        if (hasWork()) {
          owner.starving.add(this);
        }
        return;
      }
      if (ready.isEmpty() && !skipWhatIsGone()) {
        owner.wakeStarving();
        return;
      }
      if (ready.isEmpty()) {
        handOutNext(owner);
      } else {
        handOutReady(ready.first(), owner);
      }
    }
  }

  boolean hasWork() {
    return !ready.isEmpty() || next < log.end();
  }

  /** Returns whether messages without a key may go to any member of the group. */
  boolean isShared() {
    return turn.upgraded
        && topic.partitions.size() > 1
        && group.isNamed()
        && !settledWhenHandedOut();
  }

  private void pumpShared() {
    boolean advanced = true;
    while (advanced) {
      advanced = advanceShared(group.leastBusy(owner));
    }
    if (hasWork()) {
      group.markBusy();
    }
    if (owner.hasCredit()) {
      owner.wakeStarving();
    } else if (hasWork()) {
      owner.starving.add(this);
    }
  }

  /**
   * Hands out or passes over one message; false if that is not possible.
   *
   * @param taker the member for a message without a key; null if none has room
   */
  private boolean advanceShared(BrokerSubscription taker) {
    if (taker != null && !readyWithoutKey.isEmpty()) {
      handOutReady(readyWithoutKey.first(), taker);
      return true;
    }
    if (owner.hasCredit() && ready.size() > readyWithoutKey.size()) {
      handOutReady(
          ready.stream().filter(each -> !readyWithoutKey.contains(each)).findFirst().orElseThrow(),
          owner);
      return true;
    }
    if ((taker == null && !owner.hasCredit()) || !skipWhatIsGone()) {
      return false;
    }
    boolean hasKey = !log.atOrAfter(next).key().isEmpty();
    if (hasKey ? owner.hasCredit() : taker != null) {
      handOutNext(hasKey ? owner : taker);
      return true;
    }
    if (hasKey && taker.outstandingCount() == 0) {
      // Messages for the idle member may follow.
      PartitionEntry entry = log.atOrAfter(next);
      next = entry.sequence() + 1;
      makeReady(entry);
      return true;
    }
    return false;
  }

  /** Passes over what cannot be handed out; whether something can. */
  private boolean skipWhatIsGone() {
    while (hasRoom() || (turn.upgraded && next < log.end() && backlogs.makeRoom() && hasRoom())) {
      if (next < log.start()) {
        missed(next, log.start(), Gap.Reason.RETENTION);
        next = log.start();
      }
      PartitionEntry entry = log.atOrAfter(next);
      if (entry == null) {
        return false;
      }
      if (DeadLetterRouter.isForOthers(this, entry.encoded()) || backlogs.takes(entry.key())) {
        next = entry.sequence() + 1;
        continue;
      }
      TreeSet<Long> behind = held.isEmpty() ? null : held.get(entry.key());
      if (behind == null) {
        return true;
      }
      behind.add(entry.sequence());
      Unsettled back = new Unsettled(entry.sequence(), entry.key(), State.HELD);
      add(back);
      passedOver.add(entry.sequence());
      next = entry.sequence() + 1;
    }
    return false;
  }

  /** Hands out the next message, and in the same run the following ones that are for {@code to}. */
  private void handOutNext(BrokerSubscription to) {
    PartitionLog.Span span = log.spanFrom(next);
    EntryBlock entries = span.entries();
    long atMillis = settledWhenHandedOut() ? NEVER : turn.nowMillis + topic.ackTimeoutMillis;
    DeliveryRun run = new DeliveryRun(this, to, entries.sequence(span.from()), atMillis);
    boolean isShared = isShared();
    int end = span.from();
    do {
      run.add(entries.sizeBytes(end++));
    } while (end < span.to()
        && entries.continuesRun(end)
        && recipientOf(entries.key(end), isShared) == to);
    run.keepKeys(entries, span.from());
    next = run.sequence() + run.size();
    turn.agenda.update(this);
    turn.emit(
        run.size() == 1
            ? delivery(to, entries.entry(span.from()), run.tag(), heldFrom())
            : deliveries(to, new PartitionLog.Span(entries, span.from(), end), run.tag()));
  }

  /** The member that gets a new message with {@code key} now; null if the message must wait. */
  private BrokerSubscription recipientOf(String key, boolean isShared) {
    if (!hasRoom() || (!held.isEmpty() && held.containsKey(key)) || backlogs.has(key)) {
      return null;
    } else if (isShared && key.isEmpty()) {
      return group.leastBusy(owner);
    }
    return owner.hasCredit() ? owner : null;
  }

  private long heldFrom() {
    long first = passedOver.isEmpty() ? next : passedOver.first();
    return backlogs.floor(first);
  }

  /** Hands out a message that is ready, or reports that it is gone. */
  private void handOutReady(long sequence, BrokerSubscription to) {
    PartitionEntry entry = log.get(sequence);
    if (entry == null) {
      if (!topic.options.retention().compacted() || sequence < log.start()) {
        missed(sequence, sequence + 1, Gap.Reason.RETENTION);
      }
      settle(unsettled.get(sequence));
    } else {
      handOut(entry, to);
    }
  }

  private void handOut(PartitionEntry entry, BrokerSubscription to) {
    long tag = to.nextTag;
    to.track(tag, new BrokerSubscription.Outstanding(this, entry.sequence()));
    to.takeCredit(entry.sizeBytes());
    if (!settledWhenHandedOut()) {
      Unsettled handed = unsettled.get(entry.sequence());
      passedOver.remove(entry.sequence());
      handed.attempts++;
      handed.tag = tag;
      handed.holder = to;
      move(handed, State.IN_FLIGHT, turn.nowMillis + topic.ackTimeoutMillis);
    }
    turn.emit(delivery(to, entry, tag, heldFrom()));
  }

  private BrokerEffect deliveries(BrokerSubscription to, PartitionLog.Span span, long tag) {
    EntryBlock entries = span.entries();
    // A slow subscriber must not keep a whole chunk in the heap for each of its credits.
    boolean copies = entries.isMuchLargerThan(span.from(), span.to());
    return new BrokerEffect.DeliverRun(
        to.session.name,
        to.number,
        tag,
        topic.options.kind(),
        topic.name,
        topic.epoch,
        partition,
        generation,
        entries.timestampMillis(span.from()),
        copies ? turn.copies.copyOf(log, entries.sequence(span.from()), span) : entries.view(),
        copies ? 0 : span.from(),
        span.to() - span.from(),
        heldFrom());
  }

  private BrokerEffect.Deliver delivery(
      BrokerSubscription to, PartitionEntry entry, long tag, long heldFrom) {
    Unsettled message = unsettled.get(entry.sequence());
    return new BrokerEffect.Deliver(
        to.session.name,
        to.number,
        tag,
        topic.options.kind(),
        topic.name,
        topic.epoch,
        partition,
        entry.sequence(),
        generation,
        message == null ? 1 : message.failures + 1,
        entry.timestampMillis(),
        DeadLetterRouter.asPublished(turn, turn.copies.copyOf(log, entry)),
        Optional.ofNullable(
            entry.replyTo() != null && ReadOnlySubscriberRules.mayReply(this)
                ? entry.replyTo()
                : null),
        heldFrom);
  }

  void missedByRetention(long from, long to) {
    missed(from, to, Gap.Reason.RETENTION);
  }

  private void missed(long from, long to, Gap.Reason reason) {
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
  Unsettled inFlight(BrokerSubscription from, long sequence, long tag) {
    Unsettled message = unsettled.get(sequence);
    boolean current = message != null && message.state == State.IN_FLIGHT && message.tag == tag;
    return current && message.holder == from ? message : null;
  }

  /**
   * Says again what {@code from} has been told under {@code tag}; false if it does not count any
   * more, so that its credit is free.
   */
  boolean repeat(BrokerSubscription from, long sequence, long tag) {
    boolean counts = settledWhenHandedOut() ? owner == from : inFlight(from, sequence, tag) != null;
    PartitionEntry entry = counts ? log.get(sequence) : null;
    if (entry != null) {
      // The subscriber may not have received the deliveries with later tags yet.
      turn.emit(delivery(from, entry, tag, floor()));
    } else if (counts && settledWhenHandedOut()) {
      missed(sequence, sequence + 1, Gap.Reason.UNCONFIRMED);
    }
    return entry != null;
  }

  /** Restarts the time limit of {@code message}, which is in flight. */
  void extend(Unsettled message) {
    move(message, State.IN_FLIGHT, turn.nowMillis + topic.ackTimeoutMillis);
  }

  /** See {@link SubscriberNote.BacksOff}. */
  void backOff(Unsettled message) {
    message.backsOff = true;
    group.backsOff = true;
  }

  /** Ends the delays that were meant for an outage. */
  void endBackoff() {
    for (Unsettled message : unsettled.values()) {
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
      restore(new Unsettled(sequence, entry.key(), State.READY));
      turn.markDirty(this);
    }
  }

  /** {@code message} is done with; those behind it are free. */
  void settle(Unsettled message) {
    move(message, State.HELD, NEVER);
    remove(message);
    if (!passedOver.isEmpty()) {
      passedOver.remove(message.sequence);
    }
    TreeSet<Long> behind = held.isEmpty() ? null : held.get(message.key);
    if (behind != null && behind.remove(message.sequence)) {
      for (Long sequence : List.copyOf(behind)) {
        Unsettled later = unsettled.get(sequence);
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

  /** {@code message} was not handled: it comes again, or is given up. */
  void fail(Unsettled message, long delayMillis, String reason) {
    Redelivery redelivery = topic.options.redelivery();
    message.failures++;
    if (turn.hasRetryLevel && (reason.equals(LOST) || reason.equals(LATE))) {
      message.losses++;
    } else if (message.retryDelayMillis >= 0 && RetryBackoff.doubles(redelivery)) {
      Duration first = Duration.ofMillis(message.retryDelayMillis);
      delayMillis = RetryBackoff.doubled(first, ++message.exceptions).toMillis();
    }
    if (attemptsLeft(message) <= 0 || isInTheWay(message)) {
      giveUp(message, reason);
    } else {
      putBack(message, delayMillis);
    }
  }

  /**
   * Returns whether {@code message} loses its deliveries beyond the topic's limit. The partition
   * would soon drop it, or refuse publishers for it, although nine tenths of the later messages are
   * settled.
   */
  private boolean isInTheWay(Unsettled message) {
    return message.failures >= topic.options.redelivery().maxDeliveries()
        && message.failures < mostDeliveries()
        && topic.needsRoomOf(log, message.sequence)
        && 10 * (unsettled.size() + backlogs.count()) < next - message.sequence;
  }

  private int mostDeliveries() {
    Redelivery redelivery = topic.options.redelivery();
    return turn.hasRetryLevel
        ? RetryBackoff.mostDeliveries(redelivery)
        : redelivery.maxDeliveries();
  }

  /** The number of further failures, other than exceptions, that end {@code message}. */
  private int attemptsLeft(Unsettled message) {
    int counted = message.failures - message.exceptions;
    return Math.min(
        topic.options.redelivery().maxDeliveries() - counted, mostDeliveries() - message.failures);
  }

  boolean isOnLastAttempt(Unsettled message) {
    return attemptsLeft(message) <= 1;
  }

  /**
   * Returns whether {@code message} may crash its subscriber. A stated limit may leave no time for
   * two losses, so its last attempts are kept from such crashes too.
   */
  boolean mustRunAlone(Unsettled message) {
    return message.losses >= 2
        || (!RetryBackoff.hasDefaultLimit(topic.options.redelivery())
            && attemptsLeft(message) <= 1 + message.losses);
  }

  /** {@code message} comes again after a delay, and those of its key after it. */
  void putBack(Unsettled message, long delayMillis) {
    boolean waits = false;
    if (!message.key.isEmpty()) {
      TreeSet<Long> behind = held.computeIfAbsent(message.key, key -> new TreeSet<>());
      behind.add(message.sequence);
      for (Unsettled later : unsettledOf(message.key)) {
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

  /** {@code message} goes to the dead-letter topic, or is dropped and reported. */
  void giveUp(Unsettled message, String reason) {
    PartitionEntry entry = log.get(message.sequence);
    DeadLetterRouter router = new DeadLetterRouter(turn);
    Optional<String> target = router.targetOf(this);
    if (entry != null && target.isPresent()) {
      DeadLetterReason why =
          new DeadLetterReason(
              topic.name,
              partition,
              message.sequence,
              group.publicName(),
              message.attempts,
              reason);
      Message letter = why.onto(DeadLetterRouter.asPublished(turn, entry.encoded()).decode());
      if (!router.store(target.get(), letter)) {
        if (turn.upgraded) {
          // An attempt beyond the last one tells the bus to log the remedy.
          message.failures = Math.max(message.failures, mostDeliveries());
        }
        // No room there now; it must not be lost, so it waits here, behind nothing but its key.
        putBack(message, topic.ackTimeoutMillis);
        return;
      }
      turn.noteLetter(target.get(), why);
    } else if (owner != null) {
      missed(message.sequence, message.sequence + 1, Gap.Reason.GIVEN_UP);
      givenUp.values().removeIf(at -> at < owner.session.heardBeforeMillis());
      givenUp.put(message.sequence, turn.nowMillis);
    } else {
      // No member can be told, so the next one to join gets the message once more.
      putBack(message, 0);
      return;
    }
    settle(message);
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
    for (Unsettled message : deadlines.takeDue(turn.nowMillis)) {
      if (message.state == State.DELAYED) {
        move(message, State.READY, NEVER);
        turn.markDirty(this);
      } else if (message.state == State.IN_FLIGHT) {
        stalled.add(message.holder);
        fail(message, 0, LATE);
      }
    }
    stalled.forEach(BrokerSubscription::stall);
  }

  /** Gives the partition to {@code to}, or to nobody; what the former owner has comes again. */
  void assign(BrokerSubscription to, long generation, boolean formerFailed) {
    List<Unsettled> back = new ArrayList<>();
    if (owner != null) {
      owner.starving.remove(this);
    }
    if (owner != null && !turn.upgraded) {
      unsettled().values().stream().filter(m -> m.state == State.IN_FLIGHT).forEach(back::add);
      back.forEach(message -> move(message, State.READY, NEVER));
    }
    if (owner != null && !givenUp.isEmpty()) {
      // A silent owner may be dead although its session has not ended yet.
      long unheardMillis = Math.min(owner.lostSinceMillis, owner.session.heardMillis());
      givenUp.values().removeIf(at -> at < unheardMillis);
    }
    owner = to;
    this.generation = generation;
    if (to != null) {
      givenUp.replaceAll((sequence, at) -> turn.nowMillis);
      givenUp.navigableKeySet().forEach(each -> missed(each, each + 1, Gap.Reason.GIVEN_UP));
    }
    if (formerFailed) {
      // From the last to the first, so that each key is rewound to its first failure.
      for (int i = back.size() - 1; i >= 0; i--) {
        fail(back.get(i), 0, LOST);
      }
    }
    turn.markDirty(this);
  }

  private boolean isWithFormerOwner(Unsettled message) {
    return message.holder != null && message.holder != owner;
  }

  /**
   * After a rebalance of an upgraded broker: takes back the deliveries of members that cannot
   * finish them, and holds back the keys that a former owner is still working on.
   *
   * @param leaverFailed whether a member that has left was lost
   */
  void handOver(boolean leaverFailed) {
    List<Unsettled> lost = new ArrayList<>();
    Set<String> busyKeys = new TreeSet<>();
    for (Unsettled message : unsettled().values()) {
      if (isWithFormerOwner(message)) {
        BrokerSubscription holder = message.holder;
        boolean hasLeft = !group.members.contains(holder);
        if (hasLeft && leaverFailed) {
          lost.add(message);
        }
        if (hasLeft || holder.stalled || holder.readOnly) {
          move(message, State.READY, NEVER);
          turn.markDirty(this);
        } else if (!message.key.isEmpty()) {
          busyKeys.add(message.key);
        }
      }
      if (busyKeys.contains(message.key)) {
        held.computeIfAbsent(message.key, key -> new TreeSet<>()).add(message.sequence);
        if (message.state != State.IN_FLIGHT) {
          move(message, State.HELD, NEVER);
        }
      }
    }
    // From the last to the first, so that each key is rewound to its first failure.
    for (int i = lost.size() - 1; i >= 0; i--) {
      fail(lost.get(i), 0, LOST);
    }
  }

  /** Settles the message {@code sequence} without a delivery. Earlier ones stay unsettled. */
  void dismiss(long sequence) {
    for (PartitionEntry entry = log.atOrAfter(next);
        entry != null && entry.sequence() <= sequence;
        entry = log.atOrAfter(next)) {
      next = entry.sequence() + 1;
      makeReady(entry);
    }
    Unsettled message = unsettled().get(sequence);
    if (message != null) {
      settle(message);
    }
  }

  boolean isSettled(long sequence) {
    return sequence < next && unsettled().get(sequence) == null;
  }

  /** Continues at {@code sequence}, and forgets all open deliveries. */
  void seek(long sequence) {
    held.clear();
    backlogs.clear();
    List<Unsettled> open = new ArrayList<>(unsettled().values());
    open.forEach(this::settle);
    next = sequence;
    turn.markDirty(this);
  }

  /** Changes where {@code message} is. */
  private void move(Unsettled message, State state, long atMillis) {
    deadlines.remove(message);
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
  void restore(Unsettled message) {
    add(message);
    message.holder = owner;
    if (message.attempts == 0) {
      passedOver.add(message.sequence);
    }
    move(message, message.state, message.atMillis);
  }
}
