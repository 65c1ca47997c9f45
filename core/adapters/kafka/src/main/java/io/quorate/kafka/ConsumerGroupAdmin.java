package io.quorate.kafka;

import io.quorate.core.OperationException;
import io.quorate.core.RefusedException;
import io.quorate.core.pubsub.GroupStatus;
import io.quorate.core.pubsub.StartPosition;
import io.quorate.core.pubsub.TopicOptions;
import io.quorate.core.pubsub.TopicPattern;
import io.quorate.core.pubsub.TopicStatus;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.Function;
import org.apache.kafka.clients.admin.ConsumerGroupDescription;
import org.apache.kafka.clients.admin.ListConsumerGroupOffsetsSpec;
import org.apache.kafka.clients.admin.ListGroupsOptions;
import org.apache.kafka.clients.admin.ListOffsetsOptions;
import org.apache.kafka.clients.admin.ListOffsetsResult;
import org.apache.kafka.clients.admin.OffsetSpec;
import org.apache.kafka.clients.consumer.Consumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.common.IsolationLevel;
import org.apache.kafka.common.KafkaFuture;
import org.apache.kafka.common.Node;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.AuthorizationException;
import org.apache.kafka.common.errors.GroupIdNotFoundException;
import org.apache.kafka.common.errors.UnknownMemberIdException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Creates, lists and deletes the offsets of consumer groups. Kafka keeps these offsets for some
 * days even if a group has no members.
 */
final class ConsumerGroupAdmin {
  private static final Logger log = LoggerFactory.getLogger(ConsumerGroupAdmin.class);

  /** Stands for the start position in a partition that has no leader, so that it is unknown. */
  static final long LATER = -1;

  /** Limit for the offsets of a partition whose topic was deleted or whose leader has failed. */
  private static final int OFFSET_MILLIS = 5_000;

  private final KafkaClients clients;
  private final KafkaTopicCatalog topics;

  ConsumerGroupAdmin(KafkaClients clients, KafkaTopicCatalog topics) {
    this.clients = clients;
    this.topics = topics;
  }

  /**
   * Lets {@code group} begin at {@code start} in the topics that match and that it has not read
   * yet. Partitions that were added to a topic of the group are read from their beginning.
   *
   * @return where a member has to begin in partitions without a stored position, or {@link #LATER}:
   *     Kafka does not let others store positions of a group that has members
   */
  Map<TopicPartition, Long> begin(
      TopicPattern pattern, String group, StartPosition start, long nowMillis) {
    Map<TopicPartition, Long> first = firstPlaces(pattern, group, start, nowMillis);
    store(group, first);
    return first;
  }

  /**
   * As {@link #begin}, for a group without a member here.
   *
   * @throws RefusedException if the group has members, so that Kafka refuses its positions
   */
  void create(TopicPattern topic, String group, StartPosition start, long nowMillis) {
    Map<TopicPartition, Long> first = firstPlaces(topic, group, start, nowMillis);
    boolean isNew = first.size() == topics.partitions(topic.value()).size();
    if (!store(group, first) && isNew) {
      throw new RefusedException(
          "group "
              + group
              + " has members, so only they can start reading topic "
              + topic
              + ": call subscribe with the start position instead");
    }
  }

  private Map<TopicPartition, Long> firstPlaces(
      TopicPattern pattern, String group, StartPosition start, long nowMillis) {
    Map<String, TopicOptions> all = topics.readBy(pattern);
    if (all.isEmpty() && !pattern.isWildcard()) {
      throw KafkaTopicCatalog.missing(pattern.value());
    }
    Map<TopicPartition, OffsetAndMetadata> known = placesOf(group);
    Set<TopicPartition> fresh = new HashSet<>();
    Set<TopicPartition> compacted = new HashSet<>();
    Set<TopicPartition> added = new HashSet<>();
    all.forEach((topic, options) -> {
      List<TopicPartition> of = topics.partitions(topic);
      List<TopicPartition> without = of.stream().filter(each -> known.get(each) == null).toList();
      (without.size() < of.size() ? added : fresh).addAll(without);
      if (options.retention().compacted()) {
        compacted.addAll(without);
      }
    });
    Map<TopicPartition, Long> first = new HashMap<>();
    if (!fresh.isEmpty()) {
      fresh.forEach(each -> first.put(each, LATER));
      first.putAll(placesOf(start, fresh, compacted, nowMillis));
    }
    if (!added.isEmpty()) {
      first.putAll(offsets(added, OffsetSpec.earliest()));
    }
    return first;
  }

  /** Stores positions of {@code group}; returns false if it has members. */
  private boolean store(String group, Map<TopicPartition, Long> places) {
    Map<TopicPartition, OffsetAndMetadata> offsets = new HashMap<>();
    places.forEach((where, next) -> {
      if (next != LATER) {
        offsets.put(where, new OffsetAndMetadata(next));
      }
    });
    if (offsets.isEmpty()) {
      return true;
    }
    String id = topics.names().outside(group);
    try {
      topics.get(clients.admin().alterConsumerGroupOffsets(id, offsets).all());
      return true;
    } catch (RefusedException e) {
      if (e.getCause() instanceof UnknownMemberIdException) {
        return false;
      }
      throw e;
    }
  }

