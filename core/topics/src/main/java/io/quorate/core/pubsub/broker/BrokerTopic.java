package io.quorate.core.pubsub.broker;

import io.quorate.core.pubsub.DeadLetters;
import io.quorate.core.pubsub.GroupStatus;
import io.quorate.core.pubsub.Message;
import io.quorate.core.pubsub.Overflow;
import io.quorate.core.pubsub.Receipt;
import io.quorate.core.pubsub.ReplyTo;
import io.quorate.core.pubsub.Retention;
import io.quorate.core.pubsub.StartPosition;
import io.quorate.core.pubsub.TopicKind;
import io.quorate.core.pubsub.TopicOptions;
import io.quorate.core.pubsub.TopicPattern;
import io.quorate.core.pubsub.TopicStatus;
import io.quorate.core.pubsub.broker.protocol.Outcome;
import io.quorate.core.pubsub.broker.protocol.ProducerSequence;
import io.quorate.core.pubsub.broker.protocol.Refusal;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;

/** One topic: its partitions, its groups, and the producers it knows. */
final class BrokerTopic {
  private static final long NO_FLOOR = Long.MAX_VALUE;

  /** The limits of a partition for unsettled messages, where its retention has the defaults. */
  private static final int BACKLOG_MESSAGES = 1_000_000;

  private static final long BACKLOG_BYTES = 256L << 20;

  /** A partition holds up to this multiple of its limits while most of its messages are settled. */
  private static final int STRETCH = 4;

  private static final Retention DEFAULTS = Retention.defaults();

  /** One partition; due when its oldest message is too old. */
  final class Partition extends Timed {
    final PartitionLog log;
    private long maxAgeMillis;
    private final boolean compacted;

    private final int index = partitions.size();

    /** The highest floor of the groups and subscribers that are gone. */
    long readUpTo;

    /** True while the oldest message has expired, and waits for a subscriber. */
    boolean overdue;

    /** The {@link Turn#round} in which all cursors were last told of new messages. */
    private long announcedInRound = -1;

    /** Creates the next partition of the topic. */
    Partition(long serial) {
      super(serial);
      Retention retention = options.retention();
      this.log = new PartitionLog(retention.compacted(), turn.memory);
      this.maxAgeMillis = retention.maxAge().toMillis();
      this.compacted = retention.compacted();
    }

    @Override
    long dueMillis() {
      if (overdue) {
        return NEVER;
      }
      if (compacted) {
        PartitionEntry oldest = log.oldestTombstone();
        return oldest == null ? NEVER : oldest.timestampMillis() + maxAgeMillis;
      }
      return log.isEmpty() ? NEVER : log.oldestMillis() + maxAgeMillis;
    }

    /** Drops expired messages. */
    void timePassed(long nowMillis) {
      while (dueMillis() <= nowMillis) {
        if (compacted ? !mayDropTombstone(log, index) : !mayExpire()) {
          overdue = true;
        } else if (compacted) {
          log.dropTombstone();
        } else {
          log.dropOldest();
        }
      }
    }

    /** Gives each cursor a turn, once for all messages that are stored together. */
    private void announce() {
      if (announcedInRound != turn.round) {
        announcedInRound = turn.round;
        groups.values().forEach(group -> turn.markDirty(group.cursors.get(index)));
      }
    }

    private boolean mayExpire() {
      return !keepsUnsettled() || isOldestSettled(log, index);
    }

    boolean exceedsLimits() {
      Retention limits = options.retention();
      return log.count() > limits.maxMessages() || log.bytes() > limits.maxBytes();
    }

    /** Drops the messages beyond the limits of size and age that subscribers have now settled. */
    void expireReleased() {
      while (keepsUnsettled() && exceedsLimits() && isOldestSettled(log, index)) {
        log.dropOldest();
        turn.agenda.update(this);
      }
      if (overdue) {
        overdue = false;
        timePassed(turn.nowMillis);
        turn.agenda.update(this);
      }
    }
  }

  final String name;
  TopicOptions options;

