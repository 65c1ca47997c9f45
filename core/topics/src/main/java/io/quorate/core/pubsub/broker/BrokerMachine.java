package io.quorate.core.pubsub.broker;

import io.quorate.core.pubsub.ReplyTo;
import io.quorate.core.pubsub.Retention;
import io.quorate.core.pubsub.StartPosition;
import io.quorate.core.pubsub.TopicKind;
import io.quorate.core.pubsub.TopicOptions;
import io.quorate.core.pubsub.TopicPattern;
import io.quorate.core.pubsub.TopicStatus;
import io.quorate.core.pubsub.broker.protocol.BrokerCommand;
import io.quorate.core.pubsub.broker.protocol.BrokerCore;
import io.quorate.core.pubsub.broker.protocol.BrokerEffect;
import io.quorate.core.pubsub.broker.protocol.BrokerHistory;
import io.quorate.core.pubsub.broker.protocol.Farewell;
import io.quorate.core.pubsub.broker.protocol.Outcome;
import io.quorate.core.pubsub.broker.protocol.ProducerSequence;
import io.quorate.core.pubsub.broker.protocol.Refusal.Code;
import java.io.IOException;
import java.io.InputStream;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.OptionalLong;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import java.util.function.Supplier;

/**
 * The state machine behind a {@link BrokerCore}, which documents its methods. Applies one command
 * after the other, and first the actions that have become due.
 */
public final class BrokerMachine {
  private static final int MAX_TOPICS = 10_000;
  private static final int MAX_SESSIONS = 10_000;
  private static final int MAX_SUBSCRIPTIONS = 10_000;
  private static final int MAX_GROUPS = 10_000;

  private final BrokerMessageAccess messages;
  private final Supplier<Optional<BrokerHistory>> histories;
  private final LongSupplier heapBytes;
  private Turn turn;
  private SortedMap<String, BrokerSession> sessions = new TreeMap<>();

  /** The blocks of the latest snapshot. */
  private List<BrokerHistory.Pinned> pinned = List.of();

  /**
   * Creates a broker without topics.
   *
   * @param histories creates the storage for messages outside the heap, at the start and for each
   *     restored state; empty to keep all messages in the heap
   * @param heapBytes limit for messages in the heap, beyond which the oldest are moved out
   */
  public BrokerMachine(
      BrokerMessageAccess messages,
      Supplier<Optional<BrokerHistory>> histories,
      LongSupplier heapBytes) {
    this.messages = messages;
    this.histories = histories;
    this.heapBytes = heapBytes;
    this.turn = new Turn(messages, newMemory());
  }

  private MessageMemory newMemory() {
    return new MessageMemory(histories.get(), heapBytes);
  }

  /** Heap used by messages that cannot be moved out. */
  public long fixedBytes() {
    return turn.memory.fixedBytes();
  }

  public long movableBytes() {
    return turn.memory.movableBytes();
  }

  public int level() {
    return turn.level;
  }

  public boolean isUpgraded() {
    return turn.upgraded;
  }

  public boolean hasRetryLevel() {
    return turn.hasRetryLevel;
  }

  public List<BrokerCore.NewLetter> takeNewLetters() {
    List<BrokerCore.NewLetter> taken = List.copyOf(turn.newLetters);
    turn.newLetters.clear();
    return taken;
  }

  public List<BrokerCore.Letter> waitingLetters(
      String topic, int partition, long from, int maxBytes) {
    return new TopicRepairHandler(turn).waitingLetters(topic, partition, from, maxBytes);
  }

  public List<BrokerCommand.Dismiss> dismissals() {
    return new TopicRepairHandler(turn).dismissals();
  }

  public List<String> unreadTopics() {
    return turn.topics.values().stream()
        .filter(BrokerTopic::isUnread)
        .map(topic -> topic.name)
        .toList();
  }

  public List<String> overdueTopics() {
    return turn.topics.values().stream()
        .filter(topic -> topic.partitions.stream().anyMatch(partition -> partition.overdue))
        .map(topic -> topic.name)
        .toList();
  }

