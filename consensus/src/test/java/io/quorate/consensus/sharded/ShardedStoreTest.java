package io.quorate.consensus.sharded;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.consensus.raft.Read;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.consensus.store.Scan;
import io.quorate.consensus.store.StoreEvent;
import io.quorate.consensus.store.StoreWatch;
import io.quorate.consensus.store.WatchOptions;
import io.quorate.core.AgreedValue;
import io.quorate.core.Environment;
import io.quorate.core.IndeterminateException;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.codec.Codec;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import java.time.Duration;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests a store that is spread over simulated nodes. */
@Tag("slow")
class ShardedStoreTest {
  private static final Duration LIMIT = ShardCluster.LIMIT;
  private static final ShardOptions OPTIONS = ShardOptions.forNodes(8).groupedBy('/');

  private final ShardCluster cluster = new ShardCluster(7, 6);
  private final Simulation simulation = cluster.simulation;
  private final List<NodeId> ids = cluster.ids;
  private final List<SimNode<ShardedStore<String, Long>>> nodes = cluster.nodes;

  @AfterEach
  void close() {
    cluster.close();
  }

  @Test
  void every_node_reads_and_writes_every_key() {
    form(5);

    for (int i = 0; i < 50; i++) {
      await(store(i % 6).put("user-" + i, (long) i));
    }

    for (int i = 0; i < 50; i++) {
      assertThat(await(store((i + 1) % 6).get("user-" + i)).orElseThrow().value()).isEqualTo(i);
    }
    ShardedStore<String, Long> client = cluster.client("client").service();
    assertThat(await(client.get("user-7")).orElseThrow().value()).isEqualTo(7);
    assertThat(await(store(0).putIfAbsent("user-1", 9L))).isEmpty();
    long version = await(store(3).get("user-1")).orElseThrow().version();
    assertThat(await(store(0).compareAndSet("user-1", version, 9L))).isPresent();
    assertThat(await(store(0).compareAndSet("user-1", version, 10L))).isEmpty();
    assertThat(await(store(0).delete("user-1"))).isPresent();
    assertThat(await(store(5).get("user-1"))).isEmpty();
    List<String> found = new ArrayList<>();
    assertThat(await(store(2).forEach(item -> found.add(item.key())))).isEqualTo(49);
    assertThat(new TreeSet<>(found)).hasSize(49);
  }

  @Test
  void keys_of_one_group_are_scanned_in_order() {
    form(3);
    await(store(1).put("ada/b", 2L));
    await(store(1).put("ada/a", 1L));
    await(store(0).put("adam/c", 3L));

    Scan<String, Long> scan = await(store(2).scanPrefix("ada/", 10, Read.LINEARIZABLE));

    assertThat(scan.items()).extracting(Scan.Item::key).containsExactly("ada/a", "ada/b");
    assertThat(await(store(2).scanPrefix("ada/")).items()).isEqualTo(scan.items());
    assertThat(await(store(2).scanPrefix("ada/", 1, Read.LINEARIZABLE)).items()).hasSize(1);
    assertThatThrownBy(() -> await(store(2).scanPrefix("ada", 10, Read.LINEARIZABLE)))
        .hasCauseInstanceOf(IllegalArgumentException.class)
        .hasMessageContaining("prefix must contain the separator of the store's groups, was ada");
  }

  @Test
  void shards_move_to_new_nodes_and_away_from_dead_ones_without_loss() {
    form(4);
    for (int i = 0; i < 40; i++) {
      await(store(0).put("user-" + i, (long) i));
    }

    await(store(1).addMember(ids.get(5), LIMIT));
    assertThat(store(5).members()).contains(ids.get(5));
    nodes.get(3).crash();
    await(store(1).removeMember(ids.get(3), LIMIT));
    nodes.get(2).crash();

    for (int i = 0; i < 40; i++) {
      assertThat(await(store(4).get("user-" + i)).orElseThrow().value()).isEqualTo(i);
      await(store(5).put("user-" + i, i + 1L));
    }
  }

  @Test
  void a_store_is_formed_once_and_says_so_if_it_is_not() {
    assertThatThrownBy(() -> await(store(0).put("a", 1L)))
        .hasCauseInstanceOf(RefusedException.class)
        .hasMessageContaining("store accounts is not formed: call form on one node");
    assertThatThrownBy(() -> await(store(0).ready()))
        .hasMessageContaining("store accounts is not formed: call form on one node");

    form(3);

    assertThatThrownBy(() -> form(3))
        .isInstanceOf(CompletionException.class)
        .hasMessageContaining("store accounts was formed before");
  }

