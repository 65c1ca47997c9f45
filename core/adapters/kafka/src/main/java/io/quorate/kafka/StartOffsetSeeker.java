package io.quorate.kafka;

import io.quorate.core.pubsub.StartPosition;
import io.quorate.core.pubsub.TopicOptions;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.apache.kafka.clients.consumer.Consumer;
import org.apache.kafka.common.TopicPartition;

/**
 * Seeks a group member to its start offset in partitions for which Kafka has no committed offset of
 * the group. Owned by the consumer's thread.
 */
final class StartOffsetSeeker {
  private final KafkaBus bus;
  private final Consumer<?, ?> consumer;
  private final UnsettledMessageBuffer buffer;
  private final StartPosition start;

  /** The positions at the time of the subscription, of partitions that the group had not read. */
  private final Map<TopicPartition, Long> first;

  /** Partitions without a leader, in which the member begins once they have one. */
  private final Set<TopicPartition> waiting = new HashSet<>();

  StartOffsetSeeker(
      KafkaBus bus,
      Consumer<?, ?> consumer,
      UnsettledMessageBuffer buffer,
      StartPosition start,
      Map<TopicPartition, Long> first) {
    this.bus = bus;
    this.consumer = consumer;
    this.buffer = buffer;
    this.start = start;
    this.first = first;
  }

  /** Partitions that must not be fetched yet. */
  Set<TopicPartition> waiting() {
    return waiting;
  }

  /** Begins in {@code partitions}, or as soon as they have a leader. */
  void begin(Collection<TopicPartition> partitions) {
    for (TopicPartition each : partitions) {
      if (!bus.topics().isOnline(each)) {
        // Kafka's client wants some position, and would wait for the offsets of this partition.
        consumer.seek(each, 0);
        waiting.add(each);
      }
    }
    List<TopicPartition> online =
        partitions.stream().filter(each -> !waiting.contains(each)).toList();
    if (online.isEmpty()) {
      return;
    }
    // Topics and partitions that are younger than the subscription are read from their beginning.
    Map<TopicPartition, Long> places = new HashMap<>(consumer.beginningOffsets(online));
    for (TopicPartition each : online) {
      long place = first.getOrDefault(each, places.get(each));
      places.put(each, place == ConsumerGroupAdmin.LATER ? placeOf(each, places.get(each)) : place);
    }
    places.forEach((where, place) -> {
      buffer.jump(where, place);
      consumer.seek(where, place);
    });
  }

  private long placeOf(TopicPartition where, long beginning) {
    boolean compacted =
        bus.topics()
            .find(bus.topics().names().shown(where))
            .map(TopicOptions::retention)
            .filter(retention -> retention.compacted())
            .isPresent();
    Set<TopicPartition> one = Set.of(where);
    return bus.groups()
        .placesOf(start, one, compacted ? one : Set.of(), bus.wallMillis())
        .getOrDefault(where, beginning);
  }

  /** Begins in partitions that have a leader again; call this periodically. */
  void look() {
    waiting.retainAll(consumer.assignment());
    Set<TopicPartition> back = new HashSet<>();
    for (TopicPartition each : waiting) {
      // Asks Kafka again after some seconds.
      bus.topics().find(bus.topics().names().shown(each));
      if (bus.topics().isOnline(each)) {
        back.add(each);
      }
    }
    if (!back.isEmpty()) {
      waiting.removeAll(back);
      begin(back);
    }
  }
}