  private Map<TopicPartition, OffsetAndMetadata> placesOf(String group) {
    String id = topics.names().outside(group);
    return placesOf(List.of(id)).get(id);
  }

  /** The offsets of groups, by their names in Kafka, requested all at once. */
  private Map<String, Map<TopicPartition, OffsetAndMetadata>> placesOf(List<String> ids) {
    Map<String, ListConsumerGroupOffsetsSpec> asked = new HashMap<>();
    ids.forEach(id -> asked.put(id, new ListConsumerGroupOffsetsSpec()));
    return topics.get(clients.admin().listConsumerGroupOffsets(asked).all());
  }

  /**
   * The offset in each partition for a subscription that begins at {@code start}; none for a
   * partition without a leader.
   */
  Map<TopicPartition, Long> placesOf(
      StartPosition start,
      Collection<TopicPartition> partitions,
      Collection<TopicPartition> compacted,
      long nowMillis) {
    Map<TopicPartition, Long> first = offsets(partitions, OffsetSpec.earliest());
    Map<TopicPartition, Long> ends = visibleEnds(partitions);
    ends.keySet().retainAll(first.keySet());
    if (start instanceof StartPosition.Since since) {
      // Negative timestamps have special meanings in Kafka.
      long millis = Math.max(0, nowMillis - since.age().toMillis());
      Map<TopicPartition, Long> places = offsets(ends.keySet(), OffsetSpec.forTimestamp(millis));
      places.replaceAll((where, found) -> found < 0 ? ends.get(where) : found);
      return places;
    }
    Map<TopicPartition, Long> places = new HashMap<>();
    Map<TopicPartition, Long> searched = new HashMap<>();
    for (TopicPartition each : ends.keySet()) {
      long end = ends.get(each);
      switch (start) {
        case StartPosition.Latest() -> places.put(each, end);
        case StartPosition.FromSequence(long sequence) -> places.put(each, Math.min(sequence, end));
        case StartPosition.Retained() when !compacted.contains(each) -> {
          places.put(each, end);
          if (end > first.get(each)) {
            searched.put(each, end);
          }
        }
        case StartPosition.Earliest _,
            StartPosition.Retained _,
            StartPosition.Resume _,
            StartPosition.Since _ ->
            places.put(each, first.get(each));
      }
    }
    if (!searched.isEmpty()) {
      places.putAll(
          withConsumer(
              consumer -> new LastMessageFinder(consumer, topics.timeOut()).find(first, searched)));
    }
    return places;
  }

  /**
   * The ends of partitions for the application's consumers. With {@code read_committed} a partition
   * ends before an open transaction, and only a consumer knows that setting.
   */
  private Map<TopicPartition, Long> visibleEnds(Collection<TopicPartition> partitions) {
    Map<TopicPartition, Long> ends = offsets(partitions, OffsetSpec.latest());
    Map<TopicPartition, Long> open =
        offsets(ends.keySet(), OffsetSpec.latest(), IsolationLevel.READ_COMMITTED);
    open.entrySet().removeIf(stable -> stable.getValue() >= ends.get(stable.getKey()));
    if (!open.isEmpty()) {
      ends.putAll(
          withConsumer(
              consumer -> consumer.endOffsets(open.keySet(), Duration.ofMillis(OFFSET_MILLIS))));
    }
    return ends;
  }

  private <T> T withConsumer(Function<Consumer<?, ?>, T> query) {
    Consumer<?, ?> consumer =
        clients
            .consumers()
            .open(
                Map.of(
                    "enable.auto.commit",
                    "false",
                    "auto.offset.reset",
                    "earliest",
                    "allow.auto.create.topics",
                    "false",
                    "isolation.level",
                    "read_committed",
                    "fetch.max.wait.ms",
                    "20"));
    try {
      return query.apply(consumer);
    } finally {
      KafkaClients.close(consumer, Duration.ZERO);
    }
  }

  private Map<TopicPartition, Long> offsets(
      Collection<TopicPartition> partitions, OffsetSpec spec) {
    return offsets(partitions, spec, IsolationLevel.READ_UNCOMMITTED);
  }

  /**
   * Offsets in those of {@code partitions} that answer.
   *
   * @throws OperationException if none answers
   */
  private Map<TopicPartition, Long> offsets(
      Collection<TopicPartition> partitions, OffsetSpec spec, IsolationLevel isolation) {
    Map<TopicPartition, OffsetSpec> asked = new HashMap<>();
    partitions.stream().filter(topics::isOnline).forEach(each -> asked.put(each, spec));
    ListOffsetsResult answers =
        clients
            .admin()
            .listOffsets(asked, new ListOffsetsOptions(isolation).timeoutMs(OFFSET_MILLIS));
    Map<TopicPartition, Long> offsets = new HashMap<>();
    OperationException failure = null;
    for (TopicPartition each : asked.keySet()) {
      try {
        offsets.put(each, topics.get(answers.partitionResult(each)).offset());
      } catch (OperationException e) {
        log.debug("offsets are unknown partition={}", each, e);
        failure = e;
      }
    }
    if (failure != null && offsets.isEmpty()) {
      throw failure;
    }
    return offsets;
  }

