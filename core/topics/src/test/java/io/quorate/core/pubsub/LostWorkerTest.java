package io.quorate.core.pubsub;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.RepeatedTest;
import org.junit.jupiter.api.RepetitionInfo;

/** Jobs that kill the process of their worker, on a broker of another node. */
class LostWorkerTest {
  private static final int SEEDS = 10;
  private static final NodeId HOST = NodeId.of("host");
  private static final Duration LIMIT = Duration.ofHours(2);

  private Simulation sim;
  private final SortedSet<String> done = new TreeSet<>();
  private final SortedMap<String, Integer> begun = new TreeMap<>();
  private final List<Gap> gaps = new ArrayList<>();
  private final List<SimNode<?>> workers = new ArrayList<>();

  /** Completes each job eventually, unless it is deadly. */
  private final class Worker implements Subscriber {
    private final Environment environment;
    private final boolean byHand;
    private boolean dead;

    private Worker(Environment environment, boolean byHand) {
      this.environment = environment;
      this.byHand = byHand;
    }

    @Override
    public void onDelivery(Delivery delivery) {
      if (dead) {
        return;
      }
      String job = delivery.message().text();
      begun.merge(job, 1, Integer::sum);
      if (job.startsWith("deadly")) {
        SimNode<?> process = sim.node(environment.self());
        sim.at(Duration.ofSeconds(1), process::restart);
        process.kill();
        dead = true;
      } else if (byHand) {
        // The work takes time, and is lost if the process ends meanwhile.
        environment
            .eventLoop("work")
            .schedule(
                20_000_000,
                () -> {
                  delivery.ack();
                  done.add(job);
                });
      } else {
        done.add(job);
      }
    }

    @Override
    public void onGap(Gap gap) {
      gaps.add(gap);
    }
  }

  @BeforeEach
  void seed(RepetitionInfo repetition) {
    sim = Simulation.seeded(repetition.getCurrentRepetition());
  }

  private MessageBus bus(Environment environment) {
    environment.transport().setPeer(HOST, SimNode.addressOf(HOST));
    Broker broker = Broker.remote(environment, HOST, "main", Duration.ofSeconds(10));
    return MessageBus.open(environment, broker, BusOptions.defaults());
  }

  private void start(int processes, int workersOfEach, SubscribeOptions options) {
    for (int i = 0; i < processes; i++) {
      workers.add(
          sim.node(
              NodeId.of("worker" + i),
              environment -> {
                MessageBus bus = bus(environment);
                boolean byHand =
                    options.acknowledgement() == SubscribeOptions.Acknowledgement.MANUAL;
                for (int j = 0; j < workersOfEach; j++) {
                  bus.subscribe("jobs", options, new Worker(environment, byHand));
                }
                return bus;
              }));
    }
  }

  private void run(TopicOptions topic, int processes, int workersOfEach, SubscribeOptions options) {
    sim.node(HOST, host -> BrokerHost.open(host, Broker.openInMemory(host, "main"), "main"));
    MessageBus publisher = bus(sim.environment(NodeId.of("publisher")));
    sim.await(publisher.create("jobs", topic), LIMIT);
    List<CompletableFuture<Receipt>> receipts = new ArrayList<>();
    for (int i = 0; i < 200; i++) {
      String job = i % 50 == 7 ? "deadly " + i : "job " + i;
      receipts.add(publisher.publish("jobs", Message.of(job)));
    }
    receipts.forEach(receipt -> sim.await(receipt, LIMIT));

    start(processes, workersOfEach, options);
    Inbox letters = new Inbox();
    sim.await(publisher.subscribe("quorate-failed.*", SubscribeOptions.defaults(), letters), LIMIT);
    sim.runUntil(() -> done.size() == 196 && letters.deliveries.size() >= 4, LIMIT);
    sim.run(Duration.ofMinutes(5));

    assertThat(begun.keySet()).hasSize(200);
    assertThat(gaps).isEmpty();
    assertThat(letters.texts()).hasSize(4).allMatch(job -> job.startsWith("deadly"));
    assertThat(IntStream.of(7, 57, 107, 157).map(i -> begun.get("deadly " + i)))
        // An attempt may count although its process dies before it starts. And a new process may
        // get the deliveries of the lost one before the broker has detected the loss.
        .allMatch(times -> times >= 3 && times <= 15);
    sim.close();
  }

  @RepeatedTest(SEEDS)
  void a_job_that_kills_its_worker_is_given_up_and_takes_no_others_with_it() {
    run(TopicOptions.of(TopicKind.DURABLE), 2, 1, SubscribeOptions.group("workers"));
  }

  @RepeatedTest(SEEDS)
  void nor_does_it_where_several_workers_share_a_process() {
    run(
        TopicOptions.of(TopicKind.DURABLE),
        2,
        3,
        SubscribeOptions.group("workers").acknowledgedByHand().withCredits(8));
  }

  @RepeatedTest(SEEDS)
  void nor_where_the_time_to_acknowledge_is_shorter_than_the_lease() {
    Redelivery soon = Redelivery.defaults().withAckTimeout(Duration.ofSeconds(2));
    run(
        TopicOptions.of(TopicKind.DURABLE).withRedelivery(soon),
        2,
        1,
        SubscribeOptions.group("workers"));
  }

  /** Otherwise the other messages would wait for it, one after the other. */
  @RepeatedTest(SEEDS)
  void who_keeps_a_message_at_its_last_attempt_holds_up_others_no_longer_than_it_may() {
    Environment node = sim.<Environment>node(HOST, started -> started).environment();
    MessageBus bus =
        MessageBus.open(node, Broker.openInMemory(node, "main"), BusOptions.defaults());
    Redelivery twice =
        Redelivery.defaults().withMaxDeliveries(2).withAckTimeout(Duration.ofSeconds(1));
    TopicOptions topic = TopicOptions.of(TopicKind.DURABLE).withRedelivery(twice);
    sim.await(bus.create("jobs", topic), LIMIT);
    SubscribeOptions byHand = SubscribeOptions.defaults().acknowledgedByHand().withCredits(1);
    Inbox stuck = new Inbox(delivery -> refuse(delivery, 1));
    sim.await(bus.subscribe("jobs", byHand, stuck), LIMIT);
    sim.await(bus.publish("jobs", Message.of("0")), LIMIT);
    sim.runUntil(() -> stuck.deliveries.size() == 2, LIMIT);

    Inbox quick =
        new Inbox(delivery -> {
          if (!refuse(delivery, 1)) {
            delivery.ack();
            done.add(delivery.message().text());
          }
        });
    sim.await(bus.subscribe("jobs", byHand, quick), LIMIT);
    for (int i = 1; i <= 20; i++) {
      sim.await(bus.publish("jobs", Message.of("" + i)), LIMIT);
    }

    sim.runUntil(() -> done.size() == 20, Duration.ofSeconds(60));
    sim.close();
  }

  private static boolean refuse(Delivery delivery, int times) {
    if (delivery.attempt() <= times) {
      delivery.nack(Duration.ZERO);
      return true;
    }
    return false;
  }
}