  /** The creation time, which distinguishes this topic from others that have had its name. */
  final long epoch;

  final Turn turn;
  long ackTimeoutMillis;
  final List<Partition> partitions = new ArrayList<>();
  final SortedMap<String, BrokerConsumerGroup> groups = new TreeMap<>();
  final Dedup dedup;

  /** The scheduled messages; null until the first one is published. */
  ScheduledMessageQueue waiting;

  /** The partition for the next message without a key. */
  int roundRobin;

  BrokerTopic(String name, TopicOptions options, long epoch, Turn turn) {
    this.name = name;
    this.options = options;
    this.epoch = epoch;
    this.turn = turn;
    this.ackTimeoutMillis = options.redelivery().ackTimeout().toMillis();
    this.dedup = new Dedup(options.dedupWindow(), options.maxProducers());
  }

  /**
   * Applies the options {@code wish} to new messages. The maximum age applies to stored messages
   * too.
   */
  void change(TopicOptions wish) {
    // The runs of a cursor must time out in their order, even if the time limit becomes shorter.
    groups
        .values()
        .forEach(group -> group.cursors.forEach(cursor -> cursor.runs.spreadWithHolders()));
    options = wish;
    ackTimeoutMillis = wish.redelivery().ackTimeout().toMillis();
    dedup.resize(wish.dedupWindow(), wish.maxProducers());
    for (Partition each : partitions) {
      each.maxAgeMillis = wish.retention().maxAge().toMillis();
      each.overdue = false;
      turn.agenda.update(each);
    }
  }

  /** Creates a topic with empty partitions. */
  static BrokerTopic create(String name, TopicOptions options, Turn turn) {
    BrokerTopic topic = new BrokerTopic(name, options, turn.nowMillis, turn);
    for (int i = 0; i < options.partitions(); i++) {
      topic.partitions.add(topic.new Partition(turn.serial()));
    }
    return topic;
  }

  /** The group called {@code key}; begins at {@code start} if it is new. */
  BrokerConsumerGroup group(String key, StartPosition start) {
    BrokerConsumerGroup known = groups.get(key);
    if (known != null) {
      return known;
    }
    BrokerConsumerGroup group = new BrokerConsumerGroup(key, this);
    for (int i = 0; i < partitions.size(); i++) {
      long next = startOf(i, start);
      group.cursors.add(new Cursor(turn.serial(), this, group, i, next));
    }
    groups.put(key, group);
    partitions.forEach(partition -> partition.announcedInRound = -1);
    return group;
  }

  /** Removes {@code group}; the messages that it has settled still count as read. */
  void remove(BrokerConsumerGroup group) {
    groups.remove(group.key);
    if (turn.upgraded) {
      for (Cursor cursor : group.cursors) {
        Partition partition = partitions.get(cursor.partition);
        partition.readUpTo = Math.max(partition.readUpTo, cursor.floor());
        partition.expireReleased();
      }
    }
  }

  /** Returns whether subscriptions to {@code pattern} skip this topic although its name matches. */
  boolean isHiddenFrom(TopicPattern pattern) {
    return turn.upgraded
        && DeadLetters.isDefaultTopic(name)
        && !DeadLetters.isDefaultTopic(pattern.value());
  }

  /** Returns whether this topic keeps messages for its first subscriber. */
  boolean isUnread() {
    return options.overflow() == Overflow.REFUSE
        && !options.retention().compacted()
        && groups.isEmpty()
        && partitions.stream()
            .anyMatch(each -> !each.log.isEmpty() && each.readUpTo < each.log.end());
  }

  /** Adds {@code member} to its group, which begins at {@code start} if it is new. */
  void join(BrokerSubscription member, StartPosition start) {
    boolean isNew = !groups.containsKey(member.groupKey());
    BrokerConsumerGroup group = group(member.groupKey(), start);
    if (group.ofReaders && !member.readOnly) {
      group.cursors.forEach(cursor ->
          ReadOnlySubscriberRules.beginWorkersAt(cursor, startOf(cursor.partition, start)));
    }
    group.ofReaders = member.readOnly && (isNew || group.ofReaders);
    group.join(member);
    member.noteAlive();
    group.hasConsumers |= member.isWorker();
  }

