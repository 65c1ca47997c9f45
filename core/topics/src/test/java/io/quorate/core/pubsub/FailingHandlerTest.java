package io.quorate.core.pubsub;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.codec.Codec;
import io.quorate.core.sim.Simulation;
import io.quorate.core.sim.SimulationOptions;
import java.io.FileNotFoundException;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Handlers with default options that fail, hang, or have one busy key. */
class FailingHandlerTest {
  private static final Duration LIMIT = Duration.ofHours(3);
  private static final TopicOptions DURABLE = TopicOptions.of(TopicKind.DURABLE);
  private static final SubscribeOptions GROUP = SubscribeOptions.group("workers");

  private final Simulation sim =
      Simulation.of(SimulationOptions.seeded(3).withBuggify(false).withMaxEvents(Long.MAX_VALUE));
  private final Environment node =
      sim.<Environment>node(NodeId.of("a"), started -> started).environment();
  private final MessageBus bus =
      MessageBus.open(node, Broker.openInMemory(node, "main"), BusOptions.defaults());
  private final List<String> done = new ArrayList<>();
  private boolean down;

  @AfterEach
  void close() {
    sim.close();
  }

  private <T> T await(CompletableFuture<T> future) {
    return sim.await(future, LIMIT);
  }

  private void start(SubscribeOptions options, AsyncSubscriber.Handler handler) {
    await(bus.subscribe("jobs", options, AsyncSubscriber.of(handler)));
  }

  private CompletableFuture<Void> finish(Delivery job, long millis) {
    CompletableFuture<Void> work = new CompletableFuture<>();
    sim.at(
        Duration.ofMillis(millis),
        () -> {
          done.add(job.message().text());
          work.complete(null);
        });
    return work;
  }

  private void publish(String key, String text) {
    bus.publish("jobs", Message.of(text).withKey(key));
  }

  private long letters() {
    return DeadLetters.waiting(await(bus.topics("**"))).getOrDefault("quorate-failed.jobs", 0L);
  }

  @Test
  void an_outage_of_one_path_makes_no_dead_letter_and_ends_within_a_minute_at_full_concurrency() {
    await(bus.create("jobs", DURABLE));
    Map<String, List<String>> steps = new TreeMap<>();
    start(
        GROUP.withConcurrency(64),
        job -> {
          if (job.message().text().equals("viewed")) {
            return CompletableFuture.allOf();
          } else if (down && job.message().text().equals("paid")) {
            throw new IOException("no database");
          }
          steps
              .computeIfAbsent(job.message().key().orElseThrow(), _ -> new ArrayList<>())
              .add(job.message().text());
          return finish(job, 1_000);
        });

    down = true;
    for (int second = 0; second < 600; second++) {
      publish("order " + second, "paid");
      publish("order " + second, "shipped");
      publish("cart", "viewed");
      sim.run(Duration.ofSeconds(1));
    }
    down = false;
    sim.run(Duration.ofSeconds(63));

    assertThat(letters()).isZero();
    assertThat(done).hasSize(1_200);
    assertThat(steps.values()).containsOnly(List.of("paid", "shipped"));
  }

  @Test
  @Tag("slow")
  void a_steady_flow_of_bad_messages_holds_back_only_their_keys() {
    await(bus.create("jobs", DURABLE.withPartitions(1)));
    await(
        bus.subscribe(
            "jobs", GROUP, job -> done.add("good " + Integer.parseInt(job.message().text()))));

    for (int second = 0; second < 70; second++) {
      for (int i = 0; i < 100; i++) {
        publish("bad " + second + " " + i, "no number");
      }
      publish("good", "" + second);
      sim.run(Duration.ofSeconds(1));
      assertThat(done).hasSize(second + 1);
    }
  }

  @ParameterizedTest
  @EnumSource(Overflow.class)
  void a_bad_message_neither_fills_its_partition_nor_vanishes(Overflow overflow) {
    TopicOptions small = DURABLE.withRetention(Retention.defaults().withMaxMessages(100));
    await(bus.create("jobs", small.withPartitions(1).withOverflow(overflow)));
    await(
        bus.subscribe(
            "jobs", GROUP, job -> done.add("good " + Integer.parseInt(job.message().text()))));

    publish("bad", "no number");
    publish("bad", "-1");
    for (int i = 0; i < 900; i++) {
      publish("order " + i, "" + i);
      sim.run(Duration.ofSeconds(1));
    }

    assertThat(done.size()).isEqualTo(901);
    assertThat(letters()).isOne();
    assertThat(stored()).isEqualTo(100);
  }

  private long stored() {
    return await(bus.topics("jobs")).getFirst().partitions().getFirst().messages();
  }

