package io.quorate.kafka;

import io.quorate.core.OperationException;
import io.quorate.core.RefusedException;
import io.quorate.core.pubsub.Gap;
import io.quorate.core.pubsub.Message;
import io.quorate.core.pubsub.StartPosition;
import io.quorate.core.pubsub.SubscribeOptions;
import io.quorate.core.pubsub.Subscriber;
import io.quorate.core.pubsub.SubscriberMeters;
import io.quorate.core.pubsub.Subscription;
import io.quorate.core.pubsub.TopicOptions;
import io.quorate.core.pubsub.TopicPattern;
import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import org.apache.kafka.clients.consumer.Consumer;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.NoOffsetForPartitionException;
import org.apache.kafka.clients.consumer.OffsetOutOfRangeException;
import org.apache.kafka.common.IsolationLevel;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.InterruptException;
import org.apache.kafka.common.errors.RetriableException;
import org.apache.kafka.common.errors.TimeoutException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A subscription on a Kafka consumer. One thread fetches messages, and another one calls the
 * subscriber, so a slow subscriber never delays the fetching. A job may therefore take any time
 * without Kafka removing its member from the group.
 */
final class KafkaSubscription implements Subscription {
  private static final Logger log = LoggerFactory.getLogger(KafkaSubscription.class);

  private static final Duration POLL = Duration.ofMillis(20);
  private static final Duration LAST_COMMIT = Duration.ofSeconds(5);
  private static final long LOOK_NANOS = TimeUnit.MILLISECONDS.toNanos(500);

  /** Pause between lists of all topics, of which a cluster may have thousands. */
  private static final long LIST_NANOS = TimeUnit.SECONDS.toNanos(5);

  /** Pauses after errors grow from 0.1 s to 3.2 s. */
  private static final long FIRST_PAUSE_NANOS = TimeUnit.MILLISECONDS.toNanos(50);

  private static final int MAX_DOUBLINGS = 6;

  /**
   * The time in which Kafka's client notices new topics and partitions; its default is five
   * minutes.
   */
  private static final String METADATA_MILLIS = "5000";

  private final KafkaBus bus;
  private final TopicPattern pattern;
  private final SubscribeOptions options;
  private final UnsettledMessageBuffer buffer;
  private final OffsetCommitter commits;
  final SubscriberMeters meters;
  private final SubscriberDispatcher dispatcher;
  private final DeadLetterWriter deadLetters;
  private final boolean automatic;

  /** Completes when all messages published from now on will reach the subscriber. */
  final CompletableFuture<Void> ready = new CompletableFuture<>();

  /** Completes after the subscriber's last call. */
  final CompletableFuture<Void> over = new CompletableFuture<>();

  /** The reason why the subscription ends; null while it is open. */
  private volatile String end;

  private volatile long endByNanos;

  /** This field and the following ones are owned by the fetching thread. */
  private Consumer<byte[], byte[]> consumer;

  private boolean left;

  /** The number of consecutive errors, and the time of the next attempt. */
  private int outages;

  private long againNanos;

  /** Null without a group. */
  private StartOffsetSeeker seeker;

  /** Without a group: partitions that had no leader when the subscription began. */
  private final Set<TopicPartition> late = new HashSet<>();

  private long lookNanos;
  private long passNanos;
  private long lateNanos;

  KafkaSubscription(
      KafkaBus bus,
      TopicPattern pattern,
      SubscribeOptions options,
      Subscriber subscriber,
      Executor calls) {
    this.bus = bus;
    this.pattern = pattern;
    this.options = options;
    this.buffer = new UnsettledMessageBuffer(options.credits());
    this.commits = new OffsetCommitter(bus, buffer);
    this.meters = bus.metersOf(pattern, options);
    this.dispatcher = new SubscriberDispatcher(this, buffer, options, subscriber, calls);
    this.deadLetters = new DeadLetterWriter(bus, buffer, dispatcher, options.group().orElse(""));
    this.automatic = options.acknowledgement() == SubscribeOptions.Acknowledgement.AUTOMATIC;
  }

  UnsettledMessageBuffer buffer() {
    return buffer;
  }

  long nowNanos() {
    return bus.nowNanos();
  }