  public long wallMillis() {
    return turn.wallMillis();
  }

  public void close() {
    unpin();
    turn.memory.close();
  }

  public BrokerCore.Step step(long nowMillis, BrokerCommand command) {
    turn.nowMillis = Math.max(turn.nowMillis, nowMillis);
    for (Timed due : turn.agenda.due(turn.nowMillis)) {
      timePassed(due);
    }
    turn.pump();
    List<Outcome> outcomes = carryOut(command);
    turn.pump();
    turn.memory.makeRoom(turn.nowMillis);
    return new BrokerCore.Step(outcomes, turn.takeEffects());
  }

  public OptionalLong nextDeadlineMillis() {
    return turn.agenda.nextMillis();
  }

  public Farewell farewell(long nowMillis, long aheadMillis) {
    return ExpiringSessionDetector.farewell(turn, nowMillis, aheadMillis);
  }

  public long nowMillis() {
    return turn.nowMillis;
  }

  public boolean hasTopic(String topic) {
    return turn.topics.containsKey(topic);
  }

  public List<TopicStatus> topics(TopicPattern pattern) {
    return PatternIndex.matching(turn.topics, pattern).stream().map(BrokerTopic::status).toList();
  }

  public List<BrokerCore.Item> read(String topic, OptionalInt partition, long from, int maxBytes) {
    return new TopicRepairHandler(turn).read(topic, partition, from, maxBytes);
  }

  public BrokerCore.Hold hold(long maxBytes) {
    return new MessageHold(() -> turn, maxBytes);
  }

  public SortedMap<String, Long> scheduledMessages() {
    SortedMap<String, Long> counts = new TreeMap<>();
    turn.topics.values().stream()
        .filter(topic -> topic.waiting != null)
        .forEach(topic -> counts.put(topic.name, topic.waiting.count()));
    return counts;
  }

  public long meanMessageBytes(TopicPattern pattern) {
    return PatternIndex.matching(turn.topics, pattern).stream()
        .flatMap(topic -> topic.partitions.stream())
        .mapToLong(each -> each.log.bytes() / Math.max(1, each.log.count()))
        .max()
        .orElse(0);
  }

  public BrokerCommand.Subscribe startingAt(BrokerCommand.Subscribe wish, OptionalLong fromMillis) {
    BrokerSession session = sessions.get(wish.session());
    BrokerSubscription known =
        session == null ? null : session.subscriptions.get(wish.subscription());
    if (known != null) {
      return withStart(wish, known.wish.start());
    }
    if (fromMillis.isEmpty()) {
      return wish;
    }
    SortedMap<String, StartPosition.Place> places = new TreeMap<>();
    for (BrokerTopic topic : PatternIndex.matching(turn.topics, wish.pattern())) {
      if (wish.group()
          .map(BrokerConsumerGroup::namedKey)
          .filter(topic.groups::containsKey)
          .isEmpty()) {
        places.put(topic.name, topic.placeAt(fromMillis.getAsLong()));
      }
    }
    return places.isEmpty() ? wish : withStart(wish, new StartPosition.Resume(places));
  }

  private static BrokerCommand.Subscribe withStart(
      BrokerCommand.Subscribe wish, StartPosition start) {
    return new BrokerCommand.Subscribe(
        wish.session(),
        wish.subscription(),
        wish.pattern(),
        wish.group(),
        start,
        wish.credits(),
        wish.readOnly());
  }

  public List<String> sessions() {
    return List.copyOf(sessions.keySet());
  }

  public List<BrokerCommand.Subscribe> subscriptions(Collection<String> names) {
    return names.stream()
        .map(sessions::get)
        .filter(Objects::nonNull)
        .flatMap(session -> session.subscriptions.values().stream())
        .map(each -> each.wish.withReadOnly(each.readOnly))
        .toList();
  }

  public void moveDurableMessages() {
    turn.memory.moveDurable();
  }

