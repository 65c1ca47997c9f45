package io.quorate.core.pubsub;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.codec.Codec;
import io.quorate.core.sim.Simulation;
import io.quorate.core.sim.SimulationOptions;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Workers with default options, through outages, long jobs and joins. */
class JobsTest {
  private static final Duration LIMIT = Duration.ofHours(3);
  private static final TopicOptions DURABLE = TopicOptions.of(TopicKind.DURABLE);
  private static final SubscribeOptions GROUP = SubscribeOptions.group("workers");

  private final Simulation sim = Simulation.of(SimulationOptions.seeded(3).withBuggify(false));
  private final Environment node =
      sim.<Environment>node(NodeId.of("a"), started -> started).environment();
  private final MessageBus bus =
      MessageBus.open(node, Broker.openInMemory(node, "main"), BusOptions.defaults());
  private final TypedTopic<Long> numbers = TypedTopic.of(bus, "jobs", Codec.LONG);
  private final List<String> runs = new ArrayList<>();
  private boolean down;

  @AfterEach
  void close() {
    sim.close();
  }

  private <T> T await(CompletableFuture<T> future) {
    return sim.await(future, LIMIT);
  }

  private long lag() {
    return await(bus.topics("jobs")).get(0).groups().get("workers").lag();
  }

  /** Starts a worker whose jobs take as many seconds as their text says before a space. */
  private void startWorker() {
    AsyncSubscriber.Handler worker =
        job -> {
          if (down) {
            throw new IllegalStateException("no database");
          }
          String text = job.message().text();
          long seconds = Long.parseLong(text.substring(0, text.indexOf(' ')));
          runs.add(text);
          return after(Duration.ofSeconds(seconds).plusMillis(1));
        };
    await(bus.subscribe("jobs", GROUP, AsyncSubscriber.of(worker)));
  }

  private CompletableFuture<Void> after(Duration time) {
    CompletableFuture<Void> done = new CompletableFuture<>();
    sim.at(time, () -> done.complete(null));
    return done;
  }

  private void publish(int count, int seconds) {
    for (int i = 0; i < count; i++) {
      await(bus.publish("jobs", Message.of(seconds + " s, job " + i)));
    }
  }

  @Test
  void an_outage_of_ten_minutes_needs_no_operator() {
    await(bus.create("jobs", DURABLE));
    startWorker();
    startWorker();
    down = true;
    publish(50, 0);
    sim.run(Duration.ofMinutes(10));
    down = false;

    publish(1, 1);
    sim.run(Duration.ofSeconds(70));

    assertThat(runs).hasSize(51);
    assertThat(await(bus.topics("**"))).hasSize(1);
  }

