package io.quorate.core.pubsub.broker;

import io.quorate.core.pubsub.TopicOptions;
import io.quorate.core.pubsub.broker.protocol.BrokerCore;
import io.quorate.core.pubsub.broker.protocol.Outcome;
import io.quorate.core.pubsub.broker.protocol.Refusal.Code;
import java.util.List;

/** Deletes or changes existing topics of a {@link BrokerCore}. */
final class TopicChangeHandler {
  private final Turn turn;

  TopicChangeHandler(Turn turn) {
    this.turn = turn;
  }

  /**
   * Deletes {@code name} with its messages and groups; its subscribers stay, for a new topic of
   * that name.
   */
  Outcome delete(String name) {
    BrokerTopic topic = turn.topics.get(name);
    if (topic == null) {
      return Outcome.refused(Code.NO_TOPIC, "there is no topic " + name);
    }
    for (BrokerTopic other : turn.topics.values()) {
      if (other != topic && other.options.redelivery().deadLetterTopic().orElse("").equals(name)) {
        return Outcome.refused(
            Code.IN_USE, "topic " + name + " is where dead letters of " + other.name + " go");
      }
    }
    turn.topics.remove(name);
    for (BrokerTopic.Partition each : topic.partitions) {
      turn.agenda.forget(each);
      each.log.clear();
    }
    if (topic.waiting != null) {
      turn.agenda.forget(topic.waiting);
      topic.waiting.clear();
    }
    for (BrokerConsumerGroup group : topic.groups.values()) {
      for (Cursor cursor : group.cursors) {
        turn.agenda.forget(cursor);
        cursor.owner = null;
      }
      group.generation++;
      group.tellMembers();
      group.members.forEach(member -> member.forget(topic));
    }
    // The creation time distinguishes the next topic of this name from this one.
    turn.nowMillis++;
    return Outcome.DONE;
  }

  /** Applies the size limits of {@code name} without waiting for its next message. */
  Outcome trim(String name) {
    BrokerTopic topic = turn.topics.get(name);
    if (topic == null) {
      return Outcome.refused(Code.NO_TOPIC, "there is no topic " + name);
    }
    topic.trim();
    return Outcome.DONE;
  }

  /** Changes the options of a topic, as far as its contents are not affected. */
  Outcome change(String name, TopicOptions wish) {
    BrokerTopic topic = turn.topics.get(name);
    if (topic == null) {
      return Outcome.refused(Code.NO_TOPIC, "there is no topic " + name);
    }
    TopicOptions former = topic.options;
    if (wish.kind() != former.kind()
        || wish.partitions() != former.partitions()
        || wish.retention().compacted() != former.retention().compacted()) {
      return Outcome.refused(
          Code.OTHER_OPTIONS,
          "kind, partitions and compaction of topic " + name + " cannot be changed: " + former);
    }
    topic.change(wish);
    for (BrokerConsumerGroup group : topic.groups.values()) {
      // Buses must know the new time limit. A repeated generation tells them to query the options;
      // the first time, the generation may be new to a member whose partitions have stayed.
      group.tellMembers();
      group.tellMembers();
      List.copyOf(group.cursors).forEach(turn::markDirty);
    }
    return Outcome.DONE;
  }
}