  public FrozenBrokerState freeze() {
    // If the previous snapshot was never written, its blocks still take room on the disk.
    unpin();
    FrozenBrokerState frozen = FrozenBrokerState.of(turn, sessions);
    pinned = frozen.pinned();
    return frozen;
  }

  private void unpin() {
    pinned.forEach(BrokerHistory.Pinned::close);
    pinned = List.of();
  }

  public void restore(InputStream in) throws IOException {
    MessageMemory memory = newMemory();
    FrozenBrokerState.Restored restored;
    try {
      restored = FrozenBrokerState.read(in, messages, memory);
    } catch (IOException | RuntimeException | Error e) {
      memory.close();
      throw e;
    }
    turn.memory.close();
    turn = restored.turn();
    sessions = restored.sessions();
    sessions.values().forEach(each -> each.subscriptions.values().forEach(turn.patterns::add));
  }

  private void timePassed(Timed due) {
    switch (due) {
      case BrokerSession session -> end(session, true, "lease has run out");
      case Cursor cursor -> {
        cursor.timePassed();
        turn.agenda.update(cursor);
      }
      case ScheduledMessageQueue waiting -> {
        waiting.timePassed(turn.nowMillis);
        turn.agenda.update(waiting);
      }
      case BrokerTopic.Partition partition -> {
        partition.timePassed(turn.nowMillis);
        turn.agenda.update(partition);
      }
    }
  }

  private List<Outcome> carryOut(BrokerCommand command) {
    return switch (command) {
      case BrokerCommand.Publish publish -> publish(publish);
      case BrokerCommand.Settle settle -> settle(settle);
      case BrokerCommand.Schedule schedule -> schedule(schedule);
      case BrokerCommand.Create create -> List.of(create(create));
      case BrokerCommand.Describe(String topic) -> List.of(describe(topic));
      case BrokerCommand.DropGroup drop -> List.of(dropGroup(drop));
      case BrokerCommand.Delete(String topic) ->
          List.of(new TopicChangeHandler(turn).delete(topic));
      case BrokerCommand.Trim(String topic) -> List.of(new TopicChangeHandler(turn).trim(topic));
      case BrokerCommand.Change(String topic, TopicOptions options) ->
          List.of(change(topic, options));
      case BrokerCommand.Load load -> List.of(new TopicRepairHandler(turn).load(load));
      case BrokerCommand.Seek seek -> List.of(new TopicRepairHandler(turn).seek(seek));
      case BrokerCommand.Dismiss dismiss -> List.of(new TopicRepairHandler(turn).dismiss(dismiss));
      case BrokerCommand.Requeue(var letter) -> List.of(new DeadLetterRouter(turn).requeue(letter));
      case BrokerCommand.Ask ask -> List.of(ask(ask));
      case BrokerCommand.Answer answer -> List.of(answer(answer));
      case BrokerCommand.OpenSession open -> List.of(open(open));
      case BrokerCommand.CloseSession(String session) -> List.of(closeSession(session));
      case BrokerCommand.KeepAlive(String session) ->
          List.of(withSubscriptions(session, BrokerSubscription::noteAlive));
      case BrokerCommand.Resume(String session) ->
          List.of(withSubscriptions(session, BrokerSubscription::resume));
      case BrokerCommand.Subscribe wish ->
          List.of(withSession(wish.session(), session -> subscribe(session, wish)));
      case BrokerCommand.Unsubscribe wish ->
          List.of(withSession(wish.session(), session -> unsubscribe(session, wish)));
      case BrokerCommand.ReadAhead wish ->
          List.of(withSession(wish.session(), session -> ExtraCredits.grant(session, wish)));
      case BrokerCommand.Restrict restrict -> List.of(restrict(restrict));
      case BrokerCommand.Clock(long wallMillis) -> List.of(setClock(wallMillis));
      case BrokerCommand.Upgrade(int level) -> List.of(upgrade(level));
      case BrokerCommand.Tick() -> List.of(Outcome.DONE);
    };
  }

