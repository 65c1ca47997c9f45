package io.quorate.core.pubsub;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.Environment;
import io.quorate.core.MetricsRegistry;
import io.quorate.core.NodeId;
import io.quorate.core.sim.Simulation;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.SortedSet;
import java.util.TreeSet;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Workers of one group, some of which fail whatever job they get. */
class FailingWorkerTest {
  private static final Duration LIMIT = Duration.ofMinutes(20);

  private final Simulation sim = Simulation.seeded(7);
  private final Environment environment =
      sim.<Environment>node(NodeId.of("a"), started -> started).environment();
  private final Broker broker = Broker.openInMemory(environment, "main");
  private final MessageBus bus = MessageBus.open(environment, broker, BusOptions.defaults());
  private final SortedSet<String> done = new TreeSet<>();
  private final List<Gap> gaps = new ArrayList<>();
  private boolean broken = true;

  @AfterEach
  void close() {
    sim.close();
  }

  private final class Worker implements Subscriber {
    final boolean healthy;
    final List<Integer> partitions = new ArrayList<>();
    int handled;

    Worker(boolean healthy) {
      this.healthy = healthy;
    }

    @Override
    public void onDelivery(Delivery delivery) {
      if (!healthy && broken) {
        throw new IllegalStateException("no connection to the database");
      }
      handled++;
      done.add(delivery.message().text());
    }

    @Override
    public void onGap(Gap gap) {
      gaps.add(gap);
    }

    @Override
    public void onAssignment(String topic, long generation, SortedSet<Integer> now) {
      partitions.clear();
      partitions.addAll(now);
    }
  }

  private Worker subscribe(boolean healthy, SubscribeOptions options) {
    Worker worker = new Worker(healthy);
    sim.await(bus.subscribe("jobs", options, worker), LIMIT);
    return worker;
  }

  private void publish(int from, int to) {
    for (int i = from; i < to; i++) {
      Message job = Message.of("job " + i);
      sim.await(bus.publish("jobs", i % 2 == 0 ? job : job.withKey("customer " + i % 9)), LIMIT);
    }
  }

  @Test
  void jobs_of_a_worker_that_only_fails_are_handled_by_others() {
    sim.await(bus.create("jobs", TopicOptions.of(TopicKind.DURABLE)), LIMIT);
    SubscribeOptions group = SubscribeOptions.group("workers");
    Worker failing = subscribe(false, group);
    subscribe(true, group);
    subscribe(true, group);

    publish(0, 300);
    sim.runUntil(() -> done.size() == 300, Duration.ofSeconds(10));
    assertThat(failing.partitions).isEmpty();

    for (int i = 0; i < 20; i++) {
      publish(300 + 10 * i, 310 + 10 * i);
      sim.run(Duration.ofSeconds(10));
    }
    assertThat(done).hasSize(500);
    assertThat(gaps).isEmpty();

    broken = false;
    sim.runUntil(() -> !failing.partitions.isEmpty(), LIMIT);
    publish(500, 600);
    sim.runUntil(() -> done.size() == 600, LIMIT);
    assertThat(failing.handled).isPositive();
  }

  @Test
  void the_last_member_of_a_group_stays_and_its_dead_letters_are_counted() {
    sim.await(bus.create("jobs", TopicOptions.of(TopicKind.DURABLE)), LIMIT);
    Worker alone = subscribe(false, SubscribeOptions.group("workers"));

    publish(0, 3);
    sim.run(Duration.ofMinutes(15));

    assertThat(alone.partitions).hasSize(4);
    assertThat(((MetricsRegistry) environment.metrics()).readings().toString())
        .contains(
            "name=topic_dead_letters, labels={broker=main, topic=quorate-failed.jobs}, value=3");
    assertThat(gaps).isEmpty();
  }

  @Test
  void a_standby_takes_the_only_partition_of_a_worker_that_fails() {
    sim.await(bus.create("jobs", TopicOptions.of(TopicKind.DURABLE).withPartitions(1)), LIMIT);
    Worker failing = subscribe(false, SubscribeOptions.group("workers"));
    subscribe(true, SubscribeOptions.group("workers"));
    assertThat(failing.partitions).hasSize(1);

    publish(0, 10);
    sim.run(Duration.ofSeconds(30));

    assertThat(done).hasSize(10);
  }

  @Test
  void a_worker_ends_its_pause_when_the_last_other_member_leaves() {
    sim.await(bus.create("jobs", TopicOptions.of(TopicKind.DURABLE)), LIMIT);
    SubscribeOptions group =
        SubscribeOptions.group("workers").withRetryDelay(Duration.ofMinutes(1));
    Worker failing = subscribe(false, group);
    Subscription other = sim.await(bus.subscribe("jobs", group, new Worker(true)), LIMIT);
    publish(0, 10);
    sim.runUntil(failing.partitions::isEmpty, LIMIT);

    other.close();

    sim.runUntil(() -> failing.partitions.size() == 4, Duration.ofSeconds(2));
  }

  @Test
  void one_bad_job_does_not_make_a_worker_drop_the_jobs_in_its_hands() {
    sim.await(bus.create("jobs", TopicOptions.of(TopicKind.DURABLE)), LIMIT);
    List<String> begun = new ArrayList<>();
    Subscriber worker =
        job -> {
          if (job.message().text().equals("bad")) {
            throw new IllegalArgumentException("not a job");
          }
          begun.add(job.message().text());
          sim.at(Duration.ofSeconds(20), job::ack);
        };
    SubscribeOptions group = SubscribeOptions.group("workers").acknowledgedByHand();
    sim.await(bus.subscribe("jobs", group, worker), LIMIT);
    sim.await(bus.subscribe("jobs", group, worker), LIMIT);
    publish(0, 10);

    sim.await(bus.publish("jobs", Message.of("bad")), LIMIT);
    sim.run(Duration.ofMinutes(2));

    assertThat(begun).hasSize(10);
  }

  @Test
  void a_failing_worker_stays_if_it_is_the_only_member_for_another_topic() {
    sim.await(bus.create("jobs", TopicOptions.of(TopicKind.DURABLE)), LIMIT);
    sim.await(bus.create("mail", TopicOptions.of(TopicKind.DURABLE)), LIMIT);
    SubscribeOptions group = SubscribeOptions.group("workers");
    sim.await(bus.subscribe("*", group, new Worker(false)), LIMIT);
    subscribe(true, group);

    publish(0, 8);
    sim.run(Duration.ofMillis(1_500));

    TopicStatus mail = sim.await(bus.topics("mail"), LIMIT).get(0);
    assertThat(mail.groups().get("workers").members()).isOne();
  }
}
