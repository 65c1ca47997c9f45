package io.quorate.examples.jobs;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.core.Environment;
import io.quorate.core.pubsub.Delivery;
import io.quorate.core.pubsub.MessageBus;
import io.quorate.core.pubsub.Redelivery;
import io.quorate.core.pubsub.SubscribeOptions;
import io.quorate.core.pubsub.Subscriber;
import io.quorate.core.pubsub.TopicKind;
import io.quorate.core.pubsub.TopicOptions;
import java.time.Duration;

/**
 * A node of the queue: holds a replica of the jobs, and works on some of them. This class is a
 * complete job queue.
 */
final class Worker implements Subscriber {
  static final String JOBS = "jobs";

  /** The topic for jobs that have failed five times. */
  static final String GIVEN_UP = "jobs.given-up";

  private static final Duration PAUSE = Duration.ofSeconds(1);

  /** Runs a job; calls {@code done} on completion. */
  interface Work {
    void begin(String job, Runnable done);
  }

  private final Environment environment;
  private final MessageBus bus;
  private final Work work;

  private Worker(Environment environment, MessageBus bus, Work work) {
    this.environment = environment;
    this.bus = bus;
    this.work = work;
  }

  /** Starts the queue on this node. Use the returned bus to publish jobs. */
  static MessageBus start(Cluster cluster, Work work) {
    MessageBus bus = cluster.topics();
    new Worker(cluster.environment(), bus, work).join();
    return bus;
  }

  /** Creates the queue if necessary and subscribes to the jobs, until both have succeeded. */
  private void join() {
    TopicOptions queue =
        TopicOptions.of(TopicKind.DURABLE)
            .withRedelivery(Redelivery.defaults().withDeadLetterTopic(GIVEN_UP));
    SubscribeOptions oneAtATime =
        SubscribeOptions.group("workers").acknowledgedByHand().withCredits(1);
    bus.create(JOBS, queue)
        .thenCompose(created -> bus.subscribe(JOBS, oneAtATime, this))
        .whenComplete((subscription, failure) -> {
          if (failure != null) {
            environment.eventLoop(JOBS).schedule(PAUSE.toNanos(), this::join);
          }
        });
  }

  @Override
  public void onDelivery(Delivery delivery) {
    // An hour for the job: by default, the queue repeats a job after half a minute.
    delivery.prolong(Duration.ofHours(1));
    work.begin(delivery.message().text(), delivery::ack);
  }
}