  private Outcome describe(String name) {
    BrokerTopic topic = turn.topics.get(name);
    return topic == null ? noTopic(name) : new Outcome.Described(topic.options);
  }

  private Outcome change(String topic, TopicOptions options) {
    return withDeadLetters(
        topic, options, 0, () -> new TopicChangeHandler(turn).change(topic, options));
  }

  private Outcome closeSession(String name) {
    BrokerSession session = sessions.get(name);
    if (session != null) {
      end(session, false, "closed");
    }
    return Outcome.DONE;
  }

  private Outcome withSubscriptions(String name, Consumer<BrokerSubscription> action) {
    return withSession(
        name,
        session -> {
          session.subscriptions.values().forEach(action);
          return Outcome.DONE;
        });
  }

  private Outcome restrict(BrokerCommand.Restrict restrict) {
    turn.hasHadReaders = true;
    Optional.ofNullable(sessions.get(restrict.session()))
        .map(session -> session.subscriptions.get(restrict.subscription()))
        .ifPresent(subscription -> subscription.restrict(restrict.readOnly()));
    return Outcome.DONE;
  }

  private Outcome setClock(long wallMillis) {
    turn.level = 2;
    turn.clockOffsetMillis = wallMillis - turn.nowMillis;
    turn.topics.values().stream()
        .map(topic -> topic.waiting)
        .filter(Objects::nonNull)
        .forEach(turn.agenda::update);
    return Outcome.DONE;
  }

  private Outcome create(BrokerCommand.Create create) {
    BrokerTopic known = turn.topics.get(create.topic());
    if (known != null) {
      return known.options.equals(create.options())
          ? Outcome.DONE
          : Outcome.refused(
              Code.OTHER_OPTIONS,
              "topic " + create.topic() + " exists with other options: " + known.options);
    }
    return withDeadLetters(
        create.topic(),
        create.options(),
        1,
        () -> {
          turn.addTopic(create.topic(), create.options());
          return Outcome.DONE;
        });
  }

  /** Runs {@code action}, then creates the dead-letter topic if it is missing. */
  private Outcome withDeadLetters(
      String topic, TopicOptions options, int more, Supplier<Outcome> action) {
    String deadLetters = options.redelivery().deadLetterTopic().orElse("");
    boolean alsoDeadLetters = !deadLetters.isEmpty() && !turn.topics.containsKey(deadLetters);
    if (deadLetters.equals(topic)) {
      return Outcome.refused(
          Code.IN_USE, "topic " + topic + " must not be its own dead-letter topic");
    }
    if (turn.topics.size() + more + (alsoDeadLetters ? 1 : 0) > MAX_TOPICS) {
      return Outcome.refused(Code.LIMIT, "topic " + topic + ": there are " + MAX_TOPICS);
    }
    Outcome outcome = action.get();
    if (alsoDeadLetters && outcome == Outcome.DONE) {
      int headerRoom = 4 * BrokerLimits.MAX_HEADER_LENGTH;
      TopicOptions letters = TopicOptions.of(options.kind()).withPartitions(1);
      int bytes = options.maxMessageBytes() + headerRoom;
      Retention retention =
          Retention.defaults().withMaxBytes(Math.max(bytes, Retention.defaults().maxBytes()));
      turn.addTopic(deadLetters, letters.withRetention(retention).withMaxMessageBytes(bytes));
    }
    return outcome;
  }

  private Outcome upgrade(int level) {
    turn.hasRetryLevel |= level >= BrokerCommand.Upgrade.RETRY_LEVEL;
    if (!turn.upgraded) {
      turn.upgraded = true;
      // A bus answers an assignment with the offer to share work, which has had no effect so far.
      turn.topics.values().stream()
          .flatMap(topic -> topic.groups.values().stream())
          .filter(BrokerConsumerGroup::isNamed)
          .forEach(BrokerConsumerGroup::tellMembers);
    }
    return Outcome.DONE;
  }