  private long startOf(int partition, StartPosition start) {
    PartitionLog log = partitions.get(partition).log;
    return switch (start) {
      case StartPosition.Latest() -> log.end();
      case StartPosition.Earliest() -> log.start();
      case StartPosition.Retained() ->
          options.retention().compacted() || log.isEmpty() ? log.start() : log.latestSequence();
      case StartPosition.FromSequence(long sequence) -> Math.min(sequence, log.end());
      case StartPosition.Since(var age) -> log.since(turn.nowMillis - age.toMillis());
      case StartPosition.Resume(var places) -> startOf(partition, places.get(name));
    };
  }

  /** The start of a resumed subscription; {@code place} is null if it has not seen this topic. */
  private long startOf(int partition, StartPosition.Place place) {
    PartitionLog log = partitions.get(partition).log;
    StartPosition.Spot spot =
        place == null || place.epoch() != epoch ? null : place.partitions().get(partition);
    if (spot == null) {
      return log.start();
    }
    return Math.min(log.end(), options.kind() == TopicKind.MEMORY ? spot.next() : spot.floor());
  }

  /** The position of the messages that were stored at {@code millis} or later. */
  StartPosition.Place placeAt(long millis) {
    SortedMap<Integer, StartPosition.Spot> spots = new TreeMap<>();
    for (Partition each : partitions) {
      long next = each.log.since(millis);
      spots.put(spots.size(), new StartPosition.Spot(next, next));
    }
    return new StartPosition.Place(epoch, spots);
  }

  TopicStatus status() {
    List<TopicStatus.Stored> stored = new ArrayList<>();
    for (Partition each : partitions) {
      PartitionLog log = each.log;
      stored.add(new TopicStatus.Stored(log.start(), log.end(), log.count(), log.bytes()));
    }
    SortedMap<String, GroupStatus> named = new TreeMap<>();
    for (BrokerConsumerGroup group : groups.values()) {
      if (group.isNamed()) {
        List<GroupStatus.Position> positions = group.cursors.stream().map(Cursor::status).toList();
        named.put(group.publicName(), new GroupStatus(group.members.size(), positions));
      }
    }
    return new TopicStatus(name, options, stored, named);
  }

  /** Returns whether a subscriber would get a message now or as soon as it can take one. */
  boolean hasListener() {
    return groups.values().stream().anyMatch(group -> !group.members.isEmpty());
  }

  /**
   * Stores {@code message}, unless it is stored already or refused.
   *
   * @param stamp identifies the message for deduplication unless the message has its own id; null
   *     if there is none
   * @param replyTo null if no answer is wanted
   */
  Outcome store(EncodedMessage message, ProducerSequence stamp, ReplyTo replyTo) {
    ProducerSequence id = message.producer == null ? stamp : message.producer;
    boolean recognise = options.kind() == TopicKind.DEDUP && id != null;
    Outcome former = recognise ? dedup.former(id) : null;
    if (former == null) {
      former = objection(message);
    }
    if (former != null) {
      return former;
    }
    Receipt receipt = put(message, replyTo);
    if (receipt == null) {
      return full(partitionOf(message.key()));
    }
    if (recognise) {
      dedup.remember(id, receipt);
    }
    return new Outcome.Stored(receipt);
  }

  Outcome store(Message message, ProducerSequence stamp, ReplyTo replyTo) {
    return store(EncodedMessage.of(message), stamp, replyTo);
  }

  private Outcome full(int index) {
    PartitionLog log = partitions.get(index).log;
    return Outcome.refused(
        Refusal.Code.FULL,
        "partition "
            + index
            + " of topic "
            + name
            + " is full: "
            + log.count()
            + " messages of "
            + log.bytes()
            + " bytes"
            + laggard(index));
  }

