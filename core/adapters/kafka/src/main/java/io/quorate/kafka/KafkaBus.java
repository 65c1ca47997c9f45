package io.quorate.kafka;

import io.quorate.core.Environment;
import io.quorate.core.RefusedException;
import io.quorate.core.Registration;
import io.quorate.core.callback.CallerBackpressure;
import io.quorate.core.callback.ReplyFuture;
import io.quorate.core.callback.ResourceClaim;
import io.quorate.core.lifecycle.ClosingStage;
import io.quorate.core.lifecycle.OwnedComponents;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.lifecycle.StepRetryRule;
import io.quorate.core.pubsub.Delivery;
import io.quorate.core.pubsub.Message;
import io.quorate.core.pubsub.MessageBus;
import io.quorate.core.pubsub.Overflow;
import io.quorate.core.pubsub.Receipt;
import io.quorate.core.pubsub.Retention;
import io.quorate.core.pubsub.StartPosition;
import io.quorate.core.pubsub.SubscribeOptions;
import io.quorate.core.pubsub.Subscriber;
import io.quorate.core.pubsub.SubscriberMeters;
import io.quorate.core.pubsub.Subscription;
import io.quorate.core.pubsub.TopicKind;
import io.quorate.core.pubsub.TopicOptions;
import io.quorate.core.pubsub.TopicPattern;
import io.quorate.core.pubsub.TopicStatus;
import io.quorate.core.transport.tcp.NettyThreads;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A message bus on the topics of a Kafka cluster.
 *
 * <pre>{@code
 * MessageBus bus =
 *     KafkaBus.open(
 *         environment, new KafkaClients(admin, producer, consumers), KafkaBusOptions.of("shop"));
 * bus.create("model.updated", KafkaBus.topicOptions());
 * }</pre>
 *
 * <p>Topics are {@link TopicKind#DURABLE}. Options that Kafka cannot keep are refused when a topic
 * is created: other kinds, {@link Overflow#REFUSE}, {@link Retention#maxMessages}; {@link
 * #topicOptions} is a valid start. The default of {@link Retention#maxBytes}, 16 MiB, sets no limit
 * in Kafka. A request without a listener fails at its deadline.
 *
 * <p>Kafka stores one position for each partition of a group. When a partition moves to another
 * member, messages that were settled behind an open one are delivered again, and attempts are
 * counted from 1.
 *
 * <p>A published message fails at most the producer's {@code delivery.timeout.ms} after the
 * producer has taken it, even if the bus is closed in between. {@link #close} passes all published
 * messages to the producer, for up to {@link KafkaBusOptions#timeout}.
 *
 * <p>Retry delays grow while a subscriber only fails, but a success does not end them early. A
 * partition without a leader delays no other partition: subscribers skip it, and {@code topics}
 * reports it as empty. Before too many messages are pending, publishing slows its caller down by up
 * to 10 ms, but never an event loop of the node or of Netty.
 *
 * <p>{@code createGroup} is refused for a topic that is new to a group with members. Added
 * partitions are read from their beginning. Messages without a key stay with the owner of their
 * partition. A subscriber may work for longer than {@code max.poll.interval.ms}. Messages that wait
 * for a retry count against {@code maxUnsettled}, which does not grow. The default dead-letter
 * topic has no retention limit, and only a pattern that begins with {@code quorate-failed.} shows
 * it.
 *
 * <p>Keys and headers are text in UTF-8. For binary ones, read Kafka's record with {@code record},
 * and publish with the producer. Ordering, compaction and dead letters use the original bytes.
 *
 * <p>A new topic gets three replicas, or one on each broker if there are fewer; brokers that are
 * down count too. A {@code default.replication.factor} above 1 takes precedence. With three or more
 * replicas, the topic gets {@code min.insync.replicas=2}, unless the brokers require more. The bus
 * also shows the topics that other applications create.
 *
 * <p>During an outage, messages that the producer has not taken within the bus's timeout are
 * refused. Subscriptions continue after outages and authorization failures, and log the cause once.
 */
public final class KafkaBus implements MessageBus {
  private static final Logger log = LoggerFactory.getLogger(KafkaBus.class);

  /** The phases of a bus, in their order. */
  private enum Phase {
    OPEN,
    /** Subscribers finish their last calls, and may still publish. */
    ENDING_SUBSCRIPTIONS,
    CLOSED
  }

  private static final long READY_PAUSE_NANOS = 1_000_000_000;

  /** A pattern whose listing needs an answer of Kafka, and no further work. */
  private static final TopicPattern NO_TOPIC = TopicPattern.of("quorate-ready.*");

  private final Environment environment;
  private final KafkaClients clients;
  private final KafkaBusOptions options;
  private final KafkaTopicCatalog topics;
  private final ConsumerGroupAdmin groups;
  private final ProducerOutbox outbox;
  private final KafkaRequestClient requests;
  private final Executor admin;
  private final Registration registration;
  private final Set<KafkaSubscription> readers = ConcurrentHashMap.newKeySet();
  private final FutureCompletionQueue completions;

  /** Numbers of the threads of subscriptions. */
  private final ExecutorNumberPool threads = new ExecutorNumberPool();

  private final BusNameAllocator names;

  /** Begins the names of this bus's executors; no other open bus of the environment has it. */
  private final String name;

  private volatile Phase phase = Phase.OPEN;

  /** After this time a closing bus passes no more messages to the producer. */
  private volatile long closeByNanos;

  private final CompletableFuture<Void> ending = new CompletableFuture<>();

  private KafkaBus(Environment environment, KafkaClients clients, KafkaBusOptions options) {
    this.environment = environment;
    this.clients = Objects.requireNonNull(clients, "clients");
    this.options = Objects.requireNonNull(options, "options");
    this.names = BusNameAllocator.of(environment);
    this.name = names.take(options.name());
    this.admin = executor("admin");
    this.completions =
        new FutureCompletionQueue(environment.callbackExecutor(), executor("answers"));
    this.topics = new KafkaTopicCatalog(clients, options, this::nowNanos);
    this.groups = new ConsumerGroupAdmin(clients, topics);
    this.outbox = new ProducerOutbox(this, options.maxPending());
    this.requests =
        new KafkaRequestClient(
            this,
            environment.eventLoop(thread("requests")),
            String.format(Locale.ROOT, "%016x", environment.random(thread("requests")).nextLong()));
    Registration deliveries = ClosingStage.DELIVERIES.add(environment, this::endDeliveries);
    Registration publishes = ClosingStage.PUBLISHES.add(environment, this::beginClose);
    this.registration =
        () -> {
          deliveries.close();
          publishes.close();
        };
  }

  /** Creates a bus that uses {@code clients}; closing the bus does not close them. */
  public static KafkaBus open(
      Environment environment, KafkaClients clients, KafkaBusOptions options) {
    return new KafkaBus(environment, clients, options);
  }

  /**
   * Options that Kafka supports: 4 partitions, retention of a week, no limit for the number of
   * messages.
   */
  public static TopicOptions topicOptions() {
    Retention retention =
        Retention.defaults().withMaxMessages(Integer.MAX_VALUE).withMaxBytes(Long.MAX_VALUE);
    return TopicOptions.of(TopicKind.DURABLE)
        .withOverflow(Overflow.DROP_OLDEST)
        .withRetention(retention);
  }

  private String thread(String use) {
    return "kafka-" + name + "-" + use;
  }

  /** An executor of this bus for work that may wait for Kafka. */
  Executor executor(String use) {
    return environment.blockingExecutor(thread(use));
  }

  /** Returns whether the calling thread may pause briefly, which no event loop may. */
  boolean mayPause() {
    return !environment.inEventLoop()
        && !NettyThreads.isCurrent()
        && CallerBackpressure.of(environment) == CallerBackpressure.WAIT;
  }

  SubscriberMeters metersOf(TopicPattern pattern, SubscribeOptions wish) {
    return new SubscriberMeters(environment, pattern, wish);
  }

  KafkaClients clients() {
    return clients;
  }

  KafkaBusOptions options() {
    return options;
  }

  KafkaTopicCatalog topics() {
    return topics;
  }

  ConsumerGroupAdmin groups() {
    return groups;
  }

  ProducerOutbox outbox() {
    return outbox;
  }

  KafkaRequestClient requests() {
    return requests;
  }

  boolean acceptsMessages() {
    return phase != Phase.CLOSED;
  }

  /** Returns whether the bus has been closing for longer than its time-out. */
  boolean isOverdue() {
    return phase != Phase.OPEN && nowNanos() - closeByNanos >= 0;
  }

  long nowNanos() {
    return environment.clock().monotonicNanos();
  }

  long wallMillis() {
    return environment.clock().wallMillis();
  }

  /**
   * Completes a user's future with {@code failure}, or with {@code value} if that is null.
   * Dependent actions do not run on Kafka's threads.
   */
  <T> void complete(CompletableFuture<T> future, T value, Throwable failure) {
    completions.complete(future, value, failure);
  }

  FutureCompletionQueue completions() {
    return completions;
  }

  /** Returns a user's future with the result of {@code inner}. */
  <T> CompletableFuture<T> after(CompletableFuture<T> inner) {
    CompletableFuture<T> future = new CompletableFuture<>();
    inner.whenComplete((value, failure) -> complete(future, value, failure));
    return future;
  }

  /** Runs {@code task}, which waits for Kafka. */
  <T> CompletableFuture<T> onAdmin(Callable<T> task) {
    CompletableFuture<T> future = new CompletableFuture<>();
    if (phase != Phase.OPEN) {
      future.completeExceptionally(new RefusedException("bus is closed"));
      return future;
    }
    try {
      admin.execute(() -> {
        try {
          complete(future, task.call(), null);
        } catch (Throwable e) {
          // An Error, too: another version of the client may lack a class.
          complete(future, null, KafkaExceptionMapper.of("Kafka has failed", e));
        }
      });
    } catch (RejectedExecutionException e) {
      future.completeExceptionally(new RefusedException("environment is closed", e));
    }
    return future;
  }

  /**
   * The record in Kafka of {@code delivery}, with key and headers as bytes: for topics of other
   * applications whose keys or headers are no text. Read only.
   *
   * @throws IllegalArgumentException if the delivery comes from another kind of bus
   */
  public static ConsumerRecord<byte[], byte[]> record(Delivery delivery) {
    if (delivery instanceof KafkaDelivery handed) {
      return handed.record();
    }
    throw new IllegalArgumentException("delivery must come from a KafkaBus, was " + delivery);
  }

  @Override
  public CompletableFuture<Void> create(String topic, TopicOptions wish) {
    TopicPattern.requireTopic(topic);
    Objects.requireNonNull(wish, "options");
    return onAdmin(() -> {
      topics.create(topic, wish);
      return null;
    });
  }

  /** Creates the default dead-letter topic of {@code source} if it is missing. */
  CompletableFuture<Void> createDeadLetters(String source) {
    return onAdmin(() -> {
      topics.createDeadLetters(source);
      return null;
    });
  }

  @Override
  public CompletableFuture<Void> change(String topic, TopicOptions wish) {
    return CompletableFuture.failedFuture(new RefusedException("this bus cannot change topics"));
  }

  @Override
  public CompletableFuture<Void> delete(String topic) {
    return CompletableFuture.failedFuture(new RefusedException("this bus cannot delete topics"));
  }

  @Override
  public CompletableFuture<Receipt> publish(String topic, Message message) {
    if (Objects.requireNonNull(message, "message").deliverAt().isPresent()) {
      return CompletableFuture.failedFuture(
          new RefusedException("Kafka does not support delayed messages: withDeliverAt"));
    }
    return outbox.publish(topic, message, Map.of());
  }

  @Override
  public CompletableFuture<Subscription> subscribe(
      String pattern, SubscribeOptions wish, Subscriber subscriber) {
    TopicPattern.of(pattern);
    Objects.requireNonNull(wish, "options");
    Objects.requireNonNull(subscriber, "subscriber");
    CompletableFuture<Subscription> opened = open(pattern, wish, subscriber);
    return ResourceClaim.of(
        ResourceClaim.withOwnReceiver(environment), opened, Subscription::close);
  }

  /** Subscribes; the future completes on a thread of the bus. */
  CompletableFuture<Subscription> open(
      String pattern, SubscribeOptions wish, Subscriber subscriber) {
    if (phase != Phase.OPEN) {
      return CompletableFuture.failedFuture(new RefusedException("bus is closed"));
    }
    int number = threads.take();
    KafkaSubscription reader =
        new KafkaSubscription(
            this, TopicPattern.of(pattern), wish, subscriber, executor("subscriber-" + number));
    readers.add(reader);
    reader.over.thenRun(() -> forget(reader, number));
    if (phase != Phase.OPEN) {
      reader.end("bus was closed", Duration.ZERO);
    }
    try {
      executor("fetch-" + number).execute(reader::run);
    } catch (RejectedExecutionException e) {
      forget(reader, number);
      return CompletableFuture.failedFuture(new RefusedException("environment is closed", e));
    }
    return reader.ready.thenApply(ready -> reader);
  }

  private void forget(KafkaSubscription reader, int number) {
    if (readers.remove(reader)) {
      reader.meters.close();
      threads.release(number);
    }
  }

  @Override
  public CompletableFuture<Void> ready() {
    Scope scope = new Scope(environment.eventLoop(thread("requests")), environment.clock(), "bus");
    StepRetryRule whileOpen =
        StepRetryRule.pausing(READY_PAUSE_NANOS, READY_PAUSE_NANOS)
            .after(failure -> phase == Phase.OPEN);
    return ReplyFuture.of(
        environment,
        scope.repeat(
            () -> onAdmin(() -> topics.askAll(NO_TOPIC)).thenAccept(found -> {}), whileOpen));
  }

  @Override
  public CompletableFuture<List<TopicStatus>> topics(String pattern) {
    TopicPattern topicsWanted = TopicPattern.of(pattern);
    return onAdmin(() -> groups.tell(topicsWanted));
  }

  @Override
  public CompletableFuture<Void> createGroup(String topic, String group, StartPosition start) {
    TopicPattern one = TopicPattern.of(TopicPattern.requireTopic(topic));
    Objects.requireNonNull(start, "start");
    return onAdmin(() -> {
      groups.create(one, group, start, wallMillis());
      return null;
    });
  }

  @Override
  public CompletableFuture<Void> dropGroup(String topic, String group) {
    TopicPattern.requireTopic(topic);
    Objects.requireNonNull(group, "group");
    return onAdmin(() -> {
      groups.drop(topic, group);
      return null;
    });
  }

  @Override
  public CompletableFuture<Message> request(String topic, Message message, Duration deadline) {
    TopicPattern.requireTopic(topic);
    Objects.requireNonNull(message, "message");
    if (deadline.isNegative() || deadline.isZero()) {
      throw new IllegalArgumentException("deadline must be positive, was " + deadline);
    }
    if (phase != Phase.OPEN) {
      return CompletableFuture.failedFuture(new RefusedException("bus is closed"));
    }
    return requests.ask(topic, message, deadline);
  }

  /** Ends the subscriptions of a closing cluster node, whose remaining work may use the bus. */
  private CompletableFuture<Void> endDeliveries() {
    return OwnedComponents.haveStages(environment)
        ? end(readers.stream().filter(reader -> !requests.readsAnswers(reader)).toList())
        : CompletableFuture.allOf();
  }

  private CompletableFuture<Void> end(List<KafkaSubscription> some) {
    some.forEach(reader -> reader.end("bus was closed", options.timeout()));
    return CompletableFuture.allOf(
        some.stream().map(reader -> reader.over).toArray(CompletableFuture<?>[]::new));
  }

  private synchronized CompletableFuture<Void> beginClose() {
    if (phase != Phase.OPEN) {
      return ending;
    }
    closeByNanos = nowNanos() + options.timeout().toNanos();
    phase = Phase.ENDING_SUBSCRIPTIONS;
    requests.close();
    end(List.copyOf(readers))
        .thenCompose(over -> {
          phase = Phase.CLOSED;
          return outbox.whenEmpty();
        })
        .thenRunAsync(topics::close, admin)
        .whenComplete((over, failure) -> {
          names.release(name);
          if (failure == null) {
            ending.complete(null);
          } else {
            ending.completeExceptionally(failure);
          }
        });
    return ending;
  }

  @Override
  public CompletableFuture<Void> ended() {
    return ReplyFuture.ofEnd(environment, ending);
  }

  @Override
  public CompletableFuture<Void> shutdown() {
    close();
    return ended();
  }

  @Override
  public void close() {
    CompletableFuture<Void> over = beginClose();
    registration.close();
    boolean mayWait =
        !environment.inEventLoop() && readers.stream().noneMatch(KafkaSubscription::isCalledHere);
    if (mayWait) {
      try {
        over.get(2 * options.timeout().toNanos(), TimeUnit.NANOSECONDS);
      } catch (ExecutionException | TimeoutException e) {
        log.warn("bus not closed in time bus={}", options.name(), e);
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
      }
    }
  }
}