  private Outcome dropGroup(BrokerCommand.DropGroup drop) {
    BrokerTopic topic = turn.topics.get(drop.topic());
    if (topic == null) {
      return noTopic(drop.topic());
    }
    BrokerConsumerGroup group = topic.groups.get(BrokerConsumerGroup.namedKey(drop.group()));
    if (group == null) {
      return Outcome.refused(
          Code.UNKNOWN, "topic " + drop.topic() + " has no group " + drop.group());
    }
    if (!group.members.isEmpty()) {
      return Outcome.refused(
          Code.IN_USE,
          "group "
              + drop.group()
              + " of topic "
              + drop.topic()
              + " has "
              + group.members.size()
              + " members");
    }
    remove(group);
    return Outcome.DONE;
  }

  private void remove(BrokerConsumerGroup group) {
    group.cursors.forEach(turn.agenda::forget);
    group.topic.remove(group);
  }

  private List<Outcome> publish(BrokerCommand.Publish publish) {
    return each(
        publish.topic(),
        publish.stamp(),
        EncodedMessageList.encode(publish.messages()),
        (topic, message, stamp) -> topic.store(message, stamp, null));
  }

  private List<Outcome> schedule(BrokerCommand.Schedule schedule) {
    turn.level = 2;
    return each(schedule.topic(), schedule.stamp(), schedule.messages(), BrokerTopic::schedule);
  }

  private interface Storing<M> {
    Outcome store(BrokerTopic topic, M message, ProducerSequence stamp);
  }

  private <M> List<Outcome> each(
      String name, Optional<ProducerSequence> first, List<M> messages, Storing<M> storing) {
    BrokerTopic topic = turn.topics.get(name);
    if (topic != null && topic.waiting != null && topic.waiting.retryAtMillis() > turn.nowMillis) {
      // Due messages wait for room, which new messages must not take from them.
      timePassed(topic.waiting);
    }
    List<Outcome> outcomes = new ArrayList<>(messages.size());
    boolean recognises = topic != null && topic.options.kind() == TopicKind.DEDUP;
    ProducerSequence stamp = recognises ? first.orElse(null) : null;
    for (M message : messages) {
      outcomes.add(topic == null ? noTopic(name) : storing.store(topic, message, stamp));
      if (stamp != null) {
        stamp = new ProducerSequence(stamp.producer(), stamp.sequence() + 1);
      }
    }
    return outcomes;
  }

  private static Outcome noTopic(String topic) {
    return Outcome.refused(Code.NO_TOPIC, "there is no topic " + topic);
  }

  private Outcome ask(BrokerCommand.Ask ask) {
    BrokerTopic topic = turn.topics.get(ask.topic());
    if (topic == null) {
      return noTopic(ask.topic());
    }
    if (!topic.hasListener()) {
      return Outcome.refused(Code.NO_LISTENER, "nobody is subscribed to topic " + ask.topic());
    }
    return topic.store(ask.message(), null, ask.replyTo());
  }

  private Outcome answer(BrokerCommand.Answer answer) {
    ReplyTo to = answer.replyTo();
    if (!sessions.containsKey(to.session())) {
      return noSession(to.session());
    }
    turn.emit(new BrokerEffect.Answered(to.session(), to.correlation(), answer.message()));
    return Outcome.DONE;
  }

  private Outcome open(BrokerCommand.OpenSession open) {
    BrokerSession session = sessions.get(open.session());
    if (session == null) {
      if (sessions.size() >= MAX_SESSIONS) {
        return Outcome.refused(
            Code.LIMIT, "session " + open.session() + ": there are " + MAX_SESSIONS);
      }
      session = new BrokerSession(turn.serial(), open.session());
      sessions.put(open.session(), session);
    }
    session.leaseMillis = open.leaseMillis();
    session.renew(turn.nowMillis);
    turn.agenda.update(session);
    return Outcome.DONE;
  }

