package io.quorate.consensus.store;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import io.quorate.consensus.raft.Raft;
import io.quorate.consensus.raft.RaftOptions;
import io.quorate.consensus.raft.Read;
import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.codec.Codec;
import io.quorate.core.sim.SimCluster;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import java.time.Duration;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

class ConsistentStoreTest extends SimCluster<ConsistentStore<String, String>> {
  private static final List<NodeId> IDS = ids("a", "b", "c");
  private static final Duration LIMIT = Duration.ofSeconds(20);

  ConsistentStoreTest() {
    super(Simulation.seeded(11), LIMIT);
    startAll(IDS, ConsistentStoreTest::open);
  }

  @Test
  void a_value_put_on_one_node_is_read_on_another_with_its_version() {
    long version = await(store(0).put("k", "v"));

    assertThat(await(store(1).get("k"))).contains(new Versioned<>("v", version));
    assertThat(await(store(2).get("other"))).isEmpty();
  }

  @Test
  void a_store_is_ready_once_it_has_a_majority_and_not_before() {
    nodes.get(1).crash();
    nodes.get(2).crash();
    simulation.run(Duration.ofSeconds(8));
    CompletableFuture<Void> ready = store(0).ready();
    simulation.run(Duration.ofSeconds(12));
    assertThat(ready).isNotDone();

    nodes.get(1).restart();

    await(ready);
    assertThat(await(store(0).get("k"))).isEmpty();
    CompletableFuture<Void> never = store(0).ready();
    store(0).close();
    simulation.runUntil(never::isDone, LIMIT);
    assertThat(never).isDone();
  }

  @Test
  void a_value_that_nobody_waited_for_is_not_kept() {
    CompletableFuture<Kept> cancelled = store(0).keep("k", "v", Duration.ofSeconds(1));
    cancelled.cancel(false);
    Kept wanted = await(store(0).keep("l", "v", Duration.ofSeconds(1)));
    simulation.run(Duration.ofSeconds(5));

    assertThat(await(store(1).get("k"))).isEmpty();
    assertThat(await(store(1).get("l"))).isPresent();
    wanted.close();
    simulation.run(Duration.ofSeconds(1));
    assertThat(await(store(1).get("l"))).isEmpty();
  }

  @Test
  void a_closing_store_deletes_its_kept_values_with_few_commands() {
    List<CompletableFuture<Kept>> kept = new ArrayList<>();
    for (int i = 0; i < 2_000; i++) {
      kept.add(store(0).keep("kept " + i, "v", Duration.ofMinutes(10)));
    }
    kept.forEach(this::await);
    // The value of another process must stay, and must not save the others.
    await(store(1).put("kept 7", "other"));
    long before = store(1).node().status().commitIndex();

    store(0).close();
    simulation.run(Duration.ofSeconds(1));

    assertThat(await(store(1).scanAll(10, Read.LINEARIZABLE)).items())
        .extracting(Scan.Item::key)
        .containsExactly("kept 7");
    // The keys of one of the commands are deleted one by one.
    assertThat(store(1).node().status().commitIndex() - before).isLessThan(1_000);
    assertThat(kept).allMatch(each -> each.join().lost().isDone());
  }

  @Test
  void any_duration_will_do() {
    Duration forever = ChronoUnit.FOREVER.getDuration();
    await(store(0).put("k", "v", forever));
    await(store(0).put("l", "v", Duration.ofMillis(Long.MAX_VALUE)));
    assertThat(await(store(0).keepIfAbsent("m", "v", forever, forever))).isPresent();
    assertThat(await(store(0).get("k", Read.stale(forever)))).isPresent();
    simulation.run(Duration.ofSeconds(2));

    assertThat(await(store(1).get("k"))).isPresent();
    assertThat(await(store(1).get("l"))).isPresent();
    RaftOptions endless =
        RaftOptions.defaults().withSessionTimeout(forever).withOperationTimeout(forever);
    assertThat(endless.operationTimeout()).isGreaterThan(Duration.ofDays(3_650));
  }

