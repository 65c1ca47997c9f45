package io.quorate.examples.overload;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.cluster.ClusterOptions;
import io.quorate.consensus.sharded.ShardOptions;
import io.quorate.consensus.sharded.ShardedStore;
import io.quorate.core.NodeId;
import io.quorate.core.codec.Codec;
import io.quorate.core.sim.SimCluster;
import io.quorate.core.sim.Simulation;
import io.quorate.core.sim.SimulationOptions;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** A sharded store on three nodes, each of which has a replica of every shard. */
class OwnReplicaReadsTest {
  private static final Duration LIMIT = Duration.ofMinutes(1);
  private static final byte[] VALUE = new byte[200_000];
  private static final int KEYS = 12;

  private final Simulation sim = Simulation.of(SimulationOptions.seeded(1).withBuggify(false));
  private final List<NodeId> ids = Stream.of("a", "b", "c").map(NodeId::of).toList();
  private final List<ShardedStore<String, byte[]>> stores = new ArrayList<>();

  @BeforeEach
  void start() {
    String members = SimCluster.addresses(ids);
    List<Cluster> clusters = new ArrayList<>();
    for (NodeId id : ids) {
      Cluster cluster =
          sim.node(id, node -> Cluster.open(node, ClusterOptions.of(id.value(), members)))
              .service();
      clusters.add(cluster);
      stores.add(cluster.sharded("s", Codec.STRING, Codec.BYTES, ShardOptions.forNodes(1)));
    }
    clusters.forEach(cluster -> await(cluster.ready()));
    for (int i = 0; i < KEYS; i++) {
      await(stores.get(0).put("k" + i, VALUE));
    }
    // The first answers reveal the size of the values.
    stores.forEach(this::bytesForReadingAll);
  }

  @AfterEach
  void close() {
    sim.close();
  }

  @Test
  void large_values_cross_no_link() {
    assertThat(stores).allMatch(store -> bytesForReadingAll(store) < VALUE.length);
  }

  @Test
  void a_replica_that_has_failed_is_used_again() {
    sim.network().clog(ids.get(0), ids.get(1), Duration.ofSeconds(3));
    sim.network().clog(ids.get(0), ids.get(2), Duration.ofSeconds(3));
    List<CompletableFuture<?>> reads = new ArrayList<>();
    for (int i = 0; i < KEYS; i++) {
      reads.add(stores.get(0).get("k" + i));
    }
    sim.run(Duration.ofSeconds(10));

    assertThat(reads).allMatch(CompletableFuture::isDone);
    assertThat(bytesForReadingAll(stores.get(0))).isLessThan(VALUE.length);
  }

  private long bytesForReadingAll(ShardedStore<String, byte[]> store) {
    long before = sim.network().sentBytes();
    for (int i = 0; i < KEYS; i++) {
      assertThat(await(store.get("k" + i)).orElseThrow().value()).hasSameSizeAs(VALUE);
    }
    return sim.network().sentBytes() - before;
  }

  private <T> T await(CompletableFuture<T> call) {
    return sim.await(call, LIMIT);
  }
}