  @Test
  void a_watch_may_begin_before_the_store_is_formed() {
    List<StoreEvent<String, Long>> events = new ArrayList<>();
    StoreWatch watch = store(4).watch(WatchOptions.all(), events::add);
    simulation.run(Duration.ofSeconds(30));

    form(3);
    await(watch.begun());
    await(store(0).put("a", 1L));
    simulation.run(Duration.ofSeconds(1));

    assertThat(events).hasSize(1);
  }

  @Test
  void a_store_begins_on_one_node_and_grows() {
    form(1);
    await(store(0).put("a", 1L));
    assertThat(await(store(3).get("a")).orElseThrow().value()).isEqualTo(1);

    await(store(0).addMember(ids.get(1), LIMIT));
    await(store(0).addMember(ids.get(2), LIMIT));
    nodes.get(0).stop();

    assertThat(await(store(3).get("a")).orElseThrow().value()).isEqualTo(1);
  }

  @Test
  void a_member_that_never_came_is_removed_and_one_that_was_away_deletes_its_data() {
    form(4);
    await(store(0).put("a", 1L));
    nodes.get(5).stop();
    store(0).addMember(ids.get(5), LIMIT);
    simulation.run(Duration.ofSeconds(5));

    await(store(0).removeMember(ids.get(5), LIMIT));
    nodes.get(3).stop();
    await(store(0).removeMember(ids.get(3), LIMIT));
    assertThat(cluster.stored(0)).hasSize(OPTIONS.shards() + 1);
    nodes.get(3).restart();
    simulation.run(Duration.ofSeconds(10));

    assertThat(cluster.stored(3)).isEmpty();
    assertThat(await(store(3).get("a")).orElseThrow().value()).isEqualTo(1);
  }

  @Test
  void a_joining_node_receives_two_shards_at_a_time() {
    form(3);
    CompletableFuture<Void> joined = store(0).addMember(ids.get(3), LIMIT);
    List<Integer> received = new ArrayList<>(List.of(0));

    while (!joined.isDone()) {
      simulation.run(Duration.ofSeconds(1));
      received.add(cluster.stored(3).size());
    }

    await(joined);
    assertThat(received.get(received.size() - 1)).isGreaterThan(OPTIONS.shards() / 2);
    for (int i = 1; i < received.size(); i++) {
      assertThat(received.get(i) - received.get(i - 1)).isLessThanOrEqualTo(4);
    }
  }

  @Test
  void all_items_are_visited_page_by_page() {
    form(1);
    List<CompletableFuture<Long>> puts =
        IntStream.range(0, 2_500).mapToObj(i -> store(0).put("one/" + i, (long) i)).toList();
    puts.forEach(this::await);
    Set<Long> visited = new TreeSet<>();

    assertThat(await(store(2).forEach(item -> visited.add(item.value())))).isEqualTo(2_500);
    assertThat(visited).hasSize(2_500);
  }

  @Test
  void large_values_are_visited_a_few_at_a_time_even_after_small_ones() {
    form(1);
    String large = "k".repeat(100_000);
    IntStream.range(0, 20).forEach(i -> await(store(0).put("one/!" + i, 1L)));
    IntStream.range(0, 100).forEach(i -> await(store(0).put("one/" + i + large, 1L)));
    Map<Long, Integer> pages = new TreeMap<>();

    await(store(2).forEach(item -> pages.merge(simulation.nowNanos(), 1, Integer::sum)));

    assertThat(pages.values().stream().mapToInt(Integer::intValue).sum()).isEqualTo(120);
    assertThat(pages.values()).allMatch(items -> items <= 20 + 11);
  }

  @Test
  void a_store_may_be_formed_with_endless_patience() {
    await(store(0).form(ids.subList(0, 1), OPTIONS, ChronoUnit.FOREVER.getDuration()));

    assertThat(store(0).members()).hasSize(1);
  }