  /** Appends {@code message} to its partition; null if that is full. */
  private Receipt put(EncodedMessage message, ReplyTo replyTo) {
    int index = partitionWithRoom(message);
    if (index < 0) {
      return null;
    }
    Partition partition = partitions.get(index);
    if (message.key().isEmpty()) {
      roundRobin = following(index);
    }
    Receipt receipt = new Receipt(index, partition.log.end(), false);
    partition.log.append(
        new PartitionEntry(receipt.sequence(), turn.nowMillis, message.asStored(), replyTo));
    partition.log.lastArrivedAs(message);
    turn.agenda.update(partition);
    partition.announce();
    return receipt;
  }

  /**
   * Makes room for {@code message}; returns the partition, or -1 if there is no room. A message
   * without a key skips full partitions, except at level 1, where older releases must agree.
   */
  private int partitionWithRoom(EncodedMessage message) {
    int index = partitionOf(message.key());
    int choices = turn.level > 1 && message.key().isEmpty() ? partitions.size() : 1;
    for (int i = 0; i < choices; i++) {
      if (makeRoom(partitions.get(index).log, index, message)) {
        return index;
      }
      index = following(index);
    }
    return -1;
  }

  private int following(int partition) {
    return partition + 1 == partitions.size() ? 0 : partition + 1;
  }

  /**
   * Keeps {@code message} until its time has come, unless it is stored already or refused. The
   * receipt has its place among the messages that wait. Stores a message without a time at once.
   */
  Outcome schedule(Message message, ProducerSequence stamp) {
    if (message.deliverAt().isEmpty()) {
      return store(message, stamp, null);
    }
    ProducerSequence id = turn.messages.producerOf(message).orElse(stamp);
    EncodedMessage stored = EncodedMessage.of(turn.messages.asStored(message));
    boolean recognise = options.kind() == TopicKind.DEDUP && id != null;
    Outcome former = recognise ? dedup.former(id) : null;
    if (former == null) {
      former = objection(stored);
    }
    if (former != null) {
      return former;
    }
    if (waiting == null) {
      waiting = new ScheduledMessageQueue(turn.serial(), this);
    }
    long atMillis = message.deliverAt().orElseThrow().toEpochMilli();
    boolean othersAreDue = waiting.isDue();
    long number = waiting.add(atMillis, stored);
    Receipt receipt = new Receipt(partitionOf(stored.key()), number, false);
    if (!othersAreDue && waiting.isDue()) {
      // Its time has passed, so the next message of the command must not overtake it.
      waiting.timePassed(turn.nowMillis);
    }
    turn.agenda.update(waiting);
    if (recognise) {
      dedup.remember(id, receipt);
    }
    return new Outcome.Stored(receipt);
  }

  /** Stores a message whose time has come; false if its partition is full. */
  boolean storeWaiting(EncodedMessage message) {
    return put(message, null) != null;
  }

  private Outcome objection(EncodedMessage message) {
    if (message.sizeBytes() > options.maxMessageBytes()
        && DeadLetterRouter.asPublished(turn, message).sizeBytes() > options.maxMessageBytes()) {
      return Outcome.refused(
          Refusal.Code.TOO_LARGE,
          "message of "
              + message.sizeBytes()
              + " bytes for topic "
              + name
              + ", which takes at most "
              + options.maxMessageBytes());
    }
    if (options.retention().compacted() && message.key().isEmpty()) {
      return Outcome.refused(
          Refusal.Code.NO_KEY, "message without a key for topic " + name + ", which is compacted");
    }
    return null;
  }

  /**
   * The partition for a message with {@code key}, which may be empty; depends on the key's
   * characters and the number of partitions.
   */
  int partitionOf(String key) {
    if (key.isEmpty()) {
      return roundRobin;
    }
    int hash = key.hashCode() * 0x9E3779B9;
    return Math.floorMod(hash ^ (hash >>> 16), partitions.size());
  }

