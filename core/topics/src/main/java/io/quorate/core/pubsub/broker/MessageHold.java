package io.quorate.core.pubsub.broker;

import io.quorate.core.RefusedException;
import io.quorate.core.pubsub.Overflow;
import io.quorate.core.pubsub.Retention;
import io.quorate.core.pubsub.TopicKind;
import io.quorate.core.pubsub.broker.protocol.BrokerCore;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.OptionalInt;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Supplier;

/**
 * The messages that retention drops on one replica while a backup still needs them. A hold never
 * delays a publisher: when its memory is used up, the backup fails instead.
 */
final class MessageHold implements BrokerCore.Hold {
  private static final long NOTHING = Long.MAX_VALUE;

  /** The heap of a held entry, without the bytes of its message. */
  private static final int ENTRY_BYTES = 120;

  private final Supplier<Turn> present;
  private final Turn turn;
  private final long maxBytes;

  /** Guarded by this, as are {@link #bytes} and the state of each partition. */
  private final Map<PartitionLog, Held> partitions = new LinkedHashMap<>();

  private long bytes;

  MessageHold(Supplier<Turn> present, long maxBytes) {
    this.present = present;
    this.turn = present.get();
    this.maxBytes = maxBytes;
    for (BrokerTopic topic : turn.topics.values()) {
      for (int i = 0; isLossless(topic) && i < topic.partitions.size(); i++) {
        PartitionLog log = topic.partitions.get(i).log;
        Held held = new Held(topic, log, firstUnsettled(topic, i));
        if (turn.hasRetryLevel && topic.partitions.get(i).exceedsLimits()) {
          // A restore marks the settled ones among these messages, so it has room for them too.
          held.countedTo = log.end();
        }
        partitions.put(log, held);
      }
    }
  }

  private static long heapBytesOf(PartitionEntry entry) {
    return ENTRY_BYTES + entry.encoded().length + entry.key().length();
  }

  private static boolean isLossless(BrokerTopic topic) {
    return topic.options.kind() != TopicKind.MEMORY && !topic.options.retention().compacted();
  }

  /**
   * A group that retention has already overtaken counts only if it can catch up: it has members,
   * and new messages do not displace its oldest ones.
   */
  private static long firstUnsettled(BrokerTopic topic, int partition) {
    long start = topic.partitions.get(partition).log.start();
    long first = NOTHING;
    for (BrokerConsumerGroup group : topic.groups.values()) {
      long floor = ReadOnlySubscriberRules.workersFloor(group.cursors.get(partition));
      boolean catchesUp = !group.members.isEmpty() && topic.options.overflow() == Overflow.REFUSE;
      if (ReadOnlySubscriberRules.holdsMessages(group) && (floor >= start || catchesUp)) {
        first = Math.min(first, Math.max(floor, start));
      }
    }
    return first;
  }

  /** The hold on one partition. Any thread may close it, and the log removes it later. */
  final class Held {
    final BrokerTopic topic;
    final PartitionLog log;
    final Deque<PartitionEntry> dropped = new ArrayDeque<>();
    final Set<String> groups;

    /** The sequence of the first message that was stored after the hold began. */
    long start;

    /** The first sequence that a subscriber repeats after a restore, or {@link #NOTHING}. */
    long unsettled;

    /** The first sequence to keep, or {@link #NOTHING}. */
    long keptFrom;

    /** The messages before this sequence are in the next two sums, or need not be counted. */
    long countedTo;

    long unsettledMessages;
    long unsettledBytes;
    boolean begun;
    boolean overflowed;
    private volatile boolean closed;

    Held(BrokerTopic topic, PartitionLog log, long unsettled) {
      this.topic = topic;
      this.log = log;
      this.groups = new TreeSet<>(topic.groups.keySet());
      this.start = log.end();
      this.unsettled = unsettled;
      this.keptFrom = unsettled;
      log.holds.removeIf(Held::isClosed);
      log.holds.add(this);
    }

