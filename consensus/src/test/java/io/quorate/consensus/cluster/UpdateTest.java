package io.quorate.consensus.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.consensus.coordination.Coordination;
import io.quorate.consensus.sharded.ShardedStore;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.consensus.store.Versioned;
import io.quorate.core.Environment;
import io.quorate.core.IndeterminateException;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.Registration;
import io.quorate.core.codec.Codec;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Reading, changing and writing a key in one call. */
class UpdateTest {
  private final Nodes nodes = new Nodes(1, "a", "b", "c");

  @BeforeEach
  void start() {
    nodes.application = nodes::openFiles;
    nodes.run("a", "b", "c");
  }

  @AfterEach
  void close() {
    nodes.close();
  }

  @Test
  void concurrent_updates_of_all_nodes_lose_no_change() {
    List<CompletableFuture<?>> updates = new ArrayList<>();
    for (int i = 0; i < 30; i++) {
      for (String node : List.of("a", "b", "c")) {
        updates.add(nodes.prices(node).update("sold", old -> old.orElse(0L) + 1));
        updates.add(
            nodes.files(node).update("log", old -> new byte[old.map(b -> b.length).orElse(0) + 1]));
      }
    }
    updates.forEach(nodes::await);

    assertThat(nodes.price("a", "sold")).isEqualTo(90);
    assertThat(nodes.await(nodes.files("a").get("log")).orElseThrow().value()).hasSize(90);
  }

  @Test
  @Tag("slow")
  void a_burst_of_updates_of_distinct_keys_does_not_overload_the_leader() {
    ConsistentStore<String, Long> prices = nodes.prices(nodes.follower());
    List<CompletableFuture<Versioned<Long>>> updates =
        IntStream.range(0, 20_000).mapToObj(i -> prices.update("item " + i, _ -> 1L)).toList();

    assertThat(updates.stream().mapToLong(update -> nodes.await(update).value()).sum())
        .isEqualTo(20_000);
  }

  @Test
  void an_update_has_its_place_among_the_writes_of_its_thread() {
    for (ConsistentStore<String, Long> prices :
        List.of(nodes.prices(nodes.follower()), nodes.remotePrices("web"))) {
      CompletableFuture<?> put = prices.put("mug", 100L);
      CompletableFuture<Versioned<Long>> first = prices.update("mug", old -> old.orElse(0L) + 1);
      CompletableFuture<?> replaced = prices.transaction().put("mug", 200L).commit();
      CompletableFuture<Versioned<Long>> second = prices.update("mug", old -> old.orElse(0L) + 1);
      nodes.await(CompletableFuture.allOf(put, first, replaced, second, prices.delete("mug")));

      assertThat(first.join().value()).isEqualTo(101);
      assertThat(second.join().value()).isEqualTo(201);
      assertThat(nodes.await(prices.get("mug"))).isEmpty();
    }
  }

  @Test
  void an_update_of_a_sharded_key_has_its_place_too() {
    ShardedStore<String, byte[]> files = nodes.files("b");
    CompletableFuture<?> deleted = files.delete("log");
    CompletableFuture<?> put = files.put("log", new byte[10]);
    CompletableFuture<Versioned<byte[]>> updated = files.update("log", UpdateTest::longer);
    nodes.await(CompletableFuture.allOf(deleted, put, updated, files.delete("log")));

    assertThat(updated.join().value()).hasSize(11);
    assertThat(nodes.await(files.get("log"))).isEmpty();
  }

  private static byte[] longer(Optional<byte[]> old) {
    return new byte[old.map(bytes -> bytes.length).orElse(0) + 1];
  }

  @Test
  void a_write_of_another_key_does_not_wait_for_an_update() {
    ConsistentStore<String, Long> prices = nodes.prices(nodes.follower());
    nodes.await(prices.put("mug", 1L));
    CompletableFuture<Versioned<Long>> updated = prices.update("mug", old -> 2L);

    assertThat(nodes.await(prices.put("cup", 1L))).isLessThan(nodes.await(updated).version());
  }

  private void separateZones(int roundTripMillis) {
    List<String> names = List.of("a", "b", "c");
    names.forEach(name -> nodes.zone(name, name));
    for (int i = 0; i < names.size(); i++) {
      nodes
          .simulation
          .network()
          .roundTrip(names.get(i), names.get((i + 1) % 3), Duration.ofMillis(roundTripMillis));
    }
  }

