package io.quorate.examples.stores;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.core.codec.Codec;
import io.quorate.replication.checkpoint.CheckpointStore;
import io.quorate.replication.checkpoint.SaveProgress;
import io.quorate.replication.checkpoint.ShardSource;
import io.quorate.replication.quorum.Consistency;
import io.quorate.replication.quorum.QuorumStore;
import io.quorate.replication.quorum.ReadOptions;
import io.quorate.replication.quorum.WriteOptions;
import java.io.OutputStream;
import java.time.Duration;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Function;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Bulk calls and leftovers of stores in three regions. */
@Tag("slow")
class DistantStoresTest {
  private static <T> Fleet<T> distant(String initialMembers, Function<Cluster, T> open) {
    Fleet<T> fleet = new Fleet<>(1, initialMembers, open).ready();
    spread(fleet);
    fleet.run(20);
    return fleet;
  }

  private static void spread(Fleet<?> fleet) {
    fleet
        .sim
        .network()
        .roundTrip("eu", "us", Duration.ofMillis(80))
        .roundTrip("us", "ap", Duration.ofMillis(150))
        .roundTrip("eu", "ap", Duration.ofMillis(220));
  }

  private static QuorumStore<String, byte[]> quorum(Cluster cluster) {
    return QuorumStore.open(cluster, "images", Codec.STRING, Codec.BYTES);
  }

  private static Map<String, byte[]> items(int count, int bytes) {
    Map<String, byte[]> items = new TreeMap<>();
    IntStream.range(0, count).forEach(i -> items.put("item-" + i, new byte[bytes]));
    return items;
  }

  @Test
  void bulk_calls_of_large_values_succeed_on_narrow_links_and_cause_no_election() {
    try (var fleet = distant("eu-1 us-1 ap-1", DistantStoresTest::quorum)) {
      fleet.sim.network().bandwidth(100_000_000);
      long term = fleet.cluster("eu-1").coordination().node().status().term();
      Map<String, byte[]> images = items(60, 500_000);

      fleet.await(fleet.on("eu-1").putAll(images));
      fleet.run(15);
      var read = fleet.on("ap-1").getAll(images.keySet(), ReadOptions.at(Consistency.ALL));

      assertThat(fleet.await(read).values()).hasSize(60).allMatch(its -> its.value().isPresent());
      assertThat(fleet.cluster("eu-1").coordination().node().status().term()).isEqualTo(term);
    }
  }

  @Test
  void a_backup_that_reads_from_other_regions_uses_half_of_a_link() {
    try (var fleet = distant("eu-1 eu-2 us-1 us-2 ap-1 ap-2", DistantStoresTest::quorum)) {
      fleet.await(fleet.on("eu-1").putAll(items(2_000, 10_000), WriteOptions.at(Consistency.ALL)));
      fleet.sim.network().bandwidth(10_000_000);
      long beganNanos = fleet.sim.nowNanos();

      assertThat(fleet.await(fleet.on("ap-1").backup(OutputStream.nullOutputStream())))
          .isEqualTo(2_000);

      // Half of the values are on another node: 10 MB, for which the link needs 8 s.
      assertThat(Duration.ofNanos(fleet.sim.nowNanos() - beganNanos))
          .isLessThan(Duration.ofSeconds(16));
    }
  }

  @Test
  void a_new_store_opens_in_few_round_trips_and_survives_a_crash_right_afterwards() {
    try (var fleet = new Fleet<>(1, "eu-1 eu-2 us-1 us-2 ap-1 ap-2", DistantStoresTest::quorum)) {
      spread(fleet);
      fleet.await(fleet.on("ap-1").status());
      assertThat(Duration.ofNanos(fleet.sim.nowNanos())).isLessThan(Duration.ofMillis(6_500));

      fleet.node("ap-1").crash();
      fleet.run(3);
      fleet.node("ap-1").restart();

      assertThat(fleet.succeeds(fleet.on("eu-1").putAll(items(40, 10)))).isTrue();
    }
  }

  @Test
  void a_slow_region_skips_outdated_checkpoints() {
    try (var fleet = distant("eu-1 us-1 ap-1", cluster -> CheckpointStore.open(cluster, "model"))) {
      fleet.sim.network().bandwidth("eu", "ap", 1_000_000);
      CheckpointStore store = fleet.on("eu-1");
      for (int step = 1; step <= 20; step++) {
        Map<String, ShardSource> shards = Map.of("weights", ShardSource.of(new byte[1_000_000]));
        fleet.await(store.save(step, Map.of(), shards, SaveProgress.NONE));
        fleet.run(2);
        fleet.await(store.collect());
      }

      // The three newest, which include the pending one, and the one that is being copied.
      assertThat(fleet.await(store.list())).hasSizeLessThanOrEqualTo(4);
    }
  }

  @Test
  void an_emptied_store_gives_its_disk_back() {
    try (var fleet = new Fleet<>(1, "a", DistantStoresTest::quorum).ready()) {
      long before = fleet.node("a").disk().usedBytes();
      for (int round = 0; round < 22; round++) {
        fleet.await(fleet.on("a").putAll(items(120, 50_000)));
      }
      items(120, 0).keySet().forEach(key -> fleet.await(fleet.on("a").delete(key)));
      fleet.run(120);

      assertThat(fleet.node("a").disk().usedBytes() - before).isLessThanOrEqualTo(64 << 20);
    }
  }
}