  /** Fetches messages until the subscription ends, on its own thread. */
  void run() {
    try {
      open();
      while (!isOver()) {
        stepOrWait();
      }
      commitLast();
    } catch (InterruptException e) {
      end("bus was closed", Duration.ZERO);
    } catch (RefusedException e) {
      end(e.getMessage(), Duration.ZERO);
      ready.completeExceptionally(e);
    } catch (Throwable e) {
      // An Error, too: the client may lack a class, such as a codec.
      log.warn("subscription failed pattern={}", pattern, e);
      end("Kafka has failed: " + e, Duration.ZERO);
      ready.completeExceptionally(KafkaExceptionMapper.of("cannot subscribe to " + pattern, e));
    } finally {
      if (consumer != null) {
        KafkaClients.close(consumer, LAST_COMMIT);
      }
      leave();
    }
  }

  /** Continues after an outage or an authorization failure, once the subscription has begun. */
  private void stepOrWait() {
    if (outages > 0 && nowNanos() - againNanos < 0) {
      pause();
      takeBackWhatIsLate();
      dispatcher.serve();
      return;
    }
    try {
      step();
      if (outages > 0) {
        log.info("subscription resumed pattern={}", pattern);
      }
      outages = 0;
    } catch (KafkaException | OperationException e) {
      if (!ready.isDone() || !KafkaExceptionMapper.isPassing(e)) {
        throw e;
      }
      if (outages == 0) {
        log.warn("subscription interrupted, will retry pattern={}", pattern, e);
      }
      outages = Math.min(outages + 1, MAX_DOUBLINGS);
      againNanos = nowNanos() + (FIRST_PAUSE_NANOS << outages);
    }
  }

  /** Notifies the subscriber of the end, after the running call. */
  private void leave() {
    buffer.partitions().forEach(buffer::revoke);
    commits.end();
    // Has an effect only if the subscription ends before its member has joined the group.
    ready.completeExceptionally(new RefusedException(end));
    dispatcher.tell("onClosed", subscriber -> subscriber.onClosed(end));
    buffer.add(() -> over.complete(null));
    dispatcher.begin();
    dispatcher.serve();
  }

  private boolean isOver() {
    if (end == null) {
      return false;
    }
    boolean working = dispatcher.isBusy() || buffer.hasInHand();
    return !working || nowNanos() - endByNanos >= 0;
  }

  private void open() {
    Map<String, Object> settings = new HashMap<>();
    settings.put("enable.auto.commit", "false");
    // Kafka would skip deleted messages; the bus reports them as a gap.
    settings.put("auto.offset.reset", "none");
    // Kafka would deliver the messages of aborted transactions.
    settings.put("isolation.level", IsolationLevel.READ_COMMITTED.toString());
    settings.put("metadata.max.age.ms", METADATA_MILLIS);
    // Otherwise a topic that an operator deletes is created again by its subscribers.
    settings.put("allow.auto.create.topics", "false");
    if (options.group().isPresent()) {
      settings.put("group.id", bus.topics().names().outside(options.group().get()));
      consumer = bus.clients().openMember(settings);
      Map<TopicPartition, Long> first =
          bus.groups().begin(pattern, options.group().get(), options.start(), bus.wallMillis());
      seeker = new StartOffsetSeeker(bus, consumer, buffer, options.start(), first);
      subscribe();
    } else {
      consumer = bus.clients().consumers().open(settings);
      if (!pattern.isWildcard()) {
        bus.topics().require(pattern.value());
      }
      look(options.start(), each -> true);
      dispatcher.begin();
      ready.complete(null);
    }
  }

  private void subscribe() {
    TopicNameMapper names = bus.topics().names();
    GroupRebalanceListener rebalance =
        new GroupRebalanceListener(bus.topics(), consumer, buffer, dispatcher, this::commitNow);
    if (pattern.isWildcard()) {
      consumer.subscribe(names.outside(pattern), rebalance);
    } else {
      consumer.subscribe(List.of(names.outside(pattern.value())), rebalance);
    }
    dispatcher.begin();
  }

