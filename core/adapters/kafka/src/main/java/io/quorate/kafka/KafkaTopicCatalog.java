package io.quorate.kafka;

import io.quorate.core.OperationException;
import io.quorate.core.RefusedException;
import io.quorate.core.pubsub.DeadLetters;
import io.quorate.core.pubsub.Overflow;
import io.quorate.core.pubsub.Retention;
import io.quorate.core.pubsub.TopicKind;
import io.quorate.core.pubsub.TopicOptions;
import io.quorate.core.pubsub.TopicPattern;
import java.time.Duration;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.BooleanSupplier;
import java.util.function.LongSupplier;
import java.util.stream.IntStream;
import org.apache.kafka.clients.admin.Config;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.CreateTopicsOptions;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.admin.TopicDescription;
import org.apache.kafka.common.KafkaFuture;
import org.apache.kafka.common.Node;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.TopicPartitionInfo;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.config.TopicConfig;
import org.apache.kafka.common.errors.AuthorizationException;
import org.apache.kafka.common.errors.InvalidReplicationFactorException;
import org.apache.kafka.common.errors.PolicyViolationException;
import org.apache.kafka.common.errors.TopicExistsException;
import org.apache.kafka.common.errors.UnknownTopicOrPartitionException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The topics of the cluster and their options. Kafka decides on partitions, retention and sizes,
 * which its tools can change at any time; the {@link TopicOptionsLog} adds the rest.
 *
 * <p>Methods wait for Kafka, so they are called on threads that may block.
 */
