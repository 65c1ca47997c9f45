package io.quorate.core.pubsub.broker;

import io.quorate.core.pubsub.StartPosition;
import io.quorate.core.pubsub.TopicKind;
import io.quorate.core.pubsub.broker.protocol.BrokerCommand;
import io.quorate.core.pubsub.broker.protocol.Outcome;
import io.quorate.core.pubsub.broker.protocol.Refusal;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.BiConsumer;

/** A subscription as the broker sees it: who it is, its credits, and what it has. */
final class BrokerSubscription implements Comparable<BrokerSubscription> {
  /** A delivery whose credit is not given back; it may not count any more. */
  record Outstanding(Cursor cursor, long sequence) {}

  final BrokerSession session;
  final long number;
  final BrokerCommand.Subscribe wish;

  /** Topics of whose groups it is a member. */
  final SortedSet<String> topics = new TreeSet<>();

  /**
   * The part of {@link #topics} in which shared messages may be waiting. Not part of the captured
   * state: it begins with all topics, and a topic without such messages has no effect.
   */
  final SortedSet<String> busyTopics = new TreeSet<>();

  /** The outstanding first deliveries, as long as only acknowledgements have concerned them. */
  final DeliveryRun.Table runs = new DeliveryRun.Table();

  /** The other outstanding deliveries, by tag. */
  private final AscendingMap<Outstanding> outstanding = new AscendingMap<>();

  /** Cursors that could hand out something; not empty only if there are no credits. */
  final Set<Cursor> starving = new LinkedHashSet<>();

  /** Null unless {@link #credits} includes extra ones for small messages. */
  ExtraCredits extra;

  int credits;
  long nextTag = 1;

  /**
   * True if it takes messages without a key from all partitions; see {@link SubscriberNote.Shares}.
   */
  boolean shares;

  /**
   * The number of deliveries from which on it gets no shared message. Falls to the present number
   * when it returns such a message, and grows with each message that it finishes.
   */
  int window = BrokerLimits.MAX_CREDITS;

  /** True if it lets deliveries time out, so that others are to have its partitions. */
  boolean stalled;

  /**
   * True if the subscriber may only read; see {@link ReadOnlySubscriberRules}. Never set in {@link
   * #wish}.
   */
  boolean readOnly;

  /**
   * Counts up to {@link ReadOnlySubscriberRules#SIGNS_OF_A_WORKER}, while this subscriber may
   * consume.
   */
  int signsOfWork;

  /**
   * Tags of the deliveries that the bus has reported as begun in {@link SubscriberNote}s. Like the
   * next two fields, not part of the captured state.
   */
  final SortedSet<Long> begun = new TreeSet<>();

  boolean renews;

  /** Since when nobody hears what it is told; {@link Timed#NEVER} while somebody does. */
  long lostSinceMillis = Timed.NEVER;

  private final Turn turn;

  BrokerSubscription(BrokerSession session, BrokerCommand.Subscribe wish, Turn turn) {
    this.session = session;
    this.number = wish.subscription();
    this.wish = wish.withReadOnly(false);
    this.readOnly = wish.readOnly();
    this.credits = wish.credits();
    this.turn = turn;
    turn.hasHadReaders |= readOnly;
  }

  /** All outstanding deliveries by tag. Spreads the runs. */
  AscendingMap<Outstanding> outstanding() {
    runs.spread();
    return outstanding;
  }

  /** The outstanding delivery {@code tag}, or null. Spreads its run. */
  private Outstanding delivery(long tag) {
    DeliveryRun run = runs.withTag(tag);
    if (run != null) {
      run.spread();
    }
    return outstanding.get(tag);
  }

  int outstandingCount() {
    return outstanding.size() + runs.deliveries();
  }

  boolean isOutstanding(long tag) {
    return outstanding.get(tag) != null || runs.withTag(tag) != null;
  }

  /** Records an outstanding delivery that is not in a run. */
  void track(long tag, Outstanding delivery) {
    outstanding.put(tag, delivery);
  }

  /** Takes a credit and {@link #nextTag} for a delivery that already counts as outstanding. */
  void takeCredit(int messageBytes) {
    credits--;
    if (extra != null) {
      extra.handedOut(this, nextTag, messageBytes);
    }
    nextTag++;
  }

