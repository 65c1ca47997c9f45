package io.quorate.core.pubsub.broker;

import io.quorate.core.pubsub.BrokerCommand;
import io.quorate.core.pubsub.BrokerCore;
import io.quorate.core.pubsub.Message;
import io.quorate.core.pubsub.Outcome;
import io.quorate.core.pubsub.Receipt;
import io.quorate.core.pubsub.Refusal.Code;
import io.quorate.core.pubsub.StartPosition;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.OptionalInt;

/** Reads topics for a backup, restores them, and moves their groups. */
final class TopicRepairs {
  /** Counted for each message, so that a page of empty messages is bounded too. */
  private static final int OVERHEAD_BYTES = 32;

  private final Turn turn;

  TopicRepairs(Turn turn) {
    this.turn = turn;
  }

  List<BrokerCore.Item> read(String name, OptionalInt partition, long from, int maxBytes) {
    Topic topic = turn.topics.get(name);
    List<BrokerCore.Item> page = new ArrayList<>();
    long bytes = 0;
    for (Entry entry = next(topic, partition, from);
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

  private static Entry next(Topic topic, OptionalInt partition, long from) {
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
    Topic topic = turn.topics.get(load.topic());
    if (topic == null) {
      return noTopic(load.topic());
    }
    List<Group> settled = load.settledBy().stream().map(name -> group(topic, name)).toList();
    for (Message message : load.messages()) {
      topic.roundRobin = load.partition() % topic.partitions.size();
      Outcome outcome = topic.store(message, null, null);
      if (!(outcome instanceof Outcome.Stored stored)) {
        return outcome;
      }
      Receipt place = stored.receipt();
      for (Group group : settled) {
        Cursor cursor = group.cursors.get(place.partition());
        if (cursor.next == place.sequence()) {
          cursor.next++;
        }
      }
    }
    return Outcome.DONE;
  }

  Outcome seek(BrokerCommand.Seek seek) {
    Topic topic = turn.topics.get(seek.topic());
    if (topic == null) {
      return noTopic(seek.topic());
    } else if (seek.sequences().size() != topic.partitions.size()) {
      return Outcome.refused(
          Code.OTHER_OPTIONS,
          "topic " + topic.name + " has " + topic.partitions.size() + " partitions");
    }
    Group group = group(topic, seek.group());
    // A new generation lets the members discard the deliveries that they have not begun.
    group.generation++;
    for (Cursor cursor : group.cursors) {
      cursor.seek(Math.min(cursor.log.end(), seek.sequences().get(cursor.partition)));
      cursor.generation = group.generation;
    }
    group.tellMembers();
    return Outcome.DONE;
  }

  private static Group group(Topic topic, String name) {
    return topic.group(Group.namedKey(name), StartPosition.EARLIEST);
  }

  private static Outcome noTopic(String name) {
    return Outcome.refused(Code.NO_TOPIC, "there is no topic " + name);
  }
}
