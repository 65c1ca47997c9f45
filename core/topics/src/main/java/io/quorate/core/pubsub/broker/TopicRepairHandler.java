package io.quorate.core.pubsub.broker;

import io.quorate.core.pubsub.DeadLetters;
import io.quorate.core.pubsub.Message;
import io.quorate.core.pubsub.Overflow;
import io.quorate.core.pubsub.Receipt;
import io.quorate.core.pubsub.StartPosition;
import io.quorate.core.pubsub.broker.protocol.BrokerCommand;
import io.quorate.core.pubsub.broker.protocol.BrokerCore;
import io.quorate.core.pubsub.broker.protocol.Outcome;
import io.quorate.core.pubsub.broker.protocol.Refusal.Code;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.OptionalInt;

/** Reads topics for a backup, restores them, and moves their groups. */
final class TopicRepairHandler {
  /** Counted for each message, so that a page of empty messages is bounded too. */
  private static final int OVERHEAD_BYTES = 32;

  private final Turn turn;

  TopicRepairHandler(Turn turn) {
    this.turn = turn;
  }

  List<BrokerCore.Item> read(String name, OptionalInt partition, long from, int maxBytes) {
    BrokerTopic topic = turn.topics.get(name);
    List<BrokerCore.Item> page = new ArrayList<>();
    long bytes = 0;
    for (PartitionEntry entry = next(topic, partition, from);
        entry != null;
        entry = next(topic, partition, entry.sequence() + 1)) {
      Message message = entry.message();
      bytes += message.sizeBytes() + OVERHEAD_BYTES;
      if (bytes > maxBytes && !page.isEmpty()) {
        break;
      }
      if (partition.isEmpty()) {
        message = message.withDeliverAt(Instant.ofEpochMilli(entry.timestampMillis()));
      }
      page.add(new BrokerCore.Item(entry.sequence(), message));
    }
    return page;
  }

  List<BrokerCore.Letter> waitingLetters(String name, int partition, long from, int maxBytes) {
    BrokerTopic topic = turn.topics.get(name);
    List<BrokerCore.Letter> page = new ArrayList<>();
    if (topic == null || partition >= topic.partitions.size()) {
      return page;
    }
    Optional<Cursor> operator =
        Optional.ofNullable(
                topic.groups.get(BrokerConsumerGroup.namedKey(DeadLetters.OPERATOR_GROUP)))
            .map(group -> group.cursors.get(partition));
    PartitionLog log = topic.partitions.get(partition).log;
    long bytes = 0;
    for (PartitionEntry entry =
            log.atOrAfter(Math.max(from, operator.map(Cursor::floor).orElse(0L)));
        entry != null && bytes < maxBytes;
        entry = log.atOrAfter(entry.sequence() + 1)) {
      if (operator.isEmpty() || !operator.get().isSettled(entry.sequence())) {
        bytes += entry.sizeBytes() + OVERHEAD_BYTES;
        page.add(
            new BrokerCore.Letter(
                partition, entry.sequence(), entry.timestampMillis(), entry.message()));
      }
    }
    return page;
  }

  List<BrokerCommand.Dismiss> dismissals() {
    List<BrokerCommand.Dismiss> all = new ArrayList<>();
    for (BrokerTopic topic : turn.topics.values()) {
      for (BrokerConsumerGroup group : topic.groups.values()) {
        for (Cursor cursor : group.cursors) {
          List<Long> settled = mustNotRepeat(cursor) ? cursor.settledAboveFloor() : List.of();
          if (!settled.isEmpty()) {
            all.add(
                new BrokerCommand.Dismiss(
                    topic.name, group.publicName(), cursor.partition, settled));
          }
        }
      }
    }
    return all;
  }

  private boolean mustNotRepeat(Cursor cursor) {
    return turn.hasRetryLevel
        && cursor.group.isNamed()
        && !ReadOnlySubscriberRules.isBorrowed(cursor)
        && (cursor.group.publicName().equals(DeadLetters.OPERATOR_GROUP)
            || (cursor.topic.options.overflow() == Overflow.DROP_OLDEST
                && cursor.topic.partitions.get(cursor.partition).exceedsLimits()));
  }

  Outcome dismiss(BrokerCommand.Dismiss dismiss) {
    BrokerTopic topic = turn.topics.get(dismiss.topic());
    if (topic == null || dismiss.partition() >= topic.partitions.size()) {
      return noTopic(dismiss.topic());
    }
    Cursor cursor = group(topic, dismiss.group()).cursors.get(dismiss.partition());
    dismiss.sequences().forEach(cursor::dismiss);
    return Outcome.DONE;
  }