  @Test
  void a_worker_that_has_returned_a_job_counts_the_failures_of_other_workers() {
    await(bus.create("jobs", DURABLE));
    AsyncSubscriber.Handler slow =
        job -> {
          runs.add(job.message().text() + ", attempt " + job.attempt());
          return after(Duration.ofSeconds(10));
        };
    await(bus.subscribe("jobs", GROUP, AsyncSubscriber.of(slow)));
    await(bus.publish("jobs", Message.of("first")));
    await(bus.publish("jobs", Message.of("returned")));
    sim.run(Duration.ofSeconds(3));

    Subscription failing =
        await(bus.subscribe("jobs", GROUP, job -> job.nack(Duration.ofSeconds(1))));
    sim.run(Duration.ofMillis(500));
    await(failing.unsubscribe());
    sim.run(Duration.ofMinutes(1));

    assertThat(runs).containsExactly("first, attempt 1", "returned, attempt 2");
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 5_000})
  void a_bad_message_holds_only_its_own_key_however_many_wait_behind_it(int behind) {
    await(bus.create("jobs", DURABLE.withPartitions(1)));
    startWorker();
    await(bus.publish("jobs", Message.of("bad").withKey("k")));
    List<String> held = IntStream.range(0, behind).mapToObj(i -> "0 held " + i).toList();
    held.forEach(text -> bus.publish("jobs", Message.of(text).withKey("k")));
    sim.run(Duration.ofMinutes(3));
    assertThat(lag()).isEqualTo(1 + behind);

    await(bus.publish("jobs", Message.of("0 other key").withKey("other")));
    await(bus.publish("jobs", Message.of("0 no key")));
    sim.run(Duration.ofMillis(100));

    assertThat(runs).contains("0 other key", "0 no key");
    sim.run(Duration.ofMinutes(12));
    assertThat(runs).filteredOn(text -> text.contains("held")).isEqualTo(held);
    assertThat(lag()).isZero();
  }

  @Test
  void a_bad_message_on_a_quiet_topic_frees_its_key_within_fifteen_minutes() {
    await(bus.create("jobs", DURABLE));
    startWorker();
    await(bus.publish("jobs", Message.of("bad").withKey("k")));
    await(bus.publish("jobs", Message.of("0 good").withKey("k")));

    sim.run(Duration.ofMinutes(15));

    assertThat(runs).containsExactly("0 good");
    assertThat(DeadLetters.waiting(await(bus.topics("**"))))
        .containsEntry("quorate-failed.jobs", 1L);
  }

  @Test
  void long_jobs_run_once_and_joining_workers_get_the_queued_ones() {
    await(bus.create("jobs", DURABLE));
    startWorker();
    publish(16, 600);
    sim.run(Duration.ofMinutes(1));

    for (int i = 0; i < 7; i++) {
      startWorker();
    }
    sim.run(Duration.ofSeconds(15));
    assertThat(runs).hasSize(8);
    sim.run(Duration.ofMinutes(21));

    assertThat(runs).hasSize(16).doesNotHaveDuplicates();
    assertThat(lag()).isZero();
  }

  @Test
  void a_change_repeats_no_job_of_a_worker_without_partitions() {
    await(bus.create("jobs", DURABLE.withPartitions(2)));
    for (int i = 0; i < 3; i++) {
      startWorker();
    }
    sim.run(Duration.ofSeconds(1));
    publish(3, 120);
    sim.run(Duration.ofSeconds(5));
    assertThat(runs).hasSize(3);

    await(bus.change("jobs", DURABLE.withPartitions(2).withMaxMessageBytes(1_000)));
    sim.run(Duration.ofMinutes(3));

    assertThat(runs).hasSize(3);
    assertThat(lag()).isZero();
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 4})
  void a_long_drain_repeats_no_running_job(int concurrency) {
    await(bus.create("jobs", DURABLE));
    Subscription leaving =
        await(
            numbers.subscribeAsync(
                GROUP.withConcurrency(concurrency),
                (value, delivery) -> {
                  runs.add("job " + value);
                  return after(Duration.ofMinutes(2));
                }));
    await(numbers.publish("key", 0L));
    await(numbers.publish("key", 1L));
    for (long value = 2; value < 10; value++) {
      await(numbers.publish("other key", value));
    }
    sim.run(Duration.ofSeconds(1));

    await(leaving.drain(Duration.ofMinutes(5)));
    List<Integer> attempts = new ArrayList<>();
    await(
        numbers.subscribe(
            GROUP,
            (value, delivery) -> {
              runs.add("job " + value);
              attempts.add(delivery.attempt());
            }));
    sim.run(Duration.ofMinutes(1));

    assertThat(runs).hasSize(10).doesNotHaveDuplicates();
    assertThat(attempts).containsOnly(1);
  }

  @Test
  void a_worker_that_acknowledges_in_batches_continues_after_a_join() {
    await(bus.create("jobs", DURABLE));
    startBatchWorker("first");
    publish(24, 0);

    startBatchWorker("second");
    sim.run(Duration.ofMillis(10));
    publish(376, 0);
    sim.run(Duration.ofSeconds(10));

    assertThat(Collections.frequency(runs, "first")).isBetween(150, 250);
    // Only the last batch of each may be incomplete.
    assertThat(lag()).isLessThan(40);
  }

  private void startBatchWorker(String name) {
    List<Delivery> batch = new ArrayList<>();
    AsyncSubscriber.Handler worker =
        row -> {
          runs.add(name);
          batch.add(row);
          if (batch.size() == 20) {
            batch.forEach(Delivery::ack);
            batch.clear();
          }
          return after(Duration.ofMillis(20));
        };
    await(
        bus.subscribe(
            "jobs", GROUP.acknowledgedByHand().withCredits(24), AsyncSubscriber.of(worker)));
  }

  @Test
  void short_jobs_do_not_wait_behind_a_long_one() {
    await(bus.create("jobs", DURABLE));
    startWorker();
    startWorker();
    publish(1, 600);
    publish(20, 0);

    sim.run(Duration.ofSeconds(3));

    assertThat(runs).hasSize(21);
  }

  @Test
  void a_topic_with_one_partition_keeps_its_whole_order() {
    await(bus.create("jobs", DURABLE.withPartitions(1)));
    startWorker();
    startWorker();
    publish(1, 100);
    publish(3, 0);

    sim.run(Duration.ofSeconds(99));
    assertThat(runs).hasSize(1);
    sim.run(Duration.ofSeconds(2));

    assertThat(runs).containsExactly("100 s, job 0", "0 s, job 0", "0 s, job 1", "0 s, job 2");
  }

  @Test
  void create_accepts_a_changed_topic_and_leaves_it_alone() {
    await(bus.create("jobs", DURABLE));
    TopicOptions changed = DURABLE.withOverflow(Overflow.DROP_OLDEST);
    await(bus.change("jobs", changed));

    await(bus.create("jobs", DURABLE));

    assertThat(await(bus.topics("jobs")).get(0).options()).isEqualTo(changed);
    for (TopicOptions other :
        List.of(
            DURABLE.withPartitions(2), DURABLE.asCompacted(), TopicOptions.of(TopicKind.DEDUP))) {
      assertThatThrownBy(() -> await(bus.create("jobs", other)))
          .hasMessageContaining("exists with other options");
    }
  }

  @Test
  void a_group_begins_with_the_oldest_message_unless_a_start_is_chosen() {
    SubscribeOptions defaults = SubscribeOptions.defaults().withCredits(5);

    assertThat(defaults.start()).isEqualTo(StartPosition.LATEST);
    assertThat(defaults.withGroup("g").start()).isEqualTo(StartPosition.EARLIEST);
    assertThat(defaults.withStart(StartPosition.LATEST).withGroup("g"))
        .isEqualTo(defaults.withGroup("g").withStart(StartPosition.LATEST));
  }

  @Test
  void a_typed_topic_delivers_values_and_rejects_other_bytes_at_once() {
    await(bus.create("jobs", DURABLE));
    List<Long> got = new ArrayList<>();
    await(numbers.subscribe(GROUP, (value, delivery) -> got.add(value)));

    await(bus.publish("jobs", Message.of("text")));
    await(numbers.publish(42L));
    Inbox letters = new Inbox();
    await(bus.subscribe("quorate-failed.*", SubscribeOptions.group("alerts"), letters));
    sim.run(Duration.ofMillis(100));

    assertThat(got).containsExactly(42L);
    assertThat(DeadLetterReason.of(letters.deliveries.get(0).message()).orElseThrow().reason())
        .startsWith("cannot be decoded");
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 4})
  void futures_run_up_to_the_concurrency_and_in_the_order_of_each_key(int concurrency) {
    await(bus.create("jobs", DURABLE));
    for (long value = 0; value < 60; value++) {
      await(numbers.publish("key " + value / 10, value));
    }
    Set<Long> busyKeys = new HashSet<>();
    List<Integer> running = new ArrayList<>();
    List<Long> done = new ArrayList<>();
    List<Long> overlaps = new ArrayList<>();
    SubscribeOptions options = concurrency == 1 ? GROUP : GROUP.withConcurrency(concurrency);

    await(
        numbers.subscribeAsync(
            options,
            (value, delivery) -> {
              if (!busyKeys.add(value / 10)) {
                overlaps.add(value);
              }
              running.add(busyKeys.size());
              CompletableFuture<Void> work = new CompletableFuture<>();
              sim.at(
                  Duration.ofSeconds(value % 7 == 0 ? 100 : 1),
                  () -> {
                    busyKeys.remove(value / 10);
                    if (value % 9 == 0 && delivery.attempt() == 1) {
                      work.completeExceptionally(new IllegalStateException("once"));
                    } else {
                      done.add(value);
                      work.complete(null);
                    }
                  });
              return work;
            }));
    sim.run(Duration.ofMinutes(30));

    assertThat(overlaps).isEmpty();
    assertThat(Collections.max(running)).isEqualTo(concurrency);
    assertThat(done.stream().sorted(Comparator.comparing(value -> value / 10)))
        .containsExactlyElementsOf(LongStream.range(0, 60).boxed().toList());
    assertThat(lag()).isZero();
  }

  @Test
  void closing_waits_for_the_running_handlers_and_starts_no_others() {
    await(bus.create("jobs", DURABLE));
    Subscription subscription =
        await(
            numbers.subscribeAsync(
                GROUP.withConcurrency(3),
                (value, delivery) -> {
                  runs.add("job " + value);
                  return after(Duration.ofSeconds(5));
                }));
    for (long value = 0; value < 4; value++) {
      await(numbers.publish(value));
    }
    sim.run(Duration.ofMillis(100));

    await(subscription.unsubscribe());

    assertThat(runs).hasSize(3);
    assertThat(lag()).isEqualTo(1);
  }

  @Test
  void a_subscriber_that_returns_no_future_has_failed() {
    await(bus.create("jobs", DURABLE));
    await(numbers.subscribeAsync(GROUP.withRetryDelay(Duration.ZERO), (value, delivery) -> null));
    await(numbers.publish(1L));
    sim.run(Duration.ofSeconds(1));

    assertThat(DeadLetters.waiting(await(bus.topics("**")))).containsValue(1L);
    assertThatThrownBy(() -> GROUP.withConcurrency(0)).hasMessageContaining("concurrency");
  }
}