  @ParameterizedTest
  @EnumSource(Overflow.class)
  void an_outage_of_a_small_tenant_in_a_full_partition_makes_no_dead_letter(Overflow overflow) {
    TopicOptions small = DURABLE.withRetention(Retention.defaults().withMaxMessages(250));
    await(bus.create("jobs", small.withPartitions(1).withOverflow(overflow)));
    start(GROUP, job -> down && job.message().text().equals("small") ? failure() : finish(job, 1));

    down = true;
    for (int i = 0; i < 600; i++) {
      publish("order " + i, i % 50 == 0 ? "small" : "large");
      sim.run(Duration.ofSeconds(1));
    }
    down = false;
    sim.run(Duration.ofSeconds(61));

    assertThat(letters()).isZero();
    assertThat(done.size()).isEqualTo(600);
  }

  @Test
  void a_message_that_fails_for_ever_lets_its_partition_grow_to_four_times_its_limit() {
    Redelivery endless = Redelivery.defaults().withMaxDeliveries(Integer.MAX_VALUE);
    TopicOptions small = DURABLE.withRetention(Retention.defaults().withMaxMessages(10));
    await(bus.create("jobs", small.withPartitions(1).withRedelivery(endless)));
    start(GROUP, job -> job.sequence() == 0 ? failure() : finish(job, 1));

    for (int second = 0; second < 60; second++) {
      publish("order " + second, "paid");
      sim.run(Duration.ofSeconds(1));
    }

    assertThat(stored()).isEqualTo(40);
  }

  @Test
  void a_message_that_waits_behind_long_jobs_still_has_five_deliveries() {
    await(bus.create("jobs", DURABLE.withPartitions(1)));
    IntStream.range(0, 30).forEach(i -> publish("job " + i, i == 0 ? "flaky" : "long"));
    sim.run(Duration.ofSeconds(1));

    start(
        GROUP.withCredits(1),
        job -> job.sequence() == 0 && job.attempt() < 5 ? failure() : finish(job, 180_000));
    sim.run(Duration.ofMinutes(100));

    assertThat(done).contains("flaky");
  }

  private static CompletableFuture<Void> failure() {
    return CompletableFuture.failedFuture(new IOException("no database"));
  }

  /** The handler manages ten calls a second. Each second brings seven messages, 7 % of them bad. */
  @ParameterizedTest
  @ValueSource(ints = {1, 4})
  void bad_messages_do_not_crowd_out_good_ones_in_a_busy_handler(int partitions) {
    await(bus.create("jobs", DURABLE.withPartitions(partitions)));
    start(
        GROUP.withCredits(16),
        job -> finish(job, 100).thenRun(() -> Integer.parseInt(job.message().text())));

    int good = 0;
    for (int i = 0; i < 7 * 1_200; i++) {
      boolean isBad = i % 14 == 0;
      good += isBad ? 0 : 1;
      publish("order " + i, isBad ? "bad" : "1");
      sim.run(Duration.ofMillis(143));
    }

    assertThat(good - Collections.frequency(done, "1")).as("waiting good messages").isLessThan(35);
    assertThat(letters()).as("bad messages of the first minutes").isGreaterThan(100);
  }

  @Test
  void after_an_outage_the_failed_messages_go_before_a_backlog() {
    await(bus.create("jobs", DURABLE.withPartitions(1)));
    start(GROUP.withCredits(4), job -> down ? failure() : finish(job, 100));
    down = true;
    IntStream.range(0, 100).forEach(i -> publish("order " + i, "failed"));
    sim.run(Duration.ofSeconds(30));

    down = false;
    IntStream.range(0, 1_000).forEach(i -> publish("new " + i, "new"));
    sim.run(Duration.ofSeconds(15));

    assertThat(Collections.frequency(done, "failed")).isEqualTo(100);
  }

  @ParameterizedTest
  @ValueSource(ints = {6, 10})
  void a_stated_limit_outlasts_ten_minutes_for_each_delivery_beyond_the_fourth(int limit) {
    await(
        bus.create("jobs", DURABLE.withRedelivery(Redelivery.defaults().withMaxDeliveries(limit))));
    start(GROUP, _ -> failure());

    publish("k", "job");
    sim.run(Duration.ofMinutes(10L * (limit - 4)));
    assertThat(letters()).isZero();
    sim.run(Duration.ofMinutes(2));
    assertThat(letters()).isOne();
  }