  @Test
  void the_first_update_of_a_key_needs_no_round_trip_for_a_turn() {
    separateZones(40);
    ConsistentStore<String, Long> prices = nodes.prices(nodes.follower());
    nodes.await(prices.put("cup", 1L));
    long[] millis = new long[2];
    for (int i = 0; i < 2; i++) {
      long beganNanos = nodes.simulation.nowNanos();
      nodes.await(prices.update("cup", old -> old.orElseThrow() + 1));
      millis[i] = (nodes.simulation.nowNanos() - beganNanos) / 1_000_000;
      nodes.pass(1);
    }

    assertThat(millis[1] - millis[0]).isBetween(30L, 50L);
    assertThat(millis[0]).as("a read and a write of two round trips each").isLessThan(5 * 40);
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void contended_updates_of_distant_followers_end_within_two_seconds(boolean isSharded) {
    separateZones(20);
    List<CompletableFuture<?>> updates = new ArrayList<>();
    for (int i = 0; i < 900; i++) {
      String node = List.of("a", "b", "c").get(i % 3);
      updates.add(
          isSharded
              ? nodes.files(node).update("log", UpdateTest::longer)
              : nodes.prices(node).update("sold", old -> old.orElse(0L) + 1));
      nodes.simulation.run(Duration.ofMillis(5));
      assertThat(i < 400 || updates.get(i - 400).isDone()).as("update %d", i - 400).isTrue();
    }
    updates.forEach(nodes::await);

    assertThat(
            isSharded
                ? nodes.await(nodes.files("a").get("log")).orElseThrow().value().length
                : nodes.price("a", "sold"))
        .isEqualTo(900);
  }

  @Test
  void the_version_of_a_combined_update_replaces_no_later_value() {
    ConsistentStore<String, Long> prices = nodes.prices("a");
    List<CompletableFuture<Versioned<Long>>> updates =
        IntStream.range(0, 10)
            .mapToObj(i -> prices.update("sold", old -> old.orElse(0L) + 1))
            .toList();
    List<Versioned<Long>> results = updates.stream().map(nodes::await).toList();

    assertThat(results).map(Versioned::value).isEqualTo(LongStream.range(1, 11).boxed().toList());
    assertThat(results.stream().map(Versioned::version).distinct()).hasSizeLessThan(10);
    for (Versioned<Long> earlier : results.subList(0, 9)) {
      assertThat(nodes.await(prices.compareAndSet("sold", earlier.version(), 0L))).isEmpty();
    }
    assertThat(nodes.await(prices.get("sold"))).contains(results.getLast());
  }

  @Test
  void a_value_that_is_too_large_fails_only_its_own_update() {
    ShardedStore<String, byte[]> files = nodes.files("a");
    CompletableFuture<?> first = files.update("log", UpdateTest::longer);
    CompletableFuture<?> huge = files.update("log", old -> new byte[4 << 20]);
    CompletableFuture<Versioned<byte[]>> last = files.update("log", UpdateTest::longer);

    assertThat(nodes.succeeds(first)).isTrue();
    assertThatThrownBy(() -> nodes.await(huge)).hasCauseInstanceOf(IllegalArgumentException.class);
    assertThat(nodes.await(last).value()).hasSize(2);
  }

  @Test
  void equal_conditional_writes_of_a_sharded_key_do_not_wait_for_each_other() {
    separateZones(20);
    List<CompletableFuture<Optional<Long>>> calls =
        IntStream.range(0, 200)
            .mapToObj(i -> nodes.files("b").putIfAbsent("day", new byte[i]))
            .toList();
    nodes.pass(1);

    assertThat(calls).allMatch(CompletableFuture::isDone);
    assertThat(calls.getFirst().join()).isPresent();
    assertThat(calls.subList(1, 200)).allMatch(call -> call.join().isEmpty());
  }

  @Test
  void an_update_is_refused_while_its_process_registers_the_key() {
    ConsistentStore<String, Long> prices = nodes.prices("a");
    Registration offer = prices.register("offer", 1L, Duration.ofSeconds(30));
    nodes.pass(2);

    assertThatThrownBy(() -> nodes.await(nodes.prices("a").update("offer", _ -> 2L)))
        .hasMessageContaining("register the new value");
    offer.close();
    assertThat(nodes.await(prices.update("offer", old -> old.orElse(5L) + 1)).value()).isEqualTo(6);
    nodes.pass(40);
    assertThat(nodes.price("b", "offer")).isEqualTo(6);
  }

  @Test
  void an_update_keeps_the_time_to_live() {
    nodes.await(nodes.prices("a").put("offer", 1L, Duration.ofSeconds(60)));
    nodes.await(nodes.files("a").put("offer", new byte[1], Duration.ofSeconds(60)));
    nodes.pass(40);
    nodes.await(nodes.remotePrices("web").update("offer", old -> 2L));
    nodes.await(nodes.files("b").update("offer", old -> new byte[2]));

    nodes.pass(15);
    assertThat(nodes.price("a", "offer")).isEqualTo(2);
    assertThat(nodes.await(nodes.files("a").get("offer")).orElseThrow().value()).hasSize(2);
    nodes.pass(8);
    assertThat(nodes.await(nodes.prices("a").get("offer"))).isEmpty();
    assertThat(nodes.await(nodes.files("a").get("offer"))).isEmpty();
  }

  @Test
  void an_exception_of_the_function_prevents_the_write_and_not_the_next_update() {
    CompletableFuture<?> failed = nodes.prices("a").update("mug", old -> old.orElseThrow() + 1);
    Versioned<Long> next = nodes.await(nodes.prices("a").update("mug", old -> old.orElse(7L)));

    assertThatThrownBy(() -> nodes.await(failed)).hasStackTraceContaining("NoSuchElementException");
    assertThat(nodes.await(nodes.prices("b").get("mug"))).contains(next);
  }

  @Test
  void an_unknown_outcome_is_not_repeated() {
    String leader = nodes.leader();
    AtomicInteger calls = new AtomicInteger();
    CompletableFuture<?> update =
        nodes
            .prices(leader)
            .update(
                "mug",
                old -> {
                  nodes.simulation.network().isolate(NodeId.of(leader));
                  return (long) calls.incrementAndGet();
                });
    nodes.pass(8);
    nodes.simulation.network().heal();
    nodes.pass(8);

    assertThatThrownBy(() -> update.getNow(null)).hasCauseInstanceOf(IndeterminateException.class);
    assertThat(calls).hasValue(1);
  }

  @Test
  void a_large_value_at_the_end_of_combined_updates_fails_only_its_own_update() {
    ShardedStore<String, byte[]> files = nodes.files("a");
    List<CompletableFuture<Versioned<byte[]>>> updates =
        IntStream.range(0, 10).mapToObj(_ -> files.update("log", UpdateTest::longer)).toList();
    CompletableFuture<?> huge = files.update("log", _ -> new byte[4 << 20]);

    assertThatThrownBy(() -> nodes.await(huge)).hasCauseInstanceOf(IllegalArgumentException.class);
    assertThat(updates).allMatch(nodes::succeeds);
    for (CompletableFuture<Versioned<byte[]>> earlier : updates.subList(0, 9)) {
      assertThat(nodes.await(files.compareAndSet("log", earlier.join().version(), new byte[0])))
          .isEmpty();
    }
    assertThat(nodes.await(files.get("log")).orElseThrow().value()).hasSize(10);
  }

  @Test
  @Tag("slow")
  void an_update_that_is_refused_after_its_time_limit_has_no_effect() {
    separateZones(60);
    ConsistentStore<String, Long> prices = nodes.prices(nodes.follower());
    for (int millis = 55; millis < 85; millis++) {
      String key = "account " + millis;
      Duration work = Duration.ofMillis(millis);
      List<CompletableFuture<?>> updates = new ArrayList<>();
      for (int i = 0; i < 200; i++) {
        updates.add(prices.update(key, old -> slowlyIncrement(old, work)));
      }
      long refused = updates.stream().filter(its -> !nodes.succeeds(its) && isRefused(its)).count();
      nodes.pass(1);

      assertThat(refused).isPositive();
      assertThat(nodes.price("a", key)).isEqualTo(updates.size() - refused);
    }
  }

  private long slowlyIncrement(Optional<Long> old, Duration work) {
    nodes.simulation.takeTime(work);
    return old.orElse(0L) + 1;
  }

  private static boolean isRefused(CompletableFuture<?> update) {
    return update.exceptionNow() instanceof RefusedException;
  }

  @Test
  @Tag("slow")
  void a_key_whose_updates_arrive_faster_than_a_read_recovers_from_a_blocked_function() {
    separateZones(40);
    ConsistentStore<String, Long> prices = nodes.prices(nodes.follower());
    CompletableFuture<?> blocked =
        prices.update("visits", old -> slowlyIncrement(old, Duration.ofSeconds(31)));
    List<CompletableFuture<?>> updates = new ArrayList<>();
    for (int i = 0; i < 4_000; i++) {
      updates.add(prices.update("visits", old -> old.orElse(0L) + 1));
      nodes.simulation.run(Duration.ofMillis(10));
    }

    assertThat(blocked).matches(UpdateTest::isRefused);
    assertThat(updates.subList(3_500, 3_900)).allMatch(CompletableFuture::isDone);
    assertThat(updates.subList(3_500, 3_900)).allMatch(nodes::succeeds);
    assertThat(updates.stream().filter(nodes::succeeds).count())
        .isEqualTo(nodes.price("a", "visits"));
  }

  @Test
  @Tag("slow")
  void the_outage_of_one_store_delays_no_update_of_another() {
    Environment web = nodes.simulation.environment(NodeId.of("web"));
    ConsistentStore<String, Long> prices =
        Coordination.remote(web, Nodes.ids("a", "b", "c"))
            .store("prices", Codec.STRING, Codec.LONG);
    ConsistentStore<String, Long> clicks =
        ConsistentStore.remote(web, "clicks", Nodes.ids("absent"), Codec.STRING, Codec.LONG);
    nodes.await(prices.put("mug", 1L));

    IntStream.range(0, 5_000).forEach(i -> clicks.update("user " + i, _ -> 1L));
    CompletableFuture<?> updated = prices.update("mug", _ -> 2L);
    nodes.pass(1);

    assertThat(updated).isCompleted();
  }

  @Test
  @Tag("slow")
  void a_burst_of_updates_of_distinct_keys_does_not_overload_the_shards() {
    ShardedStore<String, byte[]> files = nodes.files("b");
    List<CompletableFuture<Versioned<byte[]>>> updates =
        IntStream.range(0, 20_000)
            .mapToObj(i -> files.update("f" + i, UpdateTest::longer))
            .toList();

    assertThat(updates.stream().filter(nodes::succeeds).count()).isEqualTo(20_000);
  }
}
