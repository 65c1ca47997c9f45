package io.quorate.examples.conditions;

import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.pubsub.Delivery;
import io.quorate.core.pubsub.Message;
import io.quorate.core.pubsub.MessageBus;
import io.quorate.core.pubsub.Retention;
import io.quorate.core.pubsub.StartPosition;
import io.quorate.core.pubsub.SubscribeOptions;
import io.quorate.core.pubsub.Subscriber;
import io.quorate.core.pubsub.TopicKind;
import io.quorate.core.pubsub.TopicOptions;
import io.quorate.core.pubsub.TopicStatus;
import java.time.Duration;
import java.util.List;
import java.util.OptionalInt;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;

/**
 * A job queue on any {@link MessageBus}. Each operation publishes a job, and a group of workers
 * acknowledges each job after ten seconds, so that jobs are in progress during every fault.
 */
abstract class BusWorkload extends Workload implements Workload.Filling, Workload.Reversible {
  private static final String JOBS = "jobs";
  private static final TopicOptions OPTIONS = TopicOptions.of(TopicKind.DURABLE);
  private static final TopicOptions LARGE =
      OPTIONS.withRetention(Retention.defaults().withMaxBytes(1L << 30));
  private static final Duration JOB_TIME = Duration.ofSeconds(10);
  private static final int ITEM_BYTES = 100_000;

  private final Set<String> published = new TreeSet<>();
  private final Set<String> acknowledged = new TreeSet<>();
  private final Set<String> delivered = new TreeSet<>();
  private final Set<NodeId> subscribed = new TreeSet<>();
  private Function<NodeId, MessageBus> buses;
  private String subscribeFailure = "none";
  private int repeated;

  /** Acknowledged messages of the one large topic that is never deleted. */
  private long keptItems;

  BusWorkload(Cluster cluster) {
    super(cluster);
  }

  /** Starts the nodes that have a bus, and waits until each has subscribed. */
  final void startWorkers(List<NodeId> nodes, Function<Environment, MessageBus> open) {
    buses =
        cluster.start(
            nodes,
            environment -> {
              MessageBus bus = open.apply(environment);
              new Worker(environment, bus).subscribe();
              return bus;
            });
    CompletableFuture<Void> all =
        cluster.when("subscription", () -> subscribed.containsAll(nodes), Duration.ofMinutes(2));
    if (cluster.failureOf(all).isPresent()) {
      throw new StalledException("subscribing fails; the last failure: " + subscribeFailure);
    }
    // The members of the group divide the partitions before the first job arrives.
    cluster.run(Duration.ofSeconds(5));
  }

  /** The node that publishes the job of an operation. */
  abstract NodeId publisher(int number);

  @Override
  CompletableFuture<?> operate(int number) {
    String job = "job " + number;
    published.add(job);
    return bus(number).publish(JOBS, Message.of(job)).thenRun(() -> acknowledged.add(job));
  }

  @Override
  OptionalInt repeatedJobs() {
    return OptionalInt.of(repeated);
  }

  @Override
  void verify() {
    CompletableFuture<Void> all =
        cluster.when("delivery", () -> delivered.containsAll(acknowledged), Duration.ofMinutes(2));
    boolean complete = cluster.failureOf(all).isEmpty();
    long missing = acknowledged.stream().filter(job -> !delivered.contains(job)).count();
    cluster.requireSafe(complete, missing + " of " + acknowledged.size() + " jobs never arrived");
    if (keptItems > 0) {
      long stored =
          status(largeTopic(0)).partitions().stream().mapToLong(part -> part.messages()).sum();
      cluster.requireSafe(stored >= keptItems, stored + " of " + keptItems + " messages are left");
    }
  }

  @Override
  public int itemBytes() {
    return ITEM_BYTES;
  }

  /** Spreads the items over ten topics, of which nine are deleted later. */
  @Override
  public CompletableFuture<?> store(int item) {
    MessageBus bus = bus(0);
    String topic = largeTopic(item);
    CompletableFuture<Void> created =
        item < 10 ? bus.create(topic, LARGE) : CompletableFuture.completedFuture(null);
    return created
        .thenCompose(done -> bus.publish(topic, Message.of(payload(item, ITEM_BYTES))))
        .thenRun(() -> keptItems += item % 10 == 0 ? 1 : 0);
  }

  @Override
  public void deleteNineTenths(int count) {
    for (int item = 1; item < 10; item++) {
      String topic = largeTopic(item);
      cluster.retry("deleting a topic on a full disk", () -> bus(0).delete(topic));
    }
  }

  @Override
  public void goBack(Runnable work) {
    change(LARGE);
    work.run();
    change(OPTIONS);
  }

  private void change(TopicOptions options) {
    cluster.retry("changing the retention", () -> bus(0).change(JOBS, options));
    // Any replica may answer the query, so the change needs time to reach all of them.
    cluster.run(Duration.ofSeconds(2));
    Retention found = status(JOBS).options().retention();
    cluster.requireSafe(found.equals(options.retention()), "the retention is still " + found);
  }

  private TopicStatus status(String topic) {
    List<TopicStatus> found = cluster.retry("the status of a topic", () -> bus(0).topics(topic));
    if (found.isEmpty()) {
      throw new AssertionError("topic " + topic + " is lost");
    }
    return found.get(0);
  }

  final MessageBus bus(int number) {
    return buses.apply(publisher(number));
  }

  private static String largeTopic(int item) {
    return "large" + item % 10;
  }

  /** Subscribes again after a failure, as an application does. */
  private final class Worker implements Subscriber {
    private final Environment process;
    private final MessageBus bus;

    Worker(Environment process, MessageBus bus) {
      this.process = process;
      this.bus = bus;
    }

    void subscribe() {
      SubscribeOptions options =
          SubscribeOptions.group("workers").withStart(StartPosition.EARLIEST).acknowledgedByHand();
      bus.create(JOBS, OPTIONS)
          .thenCompose(created -> bus.subscribe(JOBS, options, this))
          .whenComplete((subscription, failure) -> {
            if (failure == null) {
              subscribed.add(process.self());
            } else {
              onClosed(failure.toString());
            }
          });
    }

    @Override
    public void onDelivery(Delivery delivery) {
      String job = delivery.message().text();
      cluster.requireSafe(published.contains(job), "nobody has published " + job);
      if (!delivered.add(job)) {
        repeated++;
      }
      // A failed acknowledgement shows as a repeated job.
      later(JOB_TIME, delivery::ack);
    }

    @Override
    public void onClosed(String reason) {
      subscribeFailure = reason;
      later(Duration.ofSeconds(1), this::subscribe);
    }

    private void later(Duration delay, Runnable action) {
      Runnable ifAlive =
          () -> {
            if (cluster.isAlive(process)) {
              process.callbackExecutor().execute(action);
            }
          };
      cluster.sim().at(delay, ifAlive);
    }
  }
}