  /** Changes the subscriber's rights. A reader that may now consume keeps its progress. */
  void restrict(boolean mayOnlyRead) {
    if (readOnly == mayOnlyRead) {
      return;
    }
    readOnly = mayOnlyRead;
    signsOfWork = readOnly ? 0 : ReadOnlySubscriberRules.SIGNS_OF_A_WORKER;
    for (String topic : topics) {
      BrokerConsumerGroup group = turn.topics.get(topic).groups.get(groupKey());
      if (!readOnly) {
        group.ofReaders = false;
        group.hasConsumers = true;
        group.cursors.forEach(cursor -> cursor.provisional = null);
      } else if (group.members.stream().noneMatch(BrokerSubscription::isWorker)) {
        // The workers themselves have turned out to be readers.
        group.hasConsumers = false;
      }
      group.rebalanceMembers();
      group.cursors.forEach(ReadOnlySubscriberRules::followOwner);
    }
  }

  /** Returns whether this subscriber may consume, and has not joined only to create its group. */
  boolean isWorker() {
    return signsOfWork == ReadOnlySubscriberRules.SIGNS_OF_A_WORKER;
  }

  /**
   * Notes that this subscriber has joined or renewed its session. {@code createGroup} joins too,
   * but has one credit and leaves at once.
   */
  void noteAlive() {
    noteSignsOfWork(
        wish.credits() > 1 ? ReadOnlySubscriberRules.SIGNS_OF_A_WORKER : signsOfWork + 1);
  }

  private void noteSignsOfWork(int signs) {
    if (turn.hasHadReaders && !readOnly && !isWorker()) {
      signsOfWork = signs;
      topics.forEach(
          topic -> turn.topics.get(topic).groups.get(groupKey()).hasConsumers |= isWorker());
    }
  }

  /** The name of its group in each topic; its own alone if it wishes for none. */
  String groupKey() {
    return wish.group()
        .map(BrokerConsumerGroup::namedKey)
        .orElse(BrokerConsumerGroup.privateKey(session.name, number));
  }

  /**
   * Settles deliveries. Giving back one that does not count any more is answered like any other:
   * only from which tag on deliveries count is of interest then.
   */
  Outcome settle(BrokerCommand.Settlement settlement) {
    Optional<Outcome> answer = SubscriberNoteCodec.decode(settlement).flatMap(this::heed);
    if (answer.isPresent()) {
      return answer.get();
    }
    if (settlement.count() > 1) {
      return acknowledge(settlement);
    }
    if (settlement.verdict() == BrokerCommand.Verdict.ACK && shortenRun(settlement.tag(), 1) > 0) {
      return Outcome.DONE;
    }
    Outcome outcome = settleIfItCounts(settlement, settlement.tag());
    boolean released = settlement.verdict() == BrokerCommand.Verdict.RELEASE;
    return released ? new Outcome.PutBack(nextTag) : outcome;
  }

  /** See {@link SubscriberNote.Asks}. */
  private Outcome admit(long tag) {
    Outstanding delivery = delivery(tag);
    UnsettledMessage message =
        delivery == null ? null : delivery.cursor().inFlight(this, delivery.sequence(), tag);
    if (message != null && delivery.cursor().failures.mustRunAlone(message)) {
      return new Outcome.PutBack(SubscriberNote.Asks.ALONE);
    }
    begin(tag);
    return Outcome.DONE;
  }

  private Outcome withDelivery(long tag, BiConsumer<Cursor, UnsettledMessage> action) {
    Outstanding delivery = delivery(tag);
    UnsettledMessage message =
        delivery == null ? null : delivery.cursor().inFlight(this, delivery.sequence(), tag);
    if (message == null) {
      return Outcome.refused(Refusal.Code.FENCED, "delivery " + tag + " does not count any more");
    }
    action.accept(delivery.cursor(), message);
    return Outcome.DONE;
  }

  boolean hasCredit() {
    return credits > 0 && (extra == null || !extra.isPaused(this));
  }

  boolean hasRoomInWindow() {
    return outstandingCount() < window && hasCredit();
  }

  /** Gives a turn to the cursors whose messages this member may take, each first at times. */
  void wakeSharedCursors() {
    if (wish.group().isEmpty() || !hasRoomInWindow()) {
      return;
    }
    String key = groupKey();
    for (Iterator<String> each = busyTopics.iterator(); each.hasNext(); ) {
      BrokerConsumerGroup group = turn.topics.get(each.next()).groups.get(key);
      if (!wakeSharedCursors(group.cursors)) {
        each.remove();
        group.isBusyForAll = false;
      }
    }
  }