  private void step() {
    if (leftWhileStuck()) {
      return;
    }
    if (options.group().isEmpty()
        && nowNanos() - lookNanos > (pattern.isWildcard() ? LIST_NANOS : LOOK_NANOS)) {
      look(StartPosition.EARLIEST, each -> !late.contains(each));
      if (!late.isEmpty()) {
        look(options.start(), late::contains);
        late.removeAll(consumer.assignment());
      }
    }
    buffer.seeks().forEach(consumer::seek);
    Set<TopicPartition> full = new HashSet<>(end == null ? buffer.full() : buffer.partitions());
    if (seeker != null) {
      full.addAll(seeker.waiting());
    }
    consumer.pause(full);
    consumer.resume(consumer.paused().stream().filter(each -> !full.contains(each)).toList());
    fetch();
    passOffsetsWithoutMessages();
    if (options.group().isPresent() && consumer.groupMetadata().generationId() > 0) {
      ready.complete(null);
    }
    takeBackWhatIsLate();
    if (options.group().isPresent()) {
      commits.begin(consumer);
    }
    dispatcher.serve();
  }

  private void fetch() {
    if (consumer.assignment().isEmpty() && options.group().isEmpty()) {
      pause();
      return;
    }
    try {
      for (ConsumerRecord<byte[], byte[]> record : consumer.poll(POLL)) {
        buffer.add(record);
      }
    } catch (NoOffsetForPartitionException e) {
      seeker.begin(e.partitions());
    } catch (OffsetOutOfRangeException e) {
      overtaken(e.offsetOutOfRangePartitions());
    } catch (RetriableException e) {
      log.debug("Kafka does not answer, will retry pattern={}", pattern, e);
    }
  }

  /**
   * Markers of transactions and aborted messages take offsets, too: the group is not behind for
   * them.
   */
  private void passOffsetsWithoutMessages() {
    if (options.group().isEmpty() || nowNanos() - passNanos < LOOK_NANOS) {
      return;
    }
    passNanos = nowNanos();
    seeker.look();
    Set<TopicPartition> begun = new HashSet<>(consumer.assignment());
    begun.removeAll(seeker.waiting());
    for (TopicPartition each : begun) {
      try {
        buffer.pass(each, consumer.position(each, Duration.ZERO));
      } catch (TimeoutException | NoOffsetForPartitionException | OffsetOutOfRangeException e) {
        log.trace("no position yet partition={}", each, e);
      }
    }
  }

  private static void pause() {
    try {
      Thread.sleep(POLL.toMillis());
    } catch (InterruptedException e) {
      throw new InterruptException(e);
    }
  }

  /** Handles messages that were deleted before they were read, or a topic that was replaced. */
  private void overtaken(Map<TopicPartition, Long> places) {
    Map<TopicPartition, Long> first = consumer.beginningOffsets(places.keySet());
    places.forEach((where, from) -> {
      long to = first.get(where);
      if (from > to) {
        buffer.restart(where);
      }
      buffer.jump(where, to);
      Gap gap =
          from < to
              ? new Gap(
                  bus.topics().names().shown(where),
                  where.partition(),
                  from,
                  to,
                  Gap.Reason.RETENTION)
              : new Gap(
                  bus.topics().names().shown(where),
                  where.partition(),
                  from,
                  Long.MAX_VALUE,
                  Gap.Reason.BROKER_LOST);
      log.warn("subscriber has missed messages gap={}", gap);
      dispatcher.tell("onGap", subscriber -> subscriber.onGap(gap));
      consumer.seek(where, to);
    });
  }

  /** Without a group: begins with topics and partitions that are not read yet. */
  private void look(StartPosition start, Predicate<TopicPartition> which) {
    lookNanos = nowNanos();
    Set<TopicPartition> all = new HashSet<>(consumer.assignment());
    Set<TopicPartition> compacted = new HashSet<>();
    Map<TopicPartition, UnsettledMessageBuffer.Part> fresh = new HashMap<>();
    Map<String, TopicOptions> topics = bus.topics().readBy(pattern);
    topics.forEach((topic, known) -> {
      for (TopicPartition where : bus.topics().partitions(topic)) {
        if (!bus.topics().isOnline(where)) {
          if (!ready.isDone()) {
            late.add(where);
          }
        } else if (which.test(where) && !all.contains(where)) {
          fresh.put(where, new UnsettledMessageBuffer.Part(where, topic, 1, known.redelivery()));
          if (known.retention().compacted()) {
            compacted.add(where);
          }
        }
      }
    });
    if (fresh.isEmpty()) {
      return;
    }
    // Query Kafka first: if that fails, the next check begins with the same partitions.
    Map<TopicPartition, Long> places =
        bus.groups().placesOf(start, fresh.keySet(), compacted, bus.wallMillis());
    // Partitions that do not answer are retried at the next check.
    fresh.keySet().retainAll(places.keySet());
    compacted.retainAll(places.keySet());
    all.addAll(places.keySet());
    fresh.values().forEach(buffer::assign);
    consumer.assign(all);
    places.forEach(consumer::seek);
    if (start instanceof StartPosition.Retained && !compacted.isEmpty()) {
      readNewest(compacted);
    }
  }