  /**
   * Drops messages that no group needs, to make room for {@code message}; returns whether there is
   * room.
   */
  private boolean makeRoom(PartitionLog log, int index, EncodedMessage message) {
    PartitionEntry replaced = log.replacedBy(message.key());
    int freedCount = replaced == null ? 0 : 1;
    long freedBytes = replaced == null ? 0 : replaced.sizeBytes();
    Retention retention = options.retention();
    while (log.count() - freedCount >= retention.maxMessages()
        || log.bytes() - freedBytes + message.sizeBytes() > retention.maxBytes()) {
      if (log.isEmpty()) {
        // A scheduled message that was accepted when the topic allowed larger messages.
        return true;
      }
      PartitionEntry tombstone = log.oldestTombstone();
      if (tombstone != null && !tombstone.equals(replaced) && mayDropTombstone(log, index)) {
        log.dropTombstone();
      } else if (options.overflow() == Overflow.DROP_OLDEST) {
        for (Cursor cursor : laggingCursors(log, index)) {
          if (leavesRoom(cursor, message)) {
            return true;
          }
        }
        if (replaced != null && log.oldestSequence() == replaced.sequence()) {
          replaced = null;
          freedCount = 0;
          freedBytes = 0;
        }
        log.dropOldest();
      } else if (isOldestSettled(log, index)) {
        log.dropOldest();
      } else {
        return fitsBacklog(log, message) || isFullOfSettled(log, index, message);
      }
    }
    return true;
  }

  /**
   * Returns whether a partition that is full of unsettled messages still takes {@code message}. The
   * default limits stay low for settled messages, which would otherwise fill the memory.
   */
  private boolean fitsBacklog(PartitionLog log, EncodedMessage message) {
    Retention limits = options.retention();
    return turn.upgraded
        && !limits.compacted()
        && log.count() < mostMessages()
        && log.bytes() + message.sizeBytes() <= mostBytes();
  }

  /**
   * Returns whether a full partition has room once its settled messages are left out. A log drops
   * only its oldest message, so one that waits for a retry keeps all later ones stored.
   */
  private boolean isFullOfSettled(PartitionLog log, int index, EncodedMessage message) {
    List<Cursor> lagging = laggingCursors(log, index);
    return !lagging.isEmpty() && lagging.stream().allMatch(cursor -> leavesRoom(cursor, message));
  }

  /**
   * The cursors that need the oldest message; none if the log cannot stretch. Runs for each message
   * of a full topic, so it uses no stream.
   */
  private List<Cursor> laggingCursors(PartitionLog log, int index) {
    if (!turn.hasRetryLevel || options.kind() == TopicKind.MEMORY || log.isCompacted()) {
      return List.of();
    }
    List<Cursor> lagging = new ArrayList<>();
    for (var group : groups.values()) {
      if (ReadOnlySubscriberRules.holdsMessages(group)) {
        Cursor cursor = group.cursors.get(index);
        if (ReadOnlySubscriberRules.workersFloor(cursor) <= log.oldestSequence()) {
          lagging.add(cursor);
        }
      }
    }
    return lagging;
  }

  /** Returns whether {@code message} fits beside unsettled messages of the log's mean size. */
  private boolean leavesRoom(Cursor cursor, EncodedMessage message) {
    PartitionLog log = cursor.log;
    long count = cursor.mostUnsettled();
    return count < Math.min(log.count(), mostMessages())
        && log.count() / STRETCH < mostMessages()
        && Math.ceilDiv(log.bytes() + message.sizeBytes(), STRETCH) <= mostBytes()
        && count * Math.ceilDiv(log.bytes(), log.count()) + message.sizeBytes() <= mostBytes();
  }

  /**
   * Returns whether {@code log} will soon have stretched a stated limit as far as it can. The
   * default limits refuse publishers instead, so that no outage makes a dead letter.
   */
  boolean isNearlyStretched(PartitionLog log) {
    Retention limits = options.retention();
    return (mostMessages() == limits.maxMessages() && log.count() / (STRETCH - 1) >= mostMessages())
        || (mostBytes() == limits.maxBytes() && log.bytes() / (STRETCH - 1) >= mostBytes());
  }