  /** Returns whether any of {@code cursors} has got a turn. */
  private boolean wakeSharedCursors(List<Cursor> cursors) {
    boolean woken = false;
    for (int i = 0; i < cursors.size(); i++) {
      Cursor cursor = cursors.get((int) ((nextTag + i) % cursors.size()));
      if (cursor.dispatcher.isShared() && cursor.dispatcher.hasWork()) {
        turn.markDirty(cursor);
        woken = true;
      }
    }
    return woken;
  }

  void addTopic(String topic) {
    topics.add(topic);
    if (wish.group().isPresent()) {
      busyTopics.add(topic);
    }
  }

  void removeTopic(String topic) {
    topics.remove(topic);
    busyTopics.remove(topic);
  }

  private void adjustWindow(
      Cursor cursor, UnsettledMessage message, BrokerCommand.Verdict verdict) {
    if (verdict != BrokerCommand.Verdict.RELEASE) {
      window = Math.min(window + 1, BrokerLimits.MAX_CREDITS);
    } else if (shares && cursor.dispatcher.isShared() && message.key.isEmpty()) {
      window = Math.max(1, outstandingCount());
    }
  }

  /** Handles {@code note}; empty if it leaves the state as it is, and gets the usual answer. */
  private Optional<Outcome> heed(SubscriberNote note) {
    return switch (note) {
      case SubscriberNote.Threw(long tag, long delayMillis) when turn.hasRetryLevel ->
          Optional.of(
              withDelivery(tag, (_, message) -> message.retryDelayMillis = (int) delayMillis));
      case SubscriberNote.Asks(long tag) when turn.hasRetryLevel -> Optional.of(admit(tag));
      case SubscriberNote.Extends(long tag) when turn.upgraded ->
          Optional.of(withDelivery(tag, Cursor::extend));
      case SubscriberNote.BacksOff(long tag) when turn.upgraded ->
          Optional.of(withDelivery(tag, Cursor::backOff));
      case SubscriberNote.Shares() when turn.upgraded -> Optional.of(share());
      case SubscriberNote.Threw _,
          SubscriberNote.Asks _,
          SubscriberNote.Extends _,
          SubscriberNote.BacksOff _,
          SubscriberNote.Shares _ ->
          Optional.empty();
      case SubscriberNote.Lost() -> {
        lostSinceMillis = session.heardBeforeMillis();
        yield Optional.empty();
      }
      case SubscriberNote.Renews(boolean enabled) -> {
        renews = enabled;
        yield Optional.empty();
      }
      case SubscriberNote.Begins(long tag) -> {
        begin(tag);
        yield Optional.empty();
      }
    };
  }

  private void begin(long tag) {
    if (delivery(tag) != null) {
      begun.add(tag);
    }
  }

  private Outcome share() {
    shares = true;
    window = BrokerLimits.MAX_CREDITS;
    turn.offer(this);
    // Other members may now take the messages that wait for this one.
    starving.forEach(turn::markDirty);
    return Outcome.DONE;
  }

  private Outcome acknowledge(BrokerCommand.Settlement run) {
    List<Long> fenced = new ArrayList<>();
    for (int i = 0; i < run.count(); ) {
      int together = shortenRun(run.tag() + i, run.count() - i);
      if (together == 0 && settleIfItCounts(run, run.tag() + i) != Outcome.DONE) {
        fenced.add(run.tag() + i);
      }
      i += Math.max(1, together);
    }
    return fenced.isEmpty() ? Outcome.DONE : new Outcome.PartlyFenced(fenced);
  }

  /**
   * Acknowledges up to {@code most} deliveries if a run begins at {@code tag}; returns their
   * number. Cursors get their turns in the same order as with {@link #settleIfItCounts}, since
   * replicas spread their runs at different times.
   */
  private int shortenRun(long tag, int most) {
    DeliveryRun run = runs.withTag(tag);
    if (run == null || run.tag() != tag || stalled) {
      return 0;
    }
    int count = Math.min(most, run.size());
    run.shorten(count);
    giveCredit();
    noteWork(run.cursor);
    if (run.isUnsettled()) {
      window = Math.min(window + count, BrokerLimits.MAX_CREDITS);
      turn.markDirty(run.cursor);
      run.cursor.group.endBackoff();
    }
    credits += count - 1;
    for (int i = 1; i < count && !starving.isEmpty(); i++) {
      wakeStarving();
    }
    return count;
  }

  /** Records that this subscriber has handled a message of {@code cursor}, or has failed to. */
  private void noteWork(Cursor cursor) {
    if (turn.hasHadReaders && cursor.owner == this && !readOnly) {
      cursor.provisional = null;
      noteSignsOfWork(ReadOnlySubscriberRules.SIGNS_OF_A_WORKER);
    }
  }