  @Test
  void an_outage_that_fills_a_partition_makes_no_dead_letter() {
    TopicOptions small = DURABLE.withRetention(Retention.defaults().withMaxMessages(100));
    await(bus.create("jobs", small.withPartitions(1)));
    start(GROUP, _ -> CompletableFuture.failedFuture(new IOException("no database")));

    for (int second = 0; second < 300; second++) {
      publish("order " + second, "paid");
      sim.run(Duration.ofSeconds(1));
    }

    assertThat(letters()).isZero();
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 3, 5, 7})
  void only_the_default_limit_gives_exceptions_more_deliveries(int limit) {
    await(
        bus.create("jobs", DURABLE.withRedelivery(Redelivery.defaults().withMaxDeliveries(limit))));
    List<Integer> attempts = new ArrayList<>();
    start(
        GROUP,
        job -> {
          attempts.add(job.attempt());
          throw new IOException("no database");
        });

    publish("k", "job");
    sim.run(Duration.ofHours(1));

    assertThat(attempts).hasSize(limit == 5 ? 20 : limit).isSorted().doesNotHaveDuplicates();
    assertThat(letters()).isOne();
  }

  @Test
  void without_a_limit_a_message_is_due_within_a_minute_of_the_end_of_an_outage() {
    Redelivery endless = Redelivery.defaults().withMaxDeliveries(Integer.MAX_VALUE);
    await(bus.create("jobs", DURABLE.withRedelivery(endless)));
    start(GROUP, job -> down ? CompletableFuture.failedFuture(new IOException()) : finish(job, 1));

    down = true;
    publish("k", "job");
    sim.run(Duration.ofHours(1));
    down = false;
    sim.run(Duration.ofSeconds(61));

    assertThat(done).containsExactly("job");
  }

  @Test
  void a_message_that_is_refused_by_hand_has_five_deliveries() {
    await(bus.create("jobs", DURABLE));
    Inbox refusing = new Inbox(job -> job.nack(Duration.ofSeconds(1)));
    await(bus.subscribe("jobs", GROUP, refusing));

    publish("k", "job");
    sim.run(Duration.ofSeconds(10));

    assertThat(refusing.deliveries).hasSize(5);
    assertThat(letters()).isOne();
  }

  @Test
  void a_named_exception_or_its_subclass_rejects_at_once() {
    await(bus.create("jobs", DURABLE));
    start(
        GROUP.withRejectOn(List.of(IOException.class)),
        job ->
            CompletableFuture.failedFuture(
                job.message().text().equals("bad")
                    ? new FileNotFoundException()
                    : new IllegalStateException(new IOException())));

    publish("a", "bad");
    publish("b", "unlucky");
    sim.run(Duration.ofMinutes(1));

    assertThat(letters()).isOne();
  }

  @Test
  void a_long_retry_in_another_subscription_delays_no_retry() {
    await(bus.create("jobs", DURABLE));
    await(bus.create("reports", DURABLE));
    AsyncSubscriber.Handler fourthTime =
        job ->
            job.attempt() < 4
                ? CompletableFuture.failedFuture(new IOException())
                : finish(job, job.topic().equals("jobs") ? 1 : 1_200_000);
    await(bus.subscribe("reports", GROUP, AsyncSubscriber.of(fourthTime)));
    start(GROUP, fourthTime);
    await(bus.publish("reports", Message.of("report")));
    sim.run(Duration.ofMinutes(3));

    publish("k", "job");
    sim.run(Duration.ofSeconds(8));

    assertThat(done).containsExactly("job");
  }

  /** A delivery that times out counts as lost, as after a crash. */
  @Test
  void messages_that_were_lost_twice_wait_for_each_other_and_hold_up_no_other_key() {
    await(bus.create("jobs", DURABLE));
    await(
        bus.subscribe(
            "jobs",
            GROUP.acknowledgedByHand(),
            job -> {
              if (job.message().text().equals("good")) {
                done.add("good");
                job.ack();
              } else if (job.attempt() > 2) {
                done.add("alone");
                job.prolong(Duration.ofMinutes(5));
                sim.at(Duration.ofMinutes(4), job::ack);
              }
            }));
    publish("a", "suspect");
    publish("b", "suspect");
    sim.run(Duration.ofMinutes(2));

    publish("c", "good");
    sim.run(Duration.ofSeconds(1));
    assertThat(done).containsExactly("alone", "good");

    sim.run(Duration.ofMinutes(5));
    assertThat(done).containsExactly("alone", "good", "alone");
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 3})
  void the_slot_of_a_hung_handler_returns_after_the_time_limit(int workers) {
    await(bus.create("jobs", DURABLE));
    down = true;
    for (int i = 0; i < workers; i++) {
      start(
          GROUP,
          job -> {
            boolean hangs = down;
            down = false;
            return hangs ? new CompletableFuture<>() : finish(job, 1);
          });
    }

    for (int i = 0; i < 70; i++) {
      publish("key " + i % 10, "job " + i);
      sim.run(Duration.ofMinutes(1));
    }

    assertThat(done).hasSize(70).doesNotHaveDuplicates();
    assertThat(done.stream().filter(job -> job.endsWith("0"))).isSorted();
  }

  @Test
  void a_handler_that_has_acknowledged_keeps_its_slot_beyond_the_time_limit() {
    await(bus.create("jobs", DURABLE));
    List<String> begun = new ArrayList<>();
    start(
        GROUP.acknowledgedByHand().withHandlingLimit(Duration.ofMinutes(1)),
        job -> {
          job.ack();
          begun.add(job.message().text());
          return finish(job, 300_000);
        });

    List.of("first", "second").forEach(text -> publish("ranker", text));
    sim.run(Duration.ofMinutes(4));
    assertThat(begun).containsExactly("first");

    sim.run(Duration.ofMinutes(7));
    assertThat(done).containsExactly("first", "second");
  }

  @Test
  void an_only_member_that_always_hangs_makes_no_dead_letter() {
    await(bus.create("jobs", DURABLE));
    start(GROUP.withHandlingLimit(Duration.ofMinutes(1)), _ -> new CompletableFuture<>());

    IntStream.range(0, 5).forEach(i -> publish("key " + i % 3, "job"));
    sim.run(Duration.ofHours(2));

    assertThat(letters()).isZero();
  }

  @Test
  void a_busy_key_keeps_its_order_and_speed_and_leaves_no_handler_idle() {
    await(bus.create("jobs", DURABLE));
    start(GROUP.withConcurrency(8), job -> finish(job, 50));
    List<String> items = IntStream.range(0, 2_000).mapToObj(i -> "item " + i).toList();
    items.forEach(item -> publish("importer", item));
    sim.run(Duration.ofSeconds(1));

    IntStream.range(0, 40).forEach(i -> publish("customer " + i, "order"));
    sim.run(Duration.ofSeconds(3));
    assertThat(done).filteredOn("order"::equals).hasSize(40);

    sim.run(Duration.ofSeconds(98));
    assertThat(done).filteredOn(text -> text.startsWith("item")).isEqualTo(items);
  }

  @Test
  void only_a_compacted_topic_refuses_an_empty_value_and_the_order_stays() {
    await(bus.create("jobs", DURABLE.withPartitions(1)));
    await(bus.create("settings", DURABLE.asCompacted()));

    assertThatThrownBy(() -> await(bus.publish("settings", Message.of("").withKey("banner"))))
        .hasMessageContaining("Message.tombstone");
    await(bus.publish("settings", Message.tombstone("banner")));
    // A change drops the cached options, so the empty value waits for the broker.
    await(bus.change("jobs", DURABLE.withPartitions(1)));
    var empty = bus.publish("jobs", Message.of("").withKey("k"));
    var later = bus.publish("jobs", Message.of("later").withKey("k"));
    assertThat(await(empty).sequence()).isLessThan(await(later).sequence());
  }

  @ParameterizedTest
  @EnumSource(TopicKind.class)
  void a_deletion_never_reaches_a_codec(TopicKind kind) {
    await(bus.create("jobs", TopicOptions.of(kind).asCompacted()));
    TypedTopic<String> texts = TypedTopic.of(bus, "jobs", Codec.STRING);
    List<Optional<String>> values = new ArrayList<>();
    await(texts.subscribe(GROUP, (text, _) -> done.add(text)));
    await(texts.withDeletions().subscribe(SubscribeOptions.defaults(), (it, _) -> values.add(it)));

    await(texts.withDeletions().publish("k", Optional.empty()));
    sim.run(Duration.ofSeconds(1));
    await(texts.publish("k", "on"));
    sim.run(Duration.ofSeconds(1));

    assertThat(done).containsExactly("on");
    assertThat(values).containsExactly(Optional.empty(), Optional.of("on"));
    assertThat(letters()).isEqualTo(kind == TopicKind.MEMORY ? 0 : 1);
  }

  @Test
  void a_typed_message_takes_headers_and_a_delivery_time() {
    await(bus.create("jobs", DURABLE));
    TypedTopic<String> texts = TypedTopic.of(bus, "jobs", Codec.STRING);
    await(texts.subscribe(GROUP, (text, job) -> done.add(text + job.message().headers())));
    Instant later = Instant.ofEpochMilli(node.clock().wallMillis()).plusSeconds(60);

    await(texts.publishWith("", it -> it.withKey("k").withHeader("a", "b").withDeliverAt(later)));

    sim.run(Duration.ofSeconds(50));
    assertThat(done).isEmpty();
    sim.run(Duration.ofSeconds(20));
    assertThat(done).containsExactly("{a=b}");
  }
}