  private static PartitionEntry next(BrokerTopic topic, OptionalInt partition, long from) {
    if (topic == null) {
      return null;
    } else if (partition.isEmpty()) {
      return topic.waiting == null ? null : topic.waiting.atOrAfter(from);
    }
    return partition.getAsInt() < 0 || partition.getAsInt() >= topic.partitions.size()
        ? null
        : topic.partitions.get(partition.getAsInt()).log.atOrAfter(from);
  }

  Outcome load(BrokerCommand.Load load) {
    BrokerTopic topic = turn.topics.get(load.topic());
    if (topic == null) {
      return noTopic(load.topic());
    }
    List<BrokerConsumerGroup> settled =
        load.settledBy().stream().map(name -> group(topic, name)).toList();
    List<Long> sequences = load.sequences();
    int partition = load.partition() % topic.partitions.size();
    for (int i = 0; i < load.messages().size(); i++) {
      Message message = load.messages().get(i);
      topic.roundRobin = partition;
      int target = topic.partitionOf(PartitionEntry.keyOf(message));
      if (!sequences.isEmpty()) {
        PartitionEntry present = topic.partitions.get(target).log.get(sequences.get(i));
        if (present != null && present.message().equals(turn.messages.asStored(message))) {
          continue;
        }
        advance(topic, target, sequences.get(i));
      }
      Outcome outcome = topic.store(message, null, null);
      if (!(outcome instanceof Outcome.Stored stored)) {
        return outcome;
      }
      Receipt place = stored.receipt();
      for (BrokerConsumerGroup group : topic.groups.values()) {
        Cursor cursor = group.cursors.get(place.partition());
        boolean skips =
            settled.contains(group) || !sequences.isEmpty() && beginsAfter(group, place.sequence());
        if (skips && cursor.next == place.sequence()) {
          cursor.next++;
        }
      }
    }
    if (!sequences.isEmpty()) {
      advance(topic, partition, sequences.get(sequences.size() - 1));
    }
    return Outcome.DONE;
  }

  /**
   * Returns whether {@code group} is a single subscriber that has asked only for later messages.
   */
  private static boolean beginsAfter(BrokerConsumerGroup group, long sequence) {
    if (group.isNamed() || group.members.isEmpty()) {
      return false;
    }
    StartPosition start = group.members.first().wish.start();
    return start instanceof StartPosition.Latest
        || start instanceof StartPosition.FromSequence from && sequence < from.sequence();
  }

  /** Gives the next message at least {@code sequence}. Groups at the end miss nothing by that. */
  private static void advance(BrokerTopic topic, int partition, long sequence) {
    PartitionLog log = topic.partitions.get(partition).log;
    if (sequence > log.end()) {
      for (BrokerConsumerGroup group : topic.groups.values()) {
        Cursor cursor = group.cursors.get(partition);
        cursor.next = cursor.next == log.end() ? sequence : cursor.next;
      }
      log.reset(log.isEmpty() && !log.isCompacted() ? sequence : log.start(), sequence);
    }
  }

  Outcome seek(BrokerCommand.Seek seek) {
    BrokerTopic topic = turn.topics.get(seek.topic());
    if (topic == null) {
      return noTopic(seek.topic());
    } else if (seek.sequences().size() != topic.partitions.size()) {
      return Outcome.refused(
          Code.OTHER_OPTIONS,
          "topic " + topic.name + " has " + topic.partitions.size() + " partitions");
    }
    BrokerConsumerGroup group = group(topic, seek.group());
    // A new generation lets the members discard the deliveries that they have not begun.
    group.generation++;
    for (Cursor cursor : group.cursors) {
      cursor.seek(Math.min(cursor.log.end(), seek.sequences().get(cursor.partition)));
      cursor.generation = group.generation;
      cursor.provisional = null;
      ReadOnlySubscriberRules.followOwner(cursor);
    }
    group.tellMembers();
    return Outcome.DONE;
  }

  private static BrokerConsumerGroup group(BrokerTopic topic, String name) {
    return topic.group(BrokerConsumerGroup.namedKey(name), StartPosition.EARLIEST);
  }

  private static Outcome noTopic(String name) {
    return Outcome.refused(Code.NO_TOPIC, "there is no topic " + name);
  }
}