  /** Kafka compacts with a delay: reads all messages, and keeps the newest of each key. */
  private void readNewest(Set<TopicPartition> compacted) {
    Map<TopicPartition, Long> ends = consumer.endOffsets(compacted);
    while (end == null
        && compacted.stream().anyMatch(each -> consumer.position(each) < ends.get(each))) {
      fetch();
      if (buffer.isCrowded()) {
        buffer.keepNewest();
      }
    }
    buffer.keepNewest();
  }

  /**
   * Leaves the group if the subscriber exceeds its time limit, so that other members get its
   * partitions; returns whether it has left.
   */
  private boolean leftWhileStuck() {
    boolean stuck = automatic && options.group().isPresent() && dispatcher.isStuck();
    if (stuck && !left) {
      commitNow();
      consumer.unsubscribe();
      buffer.partitions().forEach(buffer::revoke);
    } else if (!stuck && left) {
      subscribe();
    }
    left = stuck;
    if (stuck) {
      pause();
    }
    return stuck;
  }

  /** Fails messages that a subscriber with manual settlement has kept for too long. */
  private void takeBackWhatIsLate() {
    long now = nowNanos();
    if (automatic || now - lateNanos < POLL.toNanos()) {
      return;
    }
    lateNanos = now;
    for (UnsettledMessageBuffer.Turn late : buffer.late(now)) {
      fail(late, Duration.ZERO, "not settled in time", false);
    }
  }

  /** Returns false if a rebalance prevents the commit. */
  private boolean commitNow() {
    return options.group().isEmpty() || commits.now(consumer, LAST_COMMIT);
  }

  /** Finishes a rebalance if necessary: other members would otherwise repeat settled messages. */
  private void commitLast() {
    long byNanos = nowNanos() + LAST_COMMIT.toNanos();
    while (!commitNow() && nowNanos() - byNanos < 0) {
      stepOrWait();
    }
  }

  /** Any thread: completes when all messages settled before this call are committed. */
  CompletableFuture<Void> whenCommitted(UnsettledMessageBuffer.Part part) {
    return options.group().isPresent()
        ? commits.whenStored(part)
        : CompletableFuture.completedFuture(null);
  }

  /**
   * Any thread: reports that the message was not handled; false if it no longer belongs to the
   * subscriber.
   */
  boolean fail(UnsettledMessageBuffer.Turn turn, Duration delay, String reason, boolean forGood) {
    UnsettledMessageBuffer.Fate fate = buffer.fail(turn, nowNanos() + delay.toNanos(), forGood);
    if (fate == UnsettledMessageBuffer.Fate.GIVEN_UP) {
      deadLetters.store(turn, reason);
    }
    return fate != UnsettledMessageBuffer.Fate.FENCED;
  }

  CompletableFuture<Void> reply(ConsumerRecord<byte[], byte[]> request, Message answer) {
    return bus.requests().answer(request, answer);
  }

  /**
   * Any thread: ends the subscription for {@code reason}; deliveries in progress have {@code
   * timeout} to be settled.
   */
  void end(String reason, Duration timeout) {
    synchronized (this) {
      if (end == null) {
        endByNanos = nowNanos() + timeout.toNanos();
        end = reason;
      }
    }
  }

  /** Returns whether the calling thread is the subscriber's. */
  boolean isCalledHere() {
    return dispatcher.isCalledHere();
  }

  @Override
  public TopicPattern pattern() {
    return pattern;
  }

  @Override
  public Optional<String> group() {
    return options.group();
  }

  @Override
  public boolean isOpen() {
    return end == null;
  }

  @Override
  public CompletableFuture<Void> unsubscribe() {
    return drain(bus.options().timeout());
  }

  @Override
  public CompletableFuture<Void> drain(Duration timeout) {
    end("unsubscribed", timeout);
    if (isCalledHere()) {
      return CompletableFuture.completedFuture(null);
    }
    return bus.after(over);
  }

  @Override
  public void close() {
    unsubscribe();
  }
}