  /** The status of all topics that match {@code pattern}, by name. */
  List<TopicStatus> tell(TopicPattern pattern) {
    SortedMap<String, TopicOptions> all = topics.askAll(pattern);
    Set<TopicPartition> partitions = new HashSet<>();
    all.forEach((topic, options) -> partitions.addAll(topics.partitions(topic)));
    Map<TopicPartition, Long> first = offsets(partitions, OffsetSpec.earliest());
    Map<TopicPartition, Long> ends = offsets(partitions, OffsetSpec.latest());
    Map<TopicPartition, Long> bytes = bytes();
    List<String> ids = ids();
    Map<String, Map<TopicPartition, OffsetAndMetadata>> groups = placesOf(ids);
    Map<String, KafkaFuture<ConsumerGroupDescription>> described =
        clients.admin().describeConsumerGroups(ids).describedGroups();
    List<TopicStatus> told = new ArrayList<>();
    all.forEach((topic, options) -> {
      List<TopicPartition> of = topics.partitions(topic);
      if (of.stream().noneMatch(ends::containsKey) && of.stream().anyMatch(topics::isOnline)) {
        // Deleted in the meantime.
        return;
      }
      List<TopicStatus.Stored> stored = new ArrayList<>();
      for (TopicPartition each : of) {
        long from = first.getOrDefault(each, 0L);
        long to = ends.getOrDefault(each, from);
        stored.add(new TopicStatus.Stored(from, to, to - from, bytes.getOrDefault(each, 0L)));
      }
      SortedMap<String, GroupStatus> known = new TreeMap<>();
      groups.forEach((id, places) -> {
        if (of.stream().anyMatch(each -> places.get(each) != null)) {
          List<GroupStatus.Position> positions = new ArrayList<>();
          for (TopicPartition each : of) {
            OffsetAndMetadata place = places.get(each);
            long next = place == null ? first.getOrDefault(each, 0L) : place.offset();
            long lag = Math.max(0, ends.getOrDefault(each, next) - next);
            positions.add(new GroupStatus.Position(next, lag, 0));
          }
          int members = members(described.get(id));
          known.put(topics.names().inside(id).orElseThrow(), new GroupStatus(members, positions));
        }
      });
      told.add(new TopicStatus(topic, options, stored, known));
    });
    return told;
  }

  private int members(KafkaFuture<ConsumerGroupDescription> described) {
    try {
      return topics.get(described).members().size();
    } catch (OperationException e) {
      if (e.getCause() instanceof GroupIdNotFoundException) {
        // The group has only positions, or was deleted in the meantime.
        return 0;
      }
      throw e;
    }
  }

  /** The groups that the bus shows, as Kafka calls them. */
  private List<String> ids() {
    List<String> all;
    try {
      ListGroupsOptions options = ListGroupsOptions.forConsumerGroups();
      all =
          topics.get(clients.admin().listGroups(options).all()).stream()
              .map(group -> group.groupId())
              .toList();
    } catch (LinkageError e) {
      log.debug("client is older than 4.1", e);
      all = idsOfOlderClient();
    }
    return all.stream().filter(id -> topics.names().inside(id).isPresent()).toList();
  }

  @SuppressWarnings("removal")
  private List<String> idsOfOlderClient() {
    return topics.get(clients.admin().listConsumerGroups().all()).stream()
        .map(group -> group.groupId())
        .toList();
  }

  /** The size of partitions on disk; empty without the right DESCRIBE on the cluster. */
  private Map<TopicPartition, Long> bytes() {
    try {
      return askBytes();
    } catch (OperationException e) {
      if (e.getCause() instanceof AuthorizationException) {
        log.debug("no right DESCRIBE on the cluster, sizes in bytes are reported as 0", e);
        return Map.of();
      }
      throw e;
    }
  }

  private Map<TopicPartition, Long> askBytes() {
    List<Integer> brokers =
        topics.get(clients.admin().describeCluster().nodes()).stream().map(Node::id).toList();
    Map<TopicPartition, Long> bytes = new HashMap<>();
    topics
        .get(clients.admin().describeLogDirs(brokers).allDescriptions())
        .values()
        .forEach(directories ->
            directories
                .values()
                .forEach(each ->
                    each.replicaInfos()
                        .forEach((where, log) -> bytes.merge(where, log.size(), Math::max))));
    return bytes;
  }

  /** Deletes the offsets of {@code group} in {@code topic}. */
  void drop(String topic, String group) {
    topics.require(topic);
    Set<TopicPartition> places = new HashSet<>(placesOf(group).keySet());
    places.removeIf(each -> !each.topic().equals(topics.names().outside(topic)));
    if (places.isEmpty()) {
      throw new RefusedException("topic " + topic + " has no group " + group);
    }
    topics.get(
        clients.admin().deleteConsumerGroupOffsets(topics.names().outside(group), places).all());
  }
}