  private interface ForSession {
    Outcome apply(BrokerSession session);
  }

  /** Every command of a session renews its lease. */
  private Outcome withSession(String name, ForSession action) {
    BrokerSession session = sessions.get(name);
    if (session == null) {
      return noSession(name);
    }
    session.renew(turn.nowMillis);
    return action.apply(session);
  }

  private static Outcome noSession(String name) {
    return Outcome.refused(Code.NO_SESSION, "session " + name + " is not open");
  }

  private void end(BrokerSession session, boolean failed, String reason) {
    sessions.remove(session.name);
    turn.agenda.forget(session);
    session.subscriptions.values().forEach(subscription -> end(subscription, failed));
    turn.emit(new BrokerEffect.Ended(session.name, reason));
  }

  private void end(BrokerSubscription subscription, boolean failed) {
    turn.patterns.remove(subscription);
    if (failed) {
      subscription.lostSinceMillis = subscription.session.heardMillis();
    }
    subscription.outstanding().values().forEach(held -> held.cursor().lost(held.sequence()));
    for (String name : List.copyOf(subscription.topics)) {
      BrokerConsumerGroup group = turn.topics.get(name).groups.get(subscription.groupKey());
      group.leave(subscription, failed);
      if (!group.isNamed()) {
        remove(group);
      }
    }
  }

  private Outcome subscribe(BrokerSession session, BrokerCommand.Subscribe wish) {
    BrokerSubscription known = session.subscriptions.get(wish.subscription());
    if (known != null) {
      return known.wish.equals(wish.withReadOnly(false))
          ? new Outcome.Subscribed(known.places())
          : Outcome.refused(
              Code.IN_USE,
              "session " + session.name + " has another subscription " + wish.subscription());
    }
    if (session.subscriptions.size() >= MAX_SUBSCRIPTIONS) {
      return Outcome.refused(
          Code.LIMIT, "session " + session.name + " has " + MAX_SUBSCRIPTIONS + " subscriptions");
    }
    if (!wish.pattern().isWildcard() && !turn.topics.containsKey(wish.pattern().value())) {
      return noTopic(wish.pattern().value());
    }
    BrokerSubscription subscription = new BrokerSubscription(session, wish, turn);
    List<BrokerTopic> matching =
        PatternIndex.matching(turn.topics, wish.pattern()).stream()
            .filter(topic -> !topic.isHiddenFrom(wish.pattern()))
            .toList();
    for (BrokerTopic topic : matching) {
      if (topic.groups.size() >= MAX_GROUPS && !topic.groups.containsKey(subscription.groupKey())) {
        return Outcome.refused(
            Code.LIMIT, "topic " + topic.name + " has " + MAX_GROUPS + " groups");
      }
    }
    session.subscriptions.put(wish.subscription(), subscription);
    turn.patterns.add(subscription);
    matching.forEach(topic -> topic.join(subscription, wish.start()));
    return new Outcome.Subscribed(subscription.places());
  }

  private Outcome unsubscribe(BrokerSession session, BrokerCommand.Unsubscribe command) {
    BrokerSubscription subscription = session.subscriptions.remove(command.subscription());
    if (subscription != null) {
      end(subscription, false);
    }
    return Outcome.DONE;
  }

  private List<Outcome> settle(BrokerCommand.Settle settle) {
    List<Outcome> outcomes = new ArrayList<>(settle.settlements().size());
    for (BrokerCommand.Settlement settlement : settle.settlements()) {
      outcomes.add(withSession(settle.session(), session -> settle(session, settlement)));
    }
    return outcomes;
  }

  private static Outcome settle(BrokerSession session, BrokerCommand.Settlement settlement) {
    BrokerSubscription subscription = session.subscriptions.get(settlement.subscription());
    if (subscription == null) {
      return Outcome.refused(
          Code.FENCED,
          "session "
              + session.name
              + " has no subscription "
              + settlement.subscription()
              + " any more");
    }
    return subscription.settle(settlement);
  }
}
