package io.quorate.core.pubsub;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.Environment;
import io.quorate.core.EnvironmentOptions;
import io.quorate.core.NodeId;
import io.quorate.core.pubsub.broker.protocol.BrokerCommand;
import io.quorate.core.pubsub.broker.protocol.BrokerCommand.Verdict;
import io.quorate.core.pubsub.broker.protocol.BrokerEffect;
import io.quorate.core.pubsub.broker.protocol.Outcome;
import io.quorate.core.sim.Simulation;
import io.quorate.core.sim.SimulationOptions;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Messages that are stored together are delivered as one run, and still have their own fates. */
class DeliveryRunsTest {
  private static final Duration LIMIT = Duration.ofMinutes(1);
  private static final TopicOptions ONE = TopicOptions.of(TopicKind.DURABLE).withPartitions(1);
  private static final SubscribeOptions GROUP = SubscribeOptions.group("g");

  private final CoreBench bench = new CoreBench();
  private final Simulation sim = Simulation.of(SimulationOptions.seeded(1).withBuggify(false));
  private final Environment node =
      sim.<Environment>node(NodeId.of("a"), started -> started).environment();
  private final MessageBus bus =
      MessageBus.open(node, Broker.openInMemory(node, "main"), BusOptions.defaults());

  @AfterEach
  void close() {
    sim.close();
  }

  /** Messages with the texts 0, 1 and so on, and two keys in turn. */
  private static List<Message> numbered(int count) {
    return IntStream.range(0, count)
        .mapToObj(i -> Message.of("" + i).withKey("k" + i % 2))
        .toList();
  }

  private List<BrokerEffect> publishToOneSubscriber(int count, int credits) {
    bench.create("t", ONE);
    bench.open("a");
    bench.subscribe("a", 1, "t", "g", credits);
    BrokerCommand publish = CoreBench.publishing("t", numbered(count));
    return bench.core.step(bench.nowMillis, publish).effects();
  }

  @Test
  void a_batch_is_one_effect_and_its_deliveries_are_settled_in_any_order() {
    List<BrokerEffect> effects = publishToOneSubscriber(6, 10);
    assertThat(effects).singleElement().isInstanceOf(BrokerEffect.DeliverRun.class);
    BrokerEffect.DeliverRun run = (BrokerEffect.DeliverRun) effects.get(0);

    assertThat(bench.ackAll(run.delivery(0), 2)).isEqualTo(Outcome.DONE);
    bench.ack(run.delivery(5));
    bench.settle(run.delivery(2), Verdict.NACK, 0);

    assertThat(CoreBench.texts(bench.deliveries())).containsExactly("2");
    assertThat(bench.ackAll(run.delivery(1), 4))
        .isEqualTo(new Outcome.PartlyFenced(List.of(2L, 3L, 5L)));
  }

  @Test
  void the_rest_of_a_run_times_out() {
    BrokerEffect.DeliverRun run = (BrokerEffect.DeliverRun) publishToOneSubscriber(4, 10).get(0);
    bench.ackAll(run.delivery(0), 2);

    bench.keepAliveFor(ONE.redelivery().ackTimeout().toMillis() + CoreBench.LEASE / 2, "a");

    assertThat(CoreBench.texts(bench.deliveries())).containsExactly("2", "3");
  }

  @Test
  void a_short_run_does_not_keep_the_rest_of_its_chunk_in_the_heap() {
    BrokerEffect.DeliverRun run = (BrokerEffect.DeliverRun) publishToOneSubscriber(200, 2).get(0);
    bench.ackAll(run.delivery(0), 2);

    BrokerEffect.DeliverRun next =
        (BrokerEffect.DeliverRun)
            bench
                .core
                .step(
                    bench.nowMillis,
                    new BrokerCommand.Settle(
                        "a", List.of(new BrokerCommand.Settlement(1, 3, 2, Verdict.ACK, 0, ""))))
                .effects()
                .get(0);

    assertThat(next.sequence()).isEqualTo(4);
    assertThat(next.from()).as("index in its own copy").isZero();
  }