  @Test
  void a_closed_store_refuses_operations() {
    form(3);

    store(4).close();

    assertThatThrownBy(() -> await(store(4).put("a", 1L)))
        .hasCauseInstanceOf(RefusedException.class)
        .hasMessageContaining("store accounts is closed");
    assertThatThrownBy(() -> await(store(4).watch(WatchOptions.all(), event -> {}).begun()))
        .hasMessageContaining("store accounts is closed");
  }

  @Test
  void a_client_sends_nothing_to_shards_that_it_neither_uses_nor_watches() {
    try (ShardCluster small = new ShardCluster(1, 3).form(1, OPTIONS)) {
      ShardedStore<String, Long> client = small.client("client").service();
      List<StoreEvent<String, Long>> events = new ArrayList<>();
      small.await(client.put("a", 0L));
      small.await(client.watch(WatchOptions.key("a"), events::add).begun());
      long[] messages = {0};
      small.simulation.trace(
          line -> messages[0] += line.contains(" NETWORK ") && line.contains("client") ? 1 : 0);
      small.simulation.run(Duration.ofMinutes(1));
      long idle = messages[0];

      small.await(client.ready());
      client.watch(WatchOptions.all(), event -> {}).close();
      small.simulation.run(Duration.ofMinutes(5));
      messages[0] = 0;
      small.simulation.run(Duration.ofMinutes(1));

      assertThat(messages[0]).isLessThan(idle + OPTIONS.shards());
      small.await(client.put("b", 1L));
      small.await(client.put("a", 1L));
      small.simulation.run(Duration.ofSeconds(1));
      assertThat(events).hasSize(1);
    }
  }

  @Test
  void a_watch_of_several_groups_cannot_begin_at_an_index() {
    form(3);

    StoreWatch watch = store(0).watch(WatchOptions.prefix("ad").from(5), event -> {});

    assertThatThrownBy(() -> await(watch.begun()))
        .hasCauseInstanceOf(IllegalArgumentException.class)
        .hasMessageContaining("only a watch of one key or one group can begin at an index");
  }

  @Test
  void a_name_must_leave_room_for_the_numbers_of_shards() {
    Environment environment = nodes.get(4).environment();

    assertThatThrownBy(() ->
            ShardedStore.remote(environment, "a".repeat(59), item(), Codec.STRING, Codec.LONG))
        .hasMessage("name must have at most 58 characters, had 59");
  }

  @Test
  void an_item_with_other_data_is_not_mistaken_for_a_store_that_is_not_formed() {
    await(item().compareAndSet(0, Codec.STRING.encode("other data")));
    simulation.run(Duration.ofSeconds(1));

    assertThatThrownBy(() -> await(store(0).put("a", 1L)))
        .hasMessageContaining("the layout of store accounts cannot be read");
  }

  /** The item with the layout. */
  private AgreedValue<byte[]> item() {
    return ConsistentStore.remote(
            nodes.get(4).environment(), "agreed", ids.subList(0, 3), Codec.STRING, Codec.BYTES)
        .item("accounts");
  }

  @Test
  void a_wait_that_cannot_end_names_the_reason() {
    nodes.get(2).stop();
    assertThatThrownBy(
            () -> await(store(0).form(ids.subList(0, 3), OPTIONS, Duration.ofSeconds(-1))))
        .hasMessage("timeout must be more than 0, was PT-1S");
    form(2);

    assertThatThrownBy(() -> await(store(1).addMember(ids.get(2), Duration.ofSeconds(20))))
        .hasCauseInstanceOf(IndeterminateException.class)
        .hasMessageContaining("not done within PT20S: shards are still moving")
        .hasMessageContaining("no answer from [n2]");
    nodes.get(2).restart();
    await(store(1).removeMember(ids.get(0), LIMIT));

    assertThat(store(1).members()).containsExactly(ids.get(1), ids.get(2));
    await(store(2).put("a", 1L));
  }

  @Test
  void all_nodes_restart_with_their_data() {
    form(3);
    await(store(0).put("a", 1L));

    nodes.forEach(SimNode::stop);
    nodes.forEach(SimNode::restart);

    await(store(1).ready());
    assertThat(await(store(1).get("a")).orElseThrow().value()).isEqualTo(1);
  }

  private void form(int size) {
    cluster.form(size, OPTIONS);
  }

  private ShardedStore<String, Long> store(int node) {
    return cluster.store(node);
  }

  private <T> T await(CompletableFuture<T> future) {
    return cluster.await(future);
  }
}