  @Test
  void conditional_writes_depend_on_absence_and_version() {
    Optional<Long> first = await(store(0).putIfAbsent("k", "1"));
    Optional<Long> second = await(store(1).putIfAbsent("k", "2"));
    Optional<Long> wrong = await(store(0).compareAndSet("k", first.orElseThrow() + 1, "3"));
    Optional<Long> right = await(store(2).compareAndSet("k", first.orElseThrow(), "4"));

    assertThat(second).isEmpty();
    assertThat(wrong).isEmpty();
    assertThat(right).isPresent();
    assertThat(await(store(0).get("k"))).contains(new Versioned<>("4", right.orElseThrow()));
    assertThat(await(store(0).delete("k", first.orElseThrow()))).isEmpty();
    assertThat(await(store(0).delete("k", right.orElseThrow()))).isPresent();
    assertThat(await(store(0).delete("k"))).isEmpty();
  }

  @Test
  void versions_are_not_used_again_after_deletion_and_restart() {
    long put = await(store(0).put("k", "1"));
    long deleted = await(store(0).delete("k")).orElseThrow();
    nodes.forEach(SimNode::crash);
    nodes.forEach(SimNode::restart);
    long again = await(store(1).put("k", "1"));

    assertThat(deleted).isGreaterThan(put);
    assertThat(again).isGreaterThan(deleted);
  }

  @Test
  void scans_come_in_the_order_of_keys() {
    for (String key : List.of("d", "b", "a", "c")) {
      await(store(0).put(key, key));
    }

    Scan<String, String> scan = await(store(1).scan("b", "d", 10, Read.LINEARIZABLE));

    assertThat(scan.items()).extracting(Scan.Item::key).containsExactly("b", "c");
    assertThat(await(store(2).scanAll(3, Read.LINEARIZABLE)).items()).hasSize(3);
  }

  @Test
  void a_value_for_a_time_goes_when_the_time_has_passed_though_nothing_is_written() {
    await(store(0).put("k", "v", Duration.ofSeconds(2)));
    simulation.run(Duration.ofSeconds(1));
    Optional<Versioned<String>> before = await(store(0).get("k"));
    simulation.run(Duration.ofSeconds(2));

    assertThat(before).isPresent();
    assertThat(await(store(0).get("k"))).isEmpty();
  }

  @Test
  void a_value_expires_in_an_idle_store_whose_leader_changes_often() {
    await(store(0).put("k", "v", Duration.ofMinutes(1)));

    for (int i = 0; i < 12; i++) {
      simulation.run(Duration.ofSeconds(10));
      for (int node = 0; node < 3; node++) {
        store(node).node().resign();
      }
    }

    assertThat(await(store(0).get("k"))).isEmpty();
  }

  @Test
  void a_kept_value_that_is_too_large_is_refused_by_the_call() {
    String large = "x".repeat(2 << 20);

    assertThatIllegalArgumentException()
        .isThrownBy(() -> store(0).register("k", large, Duration.ofSeconds(5)))
        .withMessageContaining("at most 1113600 bytes");
  }

  @Test
  void a_transaction_compares_then_changes_all_or_does_the_other_thing() {
    long a = await(store(0).put("a", "1"));
    Transaction.Outcome held =
        await(
            store(1).transaction().ifVersion("a", a).ifAbsent("b").put("a", "2").put("b", "2")
                .otherwise().put("c", "2").commit());
    Transaction.Outcome missed =
        await(
            store(2).transaction().ifVersion("a", a).put("a", "3")
                .otherwise().delete("b").commit());

    assertThat(held.held()).isTrue();
    assertThat(missed.held()).isFalse();
    assertThat(await(store(0).scanAll(10, Read.LINEARIZABLE)).items())
        .containsExactly(new Scan.Item<>("a", "2", held.version()));
  }

  @Test
  void a_watcher_is_told_of_every_change_from_its_index_on() {
    long first = await(store(0).put("a", "1"));
    List<StoreEvent<String, String>> seen = new ArrayList<>();
    store(1).watch(first, seen::add);
    long second = await(store(0).put("b", "2"));
    long third = await(store(2).delete("a")).orElseThrow();
    simulation.run(Duration.ofSeconds(1));

    assertThat(seen)
        .containsExactly(
            new StoreEvent.Put<>("a", "1", first),
            new StoreEvent.Put<>("b", "2", second),
            new StoreEvent.Deleted<>("a", third, false));
  }

  private static ConsistentStore<String, String> open(Environment environment) {
    connect(environment, IDS);
    Raft raft = Raft.open(environment, RaftOptions.defaults());
    return ConsistentStore.open(raft, "store", IDS, Codec.STRING, Codec.STRING);
  }

  private ConsistentStore<String, String> store(int i) {
    return nodes.get(i).service();
  }
}
