package io.quorate.consensus.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.coordination.Coordination;
import io.quorate.consensus.sharded.ShardedStore;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.codec.Codec;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Writes of one thread to one key that do not wait for each other. */
class WriteOrderTest {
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
  void the_puts_of_a_remote_client_keep_their_order_when_the_leader_changes(boolean orderly) {
    String leader = nodes.leader();
    ConsistentStore<String, Long> store = nodes.remotePrices("web");
    nodes.await(store.put("position", 0L));
    List<CompletableFuture<Long>> puts = new ArrayList<>();
    for (long position = 1; position <= 1_500; position++) {
      puts.add(store.put("position", position));
      nodes.simulation.run(Duration.ofMillis(1));
      if (position == 300 && orderly) {
        nodes.on(leader).coordination().node().resign();
      } else if (position == 300) {
        nodes.simulation.network().isolate(NodeId.of(leader));
      }
    }

    assertThat(puts.stream().map(nodes::await).toList()).isSorted();
  }

  @Test
  void the_puts_of_a_remote_client_keep_their_order_when_the_leaders_disk_falls_behind() {
    // A leader with other voters would hand over.
    try (Nodes single = new Nodes(1, "a")) {
      single.run("a");
      ConsistentStore<String, Long> store = single.remotePrices("web");
      single.await(store.put("position", 0L));
      List<ConsistentStore<String, byte[]>> uploaders = new ArrayList<>();
      for (int i = 0; i < 24; i++) {
        Environment client = single.simulation.environment(NodeId.of("uploader" + i));
        uploaders.add(
            Coordination.remote(client, List.of(NodeId.of("a")))
                .store("bulk", Codec.STRING, Codec.BYTES));
      }
      uploaders.forEach(bulk -> single.await(bulk.put("file", new byte[1])));
      single.zone("near", "a");
      single.zone("far", "web");
      single.simulation.network().roundTrip("near", "far", Duration.ofMillis(200));
      List<CompletableFuture<Long>> puts = new ArrayList<>();
      for (long position = 1; position <= 2_500; position++) {
        puts.add(store.put("position", position));
        single.simulation.run(Duration.ofMillis(1));
        if (position == 1_800) {
          single.node("a").disk().stall(Duration.ofMillis(100));
          uploaders.forEach(bulk -> bulk.put("file", new byte[1_000_000]));
        }
      }

      assertThat(puts.stream().map(single::await).toList()).isSorted();
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void puts_keep_their_order_when_a_full_disk_gets_room_again(boolean remote) {
    ConsistentStore<String, Long> store = storeOnFullDisks(remote);
    List<CompletableFuture<Long>> puts = new ArrayList<>();
    for (long position = 1; position <= 3_000; position++) {
      puts.add(store.put("position", position));
      nodes.simulation.run(Duration.ofMillis(1));
      if (position == 300) {
        freeDisks();
      }
    }

    assertThat(puts.stream().map(nodes::await).toList()).isSorted();
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void a_put_that_a_full_disk_has_refused_does_not_undo_a_later_deletion(boolean remote) {
    ConsistentStore<String, Long> store = storeOnFullDisks(remote);
    CompletableFuture<Long> overtaken = store.put("position", 1L);
    CompletableFuture<Long> other = store.put("other", 1L);
    nodes.await(store.delete("position"));
    freeDisks();

    assertThat(nodes.succeeds(other)).isTrue();
    assertThat(nodes.succeeds(overtaken)).isFalse();
    assertThat(nodes.await(store.get("position"))).isEmpty();
  }

  @Test
  void an_unanswered_put_does_not_undo_a_later_deletion_on_a_new_leader_without_room() {
    ConsistentStore<String, Long> store = storeOnFullDisks(true);
    nodes.await(store.get("position"));
    nodes.simulation.network().isolate(NodeId.of(nodes.leader()));

    CompletableFuture<Long> overtaken = store.put("position", 1L);
    nodes.await(store.delete("position"));
    freeDisks();
    nodes.pass(6);

    assertThat(nodes.succeeds(overtaken)).isFalse();
    assertThat(nodes.await(store.get("position"))).isEmpty();
  }

  /** Returns the store of a client or a follower, 40 ms from the leader. */
  private ConsistentStore<String, Long> storeOnFullDisks(boolean remote) {
    String writer = remote ? "web" : nodes.follower();
    ConsistentStore<String, Long> store = remote ? nodes.remotePrices("web") : nodes.prices(writer);
    nodes.await(store.put("position", 0L));
    nodes.zone("near", "a", "b", "c");
    nodes.zone("far", writer);
    nodes.simulation.network().roundTrip("near", "far", Duration.ofMillis(40));
    List.of("a", "b", "c").forEach(name -> nodes.node(name).disk().freeBytes(0));
    ConsistentStore<String, byte[]> bulk = nodes.on("a").store("bulk", Codec.STRING, Codec.BYTES);
    for (int i = 0; nodes.succeeds(bulk.put("file" + i, new byte[100_000])); i++) {
      assertThat(i).isLessThan(1_000);
    }
    return store;
  }

  private void freeDisks() {
    List.of("a", "b", "c").forEach(name -> nodes.node(name).disk().freeBytes(1L << 40));
  }

  @Test
  void puts_keep_their_order_when_their_session_has_expired() {
    ConsistentStore<String, Long> store = nodes.remotePrices("web");
    nodes.await(store.put("position", 0L));
    nodes.pass(3_700);
    nodes.await(nodes.prices("a").put("other", 0L));
    nodes.zone("near", "a", "b", "c");
    nodes.zone("far", "web");
    nodes.simulation.network().roundTrip("near", "far", Duration.ofMillis(40));
    List<CompletableFuture<Long>> puts = new ArrayList<>();
    for (long position = 1; position <= 200; position++) {
      puts.add(store.put("position", position));
      nodes.simulation.run(Duration.ofMillis(1));
    }

    assertThat(puts.stream().map(nodes::await).toList()).isSorted();
  }

  @Test
  void conditional_writes_to_a_sharded_key_wait_beyond_the_timeout_while_their_line_advances() {
    List<CompletableFuture<?>> writes = writeOneKeyOverSlowLinks(150);
    long startNanos = nodes.simulation.nowNanos();

    assertThat(writes).allMatch(nodes::succeeds);
    assertThat(Duration.ofNanos(nodes.simulation.nowNanos() - startNanos))
        .isGreaterThan(Duration.ofSeconds(6));
  }

  @Test
  void a_write_to_a_sharded_key_is_refused_after_a_minute_in_line() {
    List<CompletableFuture<?>> writes = writeOneKeyOverSlowLinks(1_500);
    nodes.pass(62);

    assertThat(writes.get(1_499))
        .failsWithin(Duration.ZERO)
        .withThrowableThat()
        .withCauseInstanceOf(RefusedException.class)
        .withMessageContaining("earlier writes of the key took too long");
  }

  private List<CompletableFuture<?>> writeOneKeyOverSlowLinks(int count) {
    ShardedStore<String, byte[]> files = nodes.files("a");
    nodes.await(files.put("log", new byte[1]));
    List.of("a", "b", "c").forEach(name -> nodes.zone(name, name));
    Duration trip = Duration.ofMillis(50);
    nodes
        .simulation
        .network()
        .roundTrip("a", "b", trip)
        .roundTrip("a", "c", trip)
        .roundTrip("b", "c", trip);
    List<CompletableFuture<?>> writes = new ArrayList<>();
    for (int i = 0; i < count; i++) {
      writes.add(i % 2 == 0 ? files.delete("log") : files.putIfAbsent("log", new byte[2]));
    }
    return writes;
  }

  @Test
  void a_later_write_does_not_fulfil_the_condition_of_an_earlier_one_in_a_shard() {
    ShardedStore<String, byte[]> files = nodes.files("a");
    nodes.await(CompletableFuture.allOf(files.delete("log"), files.put("log", new byte[1])));
    assertThat(nodes.await(files.get("log"))).isPresent();

    nodes.await(
        CompletableFuture.allOf(files.putIfAbsent("log", new byte[2]), files.delete("log")));
    assertThat(nodes.await(files.get("log"))).isEmpty();
  }
}