    boolean isClosed() {
      return closed;
    }

    void keep(PartitionEntry entry) {
      synchronized (MessageHold.this) {
        if (entry.sequence() >= keptFrom) {
          dropped.add(entry);
          bytes += heapBytesOf(entry);
          if (bytes > maxBytes) {
            overflowed = true;
            close();
          }
        }
      }
    }

    void keepFrom(long sequence) {
      keptFrom = sequence;
      while (!dropped.isEmpty() && dropped.peek().sequence() < sequence) {
        bytes -= heapBytesOf(dropped.remove());
      }
    }

    void close() {
      keepFrom(NOTHING);
      closed = true;
    }

    /** Nothing was held for a partition whose first group has appeared during the backup. */
    boolean lacksMessagesOfNewGroup() {
      if (!begun
          && unsettled == NOTHING
          && topic.groups.values().stream()
              .anyMatch(each -> each.isNamed() && !groups.contains(each.key))) {
        unsettled = start;
        return log.start() > start;
      }
      return false;
    }

    List<BrokerCore.Item> droppedPage(int pageBytes) {
      List<BrokerCore.Item> page = new ArrayList<>();
      long sum = 0;
      for (PartitionEntry entry : dropped) {
        sum += heapBytesOf(entry);
        if (sum > pageBytes && !page.isEmpty()) {
          break;
        }
        page.add(new BrokerCore.Item(entry.sequence(), entry.message()));
      }
      return page;
    }

    /** Counts {@code page}; returns whether a restored partition keeps all unsettled messages. */
    boolean fitsWith(List<BrokerCore.Item> page) {
      for (BrokerCore.Item item : page) {
        if (item.sequence() >= Math.max(unsettled, countedTo)) {
          countedTo = item.sequence() + 1;
          unsettledMessages++;
          unsettledBytes += item.message().sizeBytes();
        }
      }
      Retention limits = topic.options.retention();
      return topic.options.overflow() == Overflow.REFUSE
          || unsettledMessages <= limits.maxMessages() && unsettledBytes <= limits.maxBytes();
    }
  }

  @Override
  public synchronized List<BrokerCore.Item> read(
      String name, int partition, long from, int pageBytes) {
    BrokerTopic topic = turn.topics.get(name);
    if (present.get() != turn) {
      throw new RefusedException(
          "this replica fell behind before topic " + name + " was saved; try again");
    }
    Supplier<List<BrokerCore.Item>> stored =
        () -> new TopicRepairHandler(turn).read(name, OptionalInt.of(partition), from, pageBytes);
    if (topic == null || partition >= topic.partitions.size() || !isLossless(topic)) {
      return stored.get();
    }
    Held held =
        partitions.computeIfAbsent(topic.partitions.get(partition).log, log -> ofNew(topic, log));
    if (held.overflowed || held.lacksMessagesOfNewGroup()) {
      throw outlasted(name);
    }
    held.begun = true;
    held.keepFrom(from);
    List<BrokerCore.Item> page =
        held.dropped.isEmpty() ? stored.get() : held.droppedPage(pageBytes);
    if (!held.fitsWith(page)) {
      throw outlasted(name);
    }
    return page;
  }

  private Held ofNew(BrokerTopic topic, PartitionLog log) {
    Held held = new Held(topic, log, NOTHING);
    held.groups.clear();
    held.start = 0;
    return held;
  }

  private static RefusedException outlasted(String topic) {
    return new RefusedException(
        "the backup has outlasted the retention of topic "
            + topic
            + ", so a restore would lack messages; raise the retention, or use a faster link");
  }

  @Override
  public synchronized void release(String topic) {
    partitions.values().stream().filter(held -> held.topic.name.equals(topic)).forEach(Held::close);
  }

  @Override
  public synchronized void close() {
    partitions.values().forEach(Held::close);
    partitions.clear();
  }
}
