package io.quorate.consensus.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.consensus.store.ConsistentStore;
import io.quorate.consensus.store.StoreEvent;
import io.quorate.consensus.store.StoreWatch;
import io.quorate.consensus.store.WatchOptions;
import io.quorate.core.NodeId;
import io.quorate.core.codec.Codec;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The first events of a watch. */
class WatchStartTest {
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

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void a_distant_watch_reports_a_write_right_after_its_call_and_no_old_one(boolean remote) {
    String leader = nodes.leader();
    String watcher = remote ? "web" : nodes.follower();
    ConsistentStore<String, Long> store =
        remote ? nodes.remotePrices("web") : nodes.prices(watcher);
    nodes.zone("near", "a", "b", "c");
    nodes.zone("far", watcher);
    nodes.simulation.network().roundTrip("near", "far", Duration.ofMillis(40));
    // More moments than a replica remembers.
    for (long old = 0; old < 200; old++) {
      nodes.await(nodes.prices(leader).put("mug", old));
      nodes.simulation.run(Duration.ofMillis(5));
    }
    nodes.pass(2);

    List<StoreEvent<String, Long>> events = new ArrayList<>();
    store.watch(WatchOptions.all(), events::add);
    long version = nodes.await(nodes.prices(leader).put("mug", 250L));
    nodes.pass(2);

    assertThat(events).containsExactly(new StoreEvent.Put<>("mug", 250L, version));
  }

  @Test
  void a_watch_on_a_starting_node_misses_nothing_and_does_not_repeat_the_log() {
    nodes.await(nodes.prices("a").put("old", 1L));
    nodes.pass(60);
    nodes.node("c").crash();
    nodes.await(nodes.prices("a").put("other", 1L));
    nodes.pass(60);
    Map<String, Long> seen = new TreeMap<>();
    List<byte[]> files = new ArrayList<>();
    nodes.application =
        cluster -> {
          nodes.openFiles(cluster);
          cluster
              .store("prices", Codec.STRING, Codec.LONG)
              .watch(WatchOptions.all(), event -> event.applyTo(seen));
          nodes
              .files("c")
              .watch(
                  WatchOptions.all(),
                  event -> files.add(((StoreEvent.Put<String, byte[]>) event).value()));
        };
    nodes.simulation.network().isolate(NodeId.of("c"));
    nodes.start("c");
    nodes.pass(1);
    nodes.await(nodes.prices("a").put("new", 2L));
    nodes.await(nodes.files("a").put("new", new byte[1]));
    nodes.simulation.network().heal();
    nodes.pass(10);

    assertThat(seen).isEqualTo(Map.of("new", 2L));
    assertThat(files).hasSize(1);
  }

  @Test
  void watches_of_members_that_all_restart_report_no_write_of_their_former_lives() {
    for (long job = 0; job < 20; job++) {
      nodes.await(nodes.prices("a").put("old" + job, job));
      nodes.await(nodes.files("a").put("old" + job, new byte[1]));
    }
    nodes.pass(60);
    List<String> members = List.of("a", "b", "c");
    members.forEach(name -> nodes.node(name).crash());
    List<String> keys = new ArrayList<>();
    List<String> files = new ArrayList<>();
    for (String name : members) {
      nodes.application =
          cluster -> {
            nodes.openFiles(cluster);
            cluster
                .store("prices", Codec.STRING, Codec.LONG)
                .watch(WatchOptions.all(), event -> keys.add(keyOf(event)));
            nodes.files(name).watch(WatchOptions.all(), event -> files.add(keyOf(event)));
          };
      nodes.start(name);
      nodes.pass(20);
    }
    nodes.await(nodes.prices("a").put("new", 1L));
    nodes.await(nodes.files("a").put("new", new byte[1]));
    nodes.pass(1);

    assertThat(keys).containsExactly("new", "new", "new");
    // Shards are read from other processes, which cannot date their files.
    assertThat(files).containsOnly("gap", "new").endsWith("new", "new", "new");
  }

  private static String keyOf(StoreEvent<String, ?> event) {
    return event instanceof StoreEvent.Put<String, ?> put ? put.key() : "gap";
  }

  @Test
  void a_copy_is_complete_when_ready_and_loses_a_key_that_was_deleted_during_a_gap() {
    ConsistentStore<String, Long> writer = nodes.prices(nodes.leader());
    nodes.await(writer.put("mug", 1L));
    nodes.await(writer.put("tea", 2L));
    Map<String, Long> copy = new TreeMap<>();
    List<StoreEvent<String, Long>> events = new ArrayList<>();
    StoreWatch watch =
        nodes
            .remotePrices("web")
            .watch(
                WatchOptions.<String>all().withPresentValues(),
                event -> {
                  events.add(event);
                  event.applyTo(copy);
                });
    nodes.await(watch.ready());
    assertThat(copy).isEqualTo(Map.of("mug", 1L, "tea", 2L));

    nodes.simulation.network().isolate(NodeId.of("web"));
    nodes.pass(30);
    nodes.await(writer.delete("mug"));
    ConsistentStore<String, byte[]> other = nodes.on("a").store("other", Codec.STRING, Codec.BYTES);
    for (int i = 0; i < 10; i++) {
      nodes.await(other.put("large", new byte[1 << 20]));
    }
    nodes.simulation.network().heal();
    nodes.pass(30);
    nodes.await(writer.put("pot", 3L));
    nodes.pass(1);

    assertThat(events).hasAtLeastOneElementOfType(StoreEvent.Gap.class);
    assertThat(copy).isEqualTo(Map.of("tea", 2L, "pot", 3L));
  }

  @Test
  void a_copy_of_a_sharded_store_has_the_values_of_all_shards_and_their_changes() {
    for (int i = 0; i < 20; i++) {
      nodes.await(nodes.files("a").put("file" + i, new byte[i]));
    }
    Map<String, byte[]> copy = new TreeMap<>();
    StoreWatch watch =
        nodes
            .files("b")
            .watch(WatchOptions.<String>all().withPresentValues(), event -> event.applyTo(copy));
    nodes.await(watch.ready());
    assertThat(copy).hasSize(20);

    nodes.await(nodes.files("a").delete("file7"));
    nodes.pass(1);
    assertThat(copy).hasSize(19).doesNotContainKey("file7");
  }

  @Test
  void present_values_exclude_an_index() {
    assertThatThrownBy(() -> WatchOptions.all().from(7).withPresentValues())
        .hasMessage("a watch with the present values takes no fromIndex, was 7");
  }
}