  private Outcome settleIfItCounts(BrokerCommand.Settlement settlement, long tag) {
    Outstanding delivery = delivery(tag);
    if (delivery == null) {
      return Outcome.refused(
          Refusal.Code.FENCED, "delivery " + tag + " was settled before, or never made");
    }
    outstanding.remove(tag);
    if (!begun.isEmpty()) {
      begun.remove(tag);
    }
    giveCredit();
    recover();
    Cursor cursor = delivery.cursor();
    if (settlement.verdict() != BrokerCommand.Verdict.RELEASE) {
      noteWork(cursor);
    }
    if (cursor.topic.options.kind() == TopicKind.MEMORY) {
      return Outcome.DONE;
    }
    UnsettledMessage message = cursor.inFlight(this, delivery.sequence(), tag);
    if (message == null) {
      return Outcome.refused(
          Refusal.Code.FENCED,
          "message "
              + delivery.sequence()
              + " of partition "
              + cursor.partition
              + " of "
              + cursor.topic.name
              + " was delivered again, in generation "
              + cursor.generation);
    }
    adjustWindow(cursor, message, settlement.verdict());
    switch (settlement.verdict()) {
      case ACK -> cursor.settle(message);
      case NACK -> cursor.failures.fail(message, settlement.delayMillis(), settlement.reason());
      case REJECT -> cursor.failures.giveUp(message, settlement.reason());
      case RELEASE -> cursor.putBack(message, 0);
    }
    if (settlement.verdict() == BrokerCommand.Verdict.ACK) {
      cursor.lateRetries.noteResult(message, false);
      cursor.group.endBackoff();
    }
    boolean done =
        settlement.verdict() == BrokerCommand.Verdict.ACK
            || settlement.verdict() == BrokerCommand.Verdict.REJECT;
    return done ? Outcome.DONE : new Outcome.PutBack(nextTag);
  }

  /** {@code topic} is gone, and with it what it had of that. */
  void forget(BrokerTopic topic) {
    removeTopic(topic.name);
    starving.removeIf(cursor -> cursor.topic == topic);
    runs.spread();
    outstanding.forEach((tag, delivery) -> {
      if (delivery.cursor().topic == topic) {
        outstanding.remove(tag);
        begun.remove(tag);
        giveCredit();
      }
    });
  }

  private void giveCredit() {
    credits++;
    if (turn.upgraded) {
      turn.offer(this);
    }
    wakeStarving();
  }

  /** Lets the cursor have a turn that has waited longest for a credit. */
  void wakeStarving() {
    if (!starving.isEmpty()) {
      Cursor first = starving.iterator().next();
      starving.remove(first);
      turn.markDirty(first);
    }
  }

  /** Hands out again what counts, and takes back the credits of what does not. */
  void resume() {
    runs.spread();
    outstanding.forEach((tag, delivery) -> {
      if (!delivery.cursor().dispatcher.repeat(this, delivery.sequence(), tag)) {
        outstanding.remove(tag);
        giveCredit();
      }
    });
  }

  /** It has let a delivery time out. */
  void stall() {
    if (!stalled) {
      stalled = true;
      rebalance();
    }
  }

  /** It has settled something. */
  private void recover() {
    if (stalled) {
      stalled = false;
      rebalance();
    }
  }

  /** Where it is in topics that it has to itself. */
  StartPosition.Resume places() {
    SortedMap<String, StartPosition.Place> places = new TreeMap<>();
    if (wish.group().isEmpty()) {
      for (String name : topics) {
        BrokerTopic topic = turn.topics.get(name);
        SortedMap<Integer, StartPosition.Spot> spots = new TreeMap<>();
        for (Cursor cursor : topic.groups.get(groupKey()).cursors) {
          spots.put(cursor.partition, new StartPosition.Spot(cursor.floor(), cursor.next));
        }
        places.put(name, new StartPosition.Place(topic.epoch, spots));
      }
    }
    return new StartPosition.Resume(places);
  }

  private void rebalance() {
    for (String topic : topics) {
      turn.topics.get(topic).groups.get(groupKey()).rebalanceMembers();
    }
  }

  @Override
  public int compareTo(BrokerSubscription other) {
    int bySession = session.name.compareTo(other.session.name);
    return bySession != 0 ? bySession : Long.compare(number, other.number);
  }
}
