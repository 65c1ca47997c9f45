package io.quorate.consensus.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.sharded.ShardedStore;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.core.NodeId;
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
  void a_later_write_does_not_fulfil_the_condition_of_an_earlier_one_in_a_shard() {
    ShardedStore<String, byte[]> files = nodes.files("a");
    nodes.await(CompletableFuture.allOf(files.delete("log"), files.put("log", new byte[1])));
    assertThat(nodes.await(files.get("log"))).isPresent();

    nodes.await(
        CompletableFuture.allOf(files.putIfAbsent("log", new byte[2]), files.delete("log")));
    assertThat(nodes.await(files.get("log"))).isEmpty();
  }
}
