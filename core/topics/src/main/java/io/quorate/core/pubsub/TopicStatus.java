package io.quorate.core.pubsub;

import java.util.Collections;
import java.util.List;
import java.util.Objects;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * The state of a topic at one moment: its contents, and the progress of each group.
 *
 * @param partitions the contents of each partition, by number
 * @param groups the groups by name, without subscribers that have no group
 */
public record TopicStatus(
    String topic,
    TopicOptions options,
    List<Stored> partitions,
    SortedMap<String, GroupStatus> groups) {
  public TopicStatus {
    Objects.requireNonNull(topic, "topic");
    Objects.requireNonNull(options, "options");
    partitions = List.copyOf(partitions);
    groups = Collections.unmodifiableSortedMap(new TreeMap<>(groups));
  }

  /**
   * The contents of a partition.
   *
   * @param fromSequence earlier messages are deleted
   * @param toSequence the sequence of the next message
   * @param messages the number of messages; fewer than the range of sequences if the topic is
   *     compacted
   * @param bytes the size of their keys, headers and payloads
   */
  public record Stored(long fromSequence, long toSequence, long messages, long bytes) {}
}