  /** Publishes a batch once the bus knows the options of the topic, as it must for runs. */
  private void handle(int count, Subscriber subscriber) {
    sim.await(bus.create("t", ONE), LIMIT);
    sim.await(bus.subscribe("t", GROUP, numbersOnly(subscriber)), LIMIT);
    sim.await(bus.publish("t", Message.of("first")), LIMIT);
    sim.run(Duration.ofSeconds(1));
    node.eventLoop("publisher")
        .execute(() -> numbered(count).forEach(message -> bus.publish("t", message)));
    sim.run(Duration.ofMinutes(10));
    assertThat(sim.await(bus.topics("t"), LIMIT).get(0).groups().get("g").lag()).isZero();
  }

  private static Subscriber numbersOnly(Subscriber subscriber) {
    return delivery -> {
      if (!delivery.message().text().equals("first")) {
        subscriber.onDelivery(delivery);
      }
    };
  }

  @Test
  void a_failure_within_a_run_holds_back_only_its_key() {
    List<String> handled = new ArrayList<>();

    handle(
        8,
        delivery -> {
          if (delivery.message().text().equals("2") && delivery.attempt() == 1) {
            throw new IllegalStateException("once");
          }
          handled.add(delivery.message().text());
        });

    assertThat(handled).containsExactly("0", "1", "3", "5", "7", "2", "4", "6");
  }

  @Test
  void a_handler_may_settle_its_delivery_within_a_run_but_not_after_its_call() {
    List<Delivery> calls = new ArrayList<>();
    List<CompletableFuture<Void>> rejections = new ArrayList<>();

    handle(
        6,
        delivery -> {
          calls.add(delivery);
          if (calls.size() == 3) {
            rejections.add(delivery.reject("bad"));
          } else if (calls.size() == 5) {
            rejections.add(calls.get(3).reject("too late"));
          }
        });

    assertThat(calls).hasSize(6);
    assertThat(rejections.get(0)).isCompleted();
    assertThat(rejections.get(1)).isCompletedExceptionally();
    assertThat(DeadLetters.waiting(sim.await(bus.topics("**"), LIMIT)))
        .containsEntry("quorate-failed.t", 1L);
  }

  @Test
  void simulated_calls_that_outlast_the_time_limit_together_are_not_repeated() {
    List<String> handled = new ArrayList<>();

    handle(
        20,
        delivery -> {
          sim.takeTime(Duration.ofSeconds(10));
          handled.add(delivery.message().text());
        });

    assertThat(handled).hasSize(20);
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  @Timeout(120)
  void acknowledgements_leave_while_a_later_call_of_the_run_blocks(boolean drains)
      throws Exception {
    CountDownLatch blocked = new CountDownLatch(1);
    CountDownLatch released = new CountDownLatch(1);
    Subscriber subscriber =
        delivery -> {
          if (delivery.message().text().equals("7")) {
            blocked.countDown();
            released.await();
          }
        };
    // The checks of the time limit would send them too.
    Redelivery patient = ONE.redelivery().withAckTimeout(Duration.ofDays(1));
    BusOptions options =
        BusOptions.defaults().withAcknowledgeDelay(Duration.ofMillis(drains ? 200 : 10));
    try (Environment real = Environment.real(EnvironmentOptions.of(NodeId.of("n"), "test"));
        MessageBus local = MessageBus.open(real, Broker.openInMemory(real, "main"), options)) {
      local.create("t", ONE.withRedelivery(patient)).get();
      Subscription subscription = local.subscribe("t", GROUP, subscriber).get();
      local.publish("t", Message.of("first")).get();
      awaitLag(local, 0);
      // The bus's own loop takes all ten as one batch.
      real.eventLoop("bus-bus")
          .execute(() -> numbered(10).forEach(message -> local.publish("t", message)));
      blocked.await();

      try {
        if (drains) {
          subscription.drain(Duration.ZERO).get();
        }
        awaitLag(local, 3);
      } finally {
        released.countDown();
      }
    }
  }

  private static void awaitLag(MessageBus bus, long lag) throws Exception {
    while (bus.topics("t").get().get(0).groups().get("g").lag() != lag) {
      TimeUnit.MILLISECONDS.sleep(2);
    }
  }
}