  private int mostMessages() {
    int limit = options.retention().maxMessages();
    return keepsUnsettled() && limit == DEFAULTS.maxMessages() ? BACKLOG_MESSAGES : limit;
  }

  private long mostBytes() {
    long limit = options.retention().maxBytes();
    return keepsUnsettled() && limit == DEFAULTS.maxBytes() ? BACKLOG_BYTES : limit;
  }

  private boolean keepsUnsettled() {
    return turn.upgraded && options.overflow() == Overflow.REFUSE;
  }

  /** A subscriber that begins later needs no tombstone, since the value is gone. */
  private boolean mayDropTombstone(PartitionLog log, int index) {
    return !keepsUnsettled() || log.oldestTombstone().sequence() < groupsFloor(index);
  }

  private boolean isOldestSettled(PartitionLog log, int index) {
    return options.overflow() == Overflow.REFUSE
        && !options.retention().compacted()
        && log.oldestSequence() < floor(index);
  }

  /** Drops the messages beyond the limits that a new message could displace. */
  void trim() {
    Retention retention = options.retention();
    for (int index = 0; index < partitions.size(); index++) {
      PartitionLog log = partitions.get(index).log;
      while (log.count() > retention.maxMessages() || log.bytes() > retention.maxBytes()) {
        if (log.oldestTombstone() != null && mayDropTombstone(log, index)) {
          log.dropTombstone();
        } else if (options.overflow() == Overflow.DROP_OLDEST || isOldestSettled(log, index)) {
          log.dropOldest();
        } else {
          break;
        }
      }
      turn.agenda.update(partitions.get(index));
    }
  }

  /** Names the group for which the oldest messages of a full partition are kept. */
  private String laggard(int partition) {
    if (keepsUnsettled()) {
      return remedy(partition);
    }
    if (options.retention().compacted()) {
      return "";
    }
    return groups.values().stream()
        .filter(BrokerConsumerGroup::isNamed)
        .filter(ReadOnlySubscriberRules::holdsMessages)
        .min(
            Comparator.comparingLong(
                group -> ReadOnlySubscriberRules.workersFloor(group.cursors.get(partition))))
        .map(group ->
            "; group "
                + group.publicName()
                + " is the last to settle them, drop it if it is not needed any more")
        .orElse("");
  }

  private String remedy(int partition) {
    PartitionLog log = partitions.get(partition).log;
    if (log.isCompacted() && (log.oldestTombstone() == null || mayDropTombstone(log, partition))) {
      return "; delete keys, or raise its retention";
    }
    return groups.values().stream()
        .filter(ReadOnlySubscriberRules::holdsMessages)
        .min(
            Comparator.comparingLong(
                group -> ReadOnlySubscriberRules.workersFloor(group.cursors.get(partition))))
        .map(group ->
            group.isNamed()
                ? "; group "
                    + group.publicName()
                    + " is the last to settle them, drop it if it is not needed any more"
                : "; a subscriber without a group is the last to settle them, in session "
                    + group.members.first().session.name)
        .orElse("; no subscriber has read them. A topic without subscribers needs DROP_OLDEST");
  }

  /** The sequence below which every group and at least one subscriber need no more messages. */
  private long floor(int partition) {
    long floor = groupsFloor(partition);
    if (floor != NO_FLOOR || !turn.upgraded) {
      return floor;
    }
    long readUpTo = partitions.get(partition).readUpTo;
    for (BrokerConsumerGroup readers : groups.values()) {
      readUpTo = Math.max(readUpTo, readers.cursors.get(partition).floor());
    }
    return readUpTo;
  }

  /** The sequence below which every group that holds back messages has settled them all. */
  private long groupsFloor(int partition) {
    long floor = NO_FLOOR;
    for (BrokerConsumerGroup group : groups.values()) {
      if (ReadOnlySubscriberRules.holdsMessages(group)) {
        floor = Math.min(floor, ReadOnlySubscriberRules.workersFloor(group.cursors.get(partition)));
      }
    }
    return floor;
  }
}