final class KafkaTopicCatalog implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(KafkaTopicCatalog.class);
  private static final String OPTIONS = TopicNameMapper.OWN + "options";

  /** Room for the headers of a dead letter beyond the size of its message. */
  private static final int LETTER_BYTES = 64 << 10;

  private static final long LOOK_MILLIS = 20;
  private static final long RECOUNT_NANOS = TimeUnit.SECONDS.toNanos(5);

  private final KafkaClients clients;
  private final KafkaBusOptions options;
  private final TopicNameMapper names;
  private final LongSupplier nowNanos;
  private final Map<String, TopicOptions> known = new ConcurrentHashMap<>();

  /** The partitions of each topic in Kafka, which may have more than options can declare. */
  private final Map<String, Integer> partitions = new ConcurrentHashMap<>();

  /** Partitions that had no leader in Kafka's last answer. Kafka does not report their offsets. */
  private final Set<TopicPartition> offline = ConcurrentHashMap.newKeySet();

  /** Guarded by this, as are the next two. */
  private final TopicOptionsLog declared;

  /** Kafka's id of the topic with the options, which changes if that topic is created again. */
  private Uuid optionsId;

  /** Time of the last answer about each topic that is {@link #known}. */
  private final Map<String, Long> askedNanos = new HashMap<>();

  KafkaTopicCatalog(KafkaClients clients, KafkaBusOptions options, LongSupplier nowNanos) {
    this.clients = clients;
    this.options = options;
    this.nowNanos = nowNanos;
    this.names = new TopicNameMapper(options.prefix());
    this.declared = new TopicOptionsLog(clients, options.timeout(), names.outside(OPTIONS));
  }

  TopicNameMapper names() {
    return names;
  }

  /** The partitions of a topic that was found; none if it is gone. */
  List<TopicPartition> partitions(String topic) {
    String name = names.outside(topic);
    return IntStream.range(0, partitions.getOrDefault(topic, 0))
        .mapToObj(i -> new TopicPartition(name, i))
        .toList();
  }

  /** Returns whether {@code where} had a leader some seconds ago. */
  boolean isOnline(TopicPartition where) {
    return !offline.contains(where);
  }

  <T> T get(KafkaFuture<T> future) throws OperationException {
    return get("Kafka has not answered as expected", future, options.timeout());
  }

  private static <T> T get(String failure, KafkaFuture<T> future, Duration timeout) {
    try {
      return future.get(timeout.toNanos(), TimeUnit.NANOSECONDS);
    } catch (ExecutionException | TimeoutException e) {
      throw KafkaExceptionMapper.of(failure, e);
    } catch (InterruptedException e) {
      throw KafkaExceptionMapper.interrupted(e);
    }
  }

  /** The options of {@code topic}, at most some seconds old; empty if the topic does not exist. */
  synchronized Optional<TopicOptions> find(String topic) {
    refresh(Set.of(topic));
    return Optional.ofNullable(known.get(topic));
  }

  /** As {@link #find}, but never from memory. */
  synchronized Optional<TopicOptions> ask(String topic) {
    learn(Set.of(topic));
    return Optional.ofNullable(known.get(topic));
  }

  /**
   * The options of {@code topic}.
   *
   * @throws RefusedException if the topic does not exist
   */
  TopicOptions require(String topic) {
    return find(topic).orElseThrow(() -> missing(topic));
  }

  static RefusedException missing(String topic) {
    return new RefusedException("there is no topic " + topic);
  }

  /**
   * Returns whether {@code topic} may exist: false only if Kafka denies it within {@code maxWait}.
   */
  boolean mayExist(String topic, Duration maxWait) {
    return mayExistInKafka(names.outside(topic), maxWait);
  }

  private boolean mayExistInKafka(String name, Duration maxWait) {
    try {
      get(
          "no answer",
          clients.admin().describeTopics(List.of(name)).topicNameValues().get(name),
          maxWait);
      return true;
    } catch (OperationException e) {
      return !(e.getCause() instanceof UnknownTopicOrPartitionException);
    }
  }

  /** All topics that match {@code pattern} now; their options are at most some seconds old. */
  synchronized SortedMap<String, TopicOptions> all(TopicPattern pattern) {
    Set<String> found = list(pattern);
    refresh(found);
    return select(found);
  }

  /** As {@link #all}, with options as they are now. */
  synchronized SortedMap<String, TopicOptions> askAll(TopicPattern pattern) {
    Set<String> found = list(pattern);
    learn(found);
    return select(found);
  }

  private Set<String> list(TopicPattern pattern) {
    Set<String> found = new HashSet<>();
    for (String name : get(clients.admin().listTopics().names())) {
      names
          .inside(name)
          .filter(each -> TopicNameMapper.matches(pattern, each))
          .ifPresent(found::add);
    }
    known
        .keySet()
        .removeIf(name -> TopicNameMapper.matches(pattern, name) && !found.contains(name));
    return found;
  }

  private SortedMap<String, TopicOptions> select(Set<String> topics) {
    SortedMap<String, TopicOptions> selected = new TreeMap<>(known);
    selected.keySet().retainAll(topics);
    return selected;
  }

  /** The topics that a subscription to {@code pattern} reads now; maybe none. */
  Map<String, TopicOptions> readBy(TopicPattern pattern) {
    if (pattern.isWildcard()) {
      return all(pattern);
    }
    String topic = pattern.value();
    return find(topic).map(found -> Map.of(topic, found)).orElse(Map.of());
  }

  /** Asks Kafka about unknown topics, and counts the partitions of others every few seconds. */
  private void refresh(Set<String> topics) {
    Set<String> unknown = new HashSet<>(topics);
    unknown.removeAll(known.keySet());
    if (!unknown.isEmpty()) {
      learn(unknown);
    }
    long now = nowNanos.getAsLong();
    List<String> old =
        topics.stream()
            .filter(topic -> known.containsKey(topic))
            .filter(topic -> now - askedNanos.getOrDefault(topic, 0L) >= RECOUNT_NANOS)
            .toList();
    if (!old.isEmpty()) {
      count(old)
          .forEach((topic, partitions) ->
              known.computeIfPresent(
                  topic, (name, there) -> there.withPartitions(Math.min(1_024, partitions))));
    }
  }

  /**
   * The partitions of those of {@code topics} that exist; the other topics are removed from the
   * cache.
   */
  private Map<String, Integer> count(Collection<String> topics) {
    Map<String, KafkaFuture<TopicDescription>> asked =
        clients
            .admin()
            .describeTopics(topics.stream().map(names::outside).toList())
            .topicNameValues();
    Map<String, Integer> counted = new HashMap<>();
    for (String topic : topics) {
      try {
        TopicDescription description = get(asked.get(names.outside(topic)));
        if (topic.equals(OPTIONS) && !description.topicId().equals(optionsId)) {
          optionsId = description.topicId();
          // The next read starts at the beginning.
          declared.close();
        }
        List<TopicPartitionInfo> found = description.partitions();
        found.forEach(each -> setOnline(topic, each));
        counted.put(topic, found.size());
        askedNanos.put(topic, nowNanos.getAsLong());
      } catch (RefusedException e) {
        if (!(e.getCause() instanceof UnknownTopicOrPartitionException)) {
          throw e;
        }
        known.remove(topic);
        partitions.remove(topic);
        askedNanos.remove(topic);
      }
    }
    partitions.putAll(counted);
    return counted;
  }

  private void setOnline(String topic, TopicPartitionInfo found) {
    TopicPartition where = new TopicPartition(names.outside(topic), found.partition());
    if (found.leader() == null || found.leader().isEmpty()) {
      offline.add(where);
    } else {
      offline.remove(where);
    }
  }

  /** Asks Kafka for everything about {@code topics}. */
  private void learn(Collection<String> topics) {
    Map<String, Integer> counted = count(topics);
    if (counted.isEmpty()) {
      return;
    }
    if (exists(OPTIONS)) {
      declared.read();
    }
    Map<ConfigResource, KafkaFuture<Config>> settings =
        clients
            .admin()
            .describeConfigs(counted.keySet().stream().map(this::resource).toList())
            .values();
    counted.forEach((topic, count) ->
        known.put(
            topic,
            TopicConfigMapper.merge(
                declared.find(topic).orElse(KafkaBus.topicOptions()),
                count,
                settings(settings.get(resource(topic))))));
  }

  private ConfigResource resource(String topic) {
    return new ConfigResource(ConfigResource.Type.TOPIC, names.outside(topic));
  }

  private Map<String, String> settings(KafkaFuture<Config> asked) {
    try {
      Map<String, String> settings = new HashMap<>();
      for (ConfigEntry entry : get(asked).entries()) {
        if (entry.value() != null) {
          settings.put(entry.name(), entry.value());
        }
      }
      return settings;
    } catch (OperationException e) {
      if (e.getCause() instanceof AuthorizationException) {
        // Without the right DESCRIBE_CONFIGS the declared options are used.
        return Map.of();
      }
      throw e;
    }
  }

  private boolean exists(String own) {
    return !count(Set.of(own)).isEmpty();
  }

  /** Creates a topic of the bus itself with one partition, unless the topic exists. */
  synchronized void createOwn(String name, Map<String, String> config) {
    if (!exists(name)) {
      createInKafka(newTopic(names.outside(name), 1, config));
    }
  }

  private NewTopic newTopic(String name, int partitions, Map<String, String> config) {
    List<Node> running =
        List.copyOf(
            get(
                "cannot list the brokers",
                clients.admin().describeCluster().nodes(),
                options.timeout()));
    Map<String, String> defaults = running.isEmpty() ? Map.of() : settingsOf(running.getFirst());
    return TopicReplication.of(running.size(), defaults, replicas -> hasRoomFor(name, replicas))
        .newTopic(name, partitions, config);
  }

  /** Kafka lists no broker that restarts, but places replicas on it. */
  private boolean hasRoomFor(String name, int replicas) {
    List<NewTopic> trial = List.of(new NewTopic(name, 1, (short) replicas));
    try {
      get(
          "cannot create topic " + name,
          clients.admin().createTopics(trial, new CreateTopicsOptions().validateOnly(true)).all(),
          options.timeout());
      return true;
    } catch (RefusedException e) {
      // The creation itself reports any other obstacle, such as a missing right.
      return !(e.getCause() instanceof InvalidReplicationFactorException
          || e.getCause() instanceof PolicyViolationException);
    }
  }

  private Map<String, String> settingsOf(Node broker) {
    ConfigResource config = new ConfigResource(ConfigResource.Type.BROKER, broker.idString());
    return settings(clients.admin().describeConfigs(List.of(config)).values().get(config));
  }

  /** Returns false if the topic has existed before. */
  private boolean createInKafka(NewTopic topic) {
    String failure = "cannot create topic " + topic.name();
    try {
      get(failure, clients.admin().createTopics(List.of(topic)).all(), options.timeout());
      awaitVisible(topic.name());
      return true;
    } catch (RefusedException e) {
      if (e.getCause() instanceof TopicExistsException) {
        return false;
      }
      if (e.getCause() instanceof AuthorizationException) {
        throw new RefusedException(
            failure + ": the client needs the right CREATE on it, or an operator creates it", e);
      }
      throw e;
    }
  }

  /** Returns a test for whether the bus's time-out has passed since this call. */
  BooleanSupplier timeOut() {
    long end = nowNanos.getAsLong() + options.timeout().toNanos();
    return () -> nowNanos.getAsLong() - end >= 0;
  }

  /** A new topic is unknown to the brokers for some milliseconds. */
  private void awaitVisible(String name) {
    BooleanSupplier isLate = timeOut();
    while (!mayExistInKafka(name, options.timeout()) && !isLate.getAsBoolean()) {
      try {
        Thread.sleep(LOOK_MILLIS);
      } catch (InterruptedException e) {
        throw KafkaExceptionMapper.interrupted(e);
      }
    }
  }

  /** Creates {@code topic}, or checks that it exists with the same partitions and compaction. */
  synchronized void create(String topic, TopicOptions wish) {
    requirePossible(topic, wish);
    Optional<TopicOptions> there = ask(topic);
    boolean isNew = there.isEmpty() && createInKafka(toKafka(topic, wish));
    if (!isNew && there.isEmpty()) {
      // Another bus has created the topic in this moment.
      there = ask(topic);
    }
    if (isNew || !isDeclared(topic, wish, there.orElseThrow(() -> missing(topic)))) {
      createOwn(OPTIONS, Map.of(TopicConfig.CLEANUP_POLICY_CONFIG, "compact"));
      declared.write(topic, wish);
      // If another bus creates the topic at the same time, the later options hold.
      ask(topic);
      requireDeclared(topic, wish);
    }
    TopicOptions kept = declared.find(topic).orElse(wish);
    if (!kept.equals(wish) && !there.equals(Optional.of(wish))) {
      log.warn(
          "the topic exists and keeps its options topic={} options={} requested={}",
          topic,
          there.orElse(kept),
          wish);
    }
    String letters = kept.redelivery().deadLetterTopic().orElse("");
    if (!letters.isEmpty() && find(letters).isEmpty()) {
      int room = Math.min(1 << 30, kept.maxMessageBytes() + LETTER_BYTES);
      create(letters, KafkaBus.topicOptions().withPartitions(1).withMaxMessageBytes(room));
    }
  }

  /** Creates the default dead-letter topic of {@code source} if it is missing. */
  synchronized void createDeadLetters(String source) {
    String letters = DeadLetters.defaultTopicOf(source);
    if (find(letters).isEmpty()) {
      TopicOptions wish = KafkaBus.topicOptions().withPartitions(1);
      int room = Math.min(1 << 30, require(source).maxMessageBytes() + LETTER_BYTES);
      Retention unlimited = wish.retention().withMaxAge(TopicConfigMapper.LONGEST);
      createInKafka(toKafka(letters, wish.withRetention(unlimited).withMaxMessageBytes(room)));
      ask(letters);
    }
  }

  private void requireDeclared(String topic, TopicOptions wish) {
    TopicOptions other = declared.find(topic).orElse(wish);
    if (!hasSameLayout(other, wish)) {
      throw new RefusedException("topic " + topic + " exists with other options: " + other);
    }
  }

  /**
   * Returns whether an existing topic keeps its options; false if {@code wish} can still be
   * declared.
   *
   * @throws RefusedException if partitions or compaction differ, both as declared and as changed by
   *     Kafka's tools
   */
  private boolean isDeclared(String topic, TopicOptions wish, TopicOptions there) {
    Optional<TopicOptions> first = declared.find(topic);
    if (!hasSameLayout(there, wish) && !hasSameLayout(first.orElse(there), wish)) {
      throw new RefusedException("topic " + topic + " exists with other options: " + there);
    }
    return first.isPresent() || wish.equals(there);
  }

  private static boolean hasSameLayout(TopicOptions one, TopicOptions other) {
    return one.partitions() == other.partitions()
        && one.retention().compacted() == other.retention().compacted();
  }

  private NewTopic toKafka(String topic, TopicOptions wish) {
    return newTopic(names.outside(topic), wish.partitions(), TopicConfigMapper.of(wish));
  }

  /** Refuses options that Kafka cannot keep. */
  private static void requirePossible(String topic, TopicOptions wish) {
    if (topic.startsWith(TopicNameMapper.OWN)) {
      throw new RefusedException(
          "names that begin with " + TopicNameMapper.OWN + " belong to the bus itself: " + topic);
    }
    String problem = null;
    if (wish.kind() != TopicKind.DURABLE) {
      problem = "kind " + wish.kind() + ": Kafka's topics are DURABLE";
    } else if (wish.overflow() == Overflow.REFUSE) {
      problem = "overflow REFUSE: Kafka drops its oldest messages, read or not (DROP_OLDEST)";
    } else if (wish.retention().maxMessages() != Integer.MAX_VALUE) {
      problem =
          "maxMessages "
              + wish.retention().maxMessages()
              + ": Kafka counts bytes and time, not messages (Integer.MAX_VALUE)";
    }
    if (problem != null) {
      throw new RefusedException("topic " + topic + " cannot have " + problem);
    }
  }

  @Override
  public synchronized void close() {
    declared.close();
  }
}
