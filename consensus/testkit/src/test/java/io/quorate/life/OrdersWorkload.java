package io.quorate.life;

import io.quorate.consensus.store.Transaction;
import io.quorate.consensus.store.Versioned;
import io.quorate.core.Environment;
import io.quorate.core.RefusedException;
import io.quorate.core.pubsub.Delivery;
import io.quorate.core.pubsub.Message;
import io.quorate.core.pubsub.MessageBus;
import io.quorate.core.pubsub.Overflow;
import io.quorate.core.pubsub.Redelivery;
import io.quorate.core.pubsub.Retention;
import io.quorate.core.pubsub.StartPosition;
import io.quorate.core.pubsub.SubscribeOptions;
import io.quorate.core.pubsub.Subscriber;
import io.quorate.core.pubsub.TopicKind;
import io.quorate.core.pubsub.TopicOptions;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.random.RandomGenerator;

/**
 * Publishes orders, which two consumers must handle at least once: a group that books each order,
 * and a reader that stores its own position. A second topic keeps only its last few messages.
 */
final class OrdersWorkload {
  static final TopicOptions ORDERS =
      TopicOptions.of(TopicKind.DURABLE)
          .withPartitions(1)
          .withRedelivery(Redelivery.defaults().withMaxDeliveries(Integer.MAX_VALUE));
  private static final TopicOptions EVENTS =
      ORDERS
          .withOverflow(Overflow.DROP_OLDEST)
          .withRetention(Retention.defaults().withMaxMessages(3));

  private final Life life;
  private final Ledger orders;
  private final Rising orderSequences;
  private final Rising eventSequences;

  OrdersWorkload(Life life) {
    this.life = life;
    this.orders = new Ledger(life, "the consumer of orders");
    this.orderSequences = new Rising(life, "the sequence of orders", true);
    this.eventSequences = new Rising(life, "the sequence of events", true);
  }

  /** Creates the topics, and joins the group. */
  void open(Shop shop) {
    Retry.until(shop.cluster.environment(), () -> shop.cluster.topics().create("events", EVENTS));
    consume(
        shop, "orders", ORDERS, order -> shop.booked.put(order.message().text(), orders.value()));
  }

  int nextOrder() {
    return orders.next();
  }

  /** Creates a topic, and acknowledges each message once {@code handler} has succeeded. */
  static void consume(
      Shop shop,
      String topic,
      TopicOptions options,
      Function<Delivery, CompletableFuture<?>> handler) {
    MessageBus bus = shop.cluster.topics();
    SubscribeOptions tills =
        SubscribeOptions.group("tills").withStart(StartPosition.EARLIEST).acknowledgedByHand();
    Subscriber booking =
        new Subscriber() {
          @Override
          public void onDelivery(Delivery order) {
            handler
                .apply(order)
                .handle((version, failure) ->
                    failure == null ? order.ack() : order.nack(Duration.ofSeconds(1)));
          }

          @Override
          public void onClosed(String reason) {
            Retry.later(
                shop.cluster.environment(), 1_000, () -> consume(shop, topic, options, handler));
          }
        };
    Retry.until(
        shop.cluster.environment(),
        () -> bus.create(topic, options).thenCompose(done -> bus.subscribe(topic, tills, booking)));
  }

  /** Reads the orders behind the stored position until {@code end}, or until a write fails. */
  static void read(Shop shop, CompletableFuture<?> end) {
    Environment node = shop.cluster.environment();
    Retry.until(
        node,
        () ->
            end.isDone()
                ? end
                : shop.booked.get("position").thenCompose(position -> read(shop, position, end)));
  }

  private static CompletableFuture<?> read(
      Shop shop, Optional<Versioned<String>> position, CompletableFuture<?> end) {
    long from = position.map(last -> Long.parseLong(last.value()) + 1).orElse(0L);
    CompletableFuture<Object> over = new CompletableFuture<>();
    end.whenComplete((done, failure) -> over.complete(null));
    SubscribeOptions options =
        SubscribeOptions.defaults()
            .withStart(new StartPosition.FromSequence(from))
            .withCredits(16)
            .acknowledgedByHand();
    Subscriber reader =
        new Subscriber() {
          /** The version of the last position; after a failure, no later position is stored. */
          private CompletableFuture<Optional<Long>> stored =
              CompletableFuture.completedFuture(position.map(Versioned::version));

          @Override
          public void onDelivery(Delivery order) {
            stored =
                stored.thenCompose(version -> store(shop, order, version)).thenApply(Optional::of);
            stored.whenComplete((done, failure) ->
                Optional.ofNullable(failure).ifPresent(over::completeExceptionally));
          }

          @Override
          public void onClosed(String reason) {
            over.completeExceptionally(new RefusedException(reason));
          }
        };
    return shop.cluster
        .topics()
        .subscribe("orders", options, reader)
        .thenCompose(subscription -> over.whenComplete((done, failure) -> subscription.close()));
  }

  /**
   * Fails if a restore has moved the position back, since the reader would otherwise skip orders.
   */
  private static CompletableFuture<Long> store(Shop shop, Delivery order, Optional<Long> version) {
    Transaction<String, String> write = shop.booked.transaction();
    version.ifPresentOrElse(
        last -> write.ifVersion("position", last), () -> write.ifAbsent("position"));
    return write
        .put("read/" + order.message().text(), "")
        .put("position", "" + order.sequence())
        .commit()
        .thenApply(outcome -> {
          if (!outcome.held()) {
            throw new RefusedException("the position has changed");
          }
          order.ack();
          return outcome.version();
        });
  }

  CompletableFuture<?> work(Shop shop, RandomGenerator random) {
    return random.nextInt(3) == 0
        ? publish(shop, "events", "event", eventSequences)
        : orders.write(Durability.MAJORITY, key -> publish(shop, "orders", key, orderSequences));
  }

  private CompletableFuture<?> publish(Shop shop, String topic, String text, Rising sequences) {
    long beganNanos = life.simulation().nowNanos();
    return shop.cluster
        .topics()
        .publish(topic, Message.of(text))
        .thenAccept(receipt -> sequences.returned(receipt.sequence(), beganNanos));
  }

  CompletableFuture<?> probe(Shop shop) {
    return publish(shop, "events", "probe", eventSequences);
  }

  CompletableFuture<?> check(Shop shop) {
    return StoresWorkload.contents(shop.booked)
        .thenAccept(found -> {
          // A forced recovery may keep a position and lose its results, or the reverse, and
          // says so.
          if (!life.wasForced()) {
            orders.require(Check.WORK, found);
            found
                .keySet()
                .removeIf(key -> key.startsWith("k") && !found.containsKey("read/" + key));
            orders.require(Check.WORK, found);
          }
        });
  }
}
