package io.quorate.life;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.core.pubsub.Delivery;
import io.quorate.core.pubsub.Message;
import io.quorate.core.pubsub.MessageBus;
import io.quorate.core.pubsub.Redelivery;
import io.quorate.core.pubsub.StartPosition;
import io.quorate.core.pubsub.SubscribeOptions;
import io.quorate.core.pubsub.Subscriber;
import io.quorate.core.pubsub.TopicKind;
import io.quorate.core.pubsub.TopicOptions;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.random.RandomGenerator;
import java.util.stream.Collectors;

/** Publishes payments, each of which a consumer group must count exactly once. */
final class PaymentService implements Application<Cluster> {
  enum Bug {
    NONE,
    NOT_IDEMPOTENT,
    EARLY_ACKNOWLEDGEMENT
  }

  private static final TopicOptions TOPIC =
      TopicOptions.of(TopicKind.DURABLE)
          .withPartitions(1)
          .withRedelivery(Redelivery.defaults().withMaxDeliveries(Integer.MAX_VALUE));
  private static final SubscribeOptions GROUP =
      SubscribeOptions.group("tills")
          .withStart(StartPosition.EARLIEST)
          .withCredits(1)
          .acknowledgedByHand();

  private final Life life;
  private final Bug bug;
  private final Ledger payments;

  private PaymentService(Life life, Bug bug) {
    this.life = life;
    this.bug = bug;
    this.payments = new Ledger(life, "the consumer of payments");
  }

  /** The consumer needs several round trips for a payment, which limits the load. */
  static ClusterLife<Cluster> lives(Bug bug) {
    return ClusterLife.<Cluster>of(life -> new PaymentService(life, bug))
        .with(LifeOptions.defaults().withLoad(Duration.ofSeconds(1), 6));
  }

  @Override
  public Cluster open(Cluster cluster) {
    CounterService counter = CounterService.open(cluster, true);
    Subscriber till =
        new Subscriber() {
          @Override
          public void onDelivery(Delivery payment) {
            if (bug == Bug.EARLY_ACKNOWLEDGEMENT) {
              payment.ack();
            }
            book(counter, payment.message().text())
                .handle((done, failure) ->
                    failure == null ? payment.ack() : payment.nack(Duration.ofSeconds(1)));
          }

          @Override
          public void onClosed(String reason) {
            Retry.later(cluster.environment(), 1_000, () -> subscribe(cluster, this));
          }
        };
    cluster.ready().thenRun(() -> subscribe(cluster, till));
    return cluster;
  }

  private static void subscribe(Cluster cluster, Subscriber till) {
    MessageBus bus = cluster.topics();
    Retry.until(
        cluster.environment(),
        () ->
            bus.create("payments", TOPIC)
                .thenCompose(done -> bus.subscribe("payments", GROUP, till)));
  }

  private CompletableFuture<Void> book(CounterService counter, String payment) {
    return counter
        .count(payment, bug != Bug.NOT_IDEMPOTENT)
        .thenCompose(counted ->
            counted
                ? CompletableFuture.completedFuture(true)
                : counter.store().get(payment).thenApply(Optional::isPresent))
        .thenCompose(booked -> booked ? CompletableFuture.allOf() : book(counter, payment));
  }

  @Override
  public CompletableFuture<?> work(Cluster cluster, RandomGenerator random) {
    return payments.write(
        Durability.MAJORITY, key -> cluster.topics().publish("payments", Message.of(key)));
  }

  @Override
  public CompletableFuture<?> check(Cluster cluster) {
    return life.isMixed()
        ? CompletableFuture.allOf()
        : CounterService.open(cluster, true)
            .check()
            .thenAccept(booked ->
                payments.require(
                    Check.WORK,
                    booked.stream()
                        .collect(Collectors.toMap(key -> key, key -> payments.value()))));
  }
}
