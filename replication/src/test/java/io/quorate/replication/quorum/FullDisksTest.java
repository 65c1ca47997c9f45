package io.quorate.replication.quorum;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.Environment;
import io.quorate.core.MemoryBudget;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests a quorum store whose disks all become full. */
class FullDisksTest {
  private static final String VALUE = "v".repeat(1_000);
  private static final int CAPACITY_BYTES = 1_500_000;

  private static QuorumCluster cluster(boolean onDisk) {
    QuorumOptions usual = QuorumCluster.options().withOnDisk(onDisk);
    QuorumOptions options = usual.withLocal(usual.local().withSegmentBytes(16 << 10));
    QuorumCluster cluster =
        new QuorumCluster(1, 3, Placement.everywhere(1, QuorumCluster.ids(3)), node -> options)
            .ready();
    cluster.nodes.forEach(node -> node.disk().capacityBytes(CAPACITY_BYTES));
    return cluster;
  }

  private static boolean tryPut(QuorumCluster cluster, String key) {
    CompletableFuture<?> put = cluster.store(0).put(key, VALUE);
    cluster.simulation.runUntil(put::isDone, QuorumCluster.PATIENCE);
    return !put.isCompletedExceptionally();
  }

  /** A second attempt is needed if the index and a merge use the reserve at that moment. */
  private static void delete(QuorumCluster cluster, String key) {
    CompletableFuture<?> first = cluster.store(0).delete(key);
    cluster.simulation.runUntil(first::isDone, QuorumCluster.PATIENCE);
    if (first.isCompletedExceptionally()) {
      cluster.run(3_000);
      cluster.delete(0, key, Consistency.QUORUM);
    }
  }

  /** Writes new keys until that fails even after a pause, and returns their number. */
  private static int fill(QuorumCluster cluster) {
    int keys = 0;
    for (int failures = 0; failures < 3; ) {
      if (tryPut(cluster, "k" + keys)) {
        keys++;
        failures = 0;
      } else {
        failures++;
        cluster.run(3_000);
      }
    }
    return keys;
  }

  @Tag("slow")
  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void deleting_a_tenth_of_the_keys_makes_room_for_new_ones(boolean onDisk) {
    try (QuorumCluster cluster = cluster(onDisk)) {
      int keys = fill(cluster);

      for (int i = keys - keys / 10; i < keys; i++) {
        delete(cluster, "k" + i);
      }
      cluster.run(10_000);

      assertThat(tryPut(cluster, "new")).isTrue();
      for (int i = 0; i < keys - keys / 10; i++) {
        assertThat(cluster.get(i % 3, "k" + i, Consistency.QUORUM).value()).contains(VALUE);
      }
    }
  }

  @Test
  void expired_values_leave_a_full_disk_that_has_missed_some_of_them() {
    try (QuorumCluster cluster = cluster(false)) {
      cluster.nodes.get(2).disk().capacityBytes(CAPACITY_BYTES / 2);
      WriteOptions brief =
          WriteOptions.at(Consistency.QUORUM).withTimeToLive(Duration.ofSeconds(30));
      for (int i = 0; i < 1_000; i++) {
        cluster.simulation.await(
            cluster.store(0).put("k" + i, VALUE, brief), QuorumCluster.PATIENCE);
      }
      assertThat(cluster.status(2).writable()).isFalse();

      cluster.run(180_000);

      assertThat(cluster.status(2).writable()).isTrue();
      assertThat(cluster.status(0).keys()).isZero();
    }
  }

  /** It cannot finish a comparison before it has room, so it relies on its peers' floors. */
  @Test
  void a_node_whose_memory_is_full_of_expired_keys_recovers_after_an_absence() {
    Function<Environment, QuorumOptions> small =
        environment -> {
          MemoryBudget.limit(environment, 200_000);
          return QuorumCluster.options();
        };
    Placement all = Placement.everywhere(1, QuorumCluster.ids(3));
    try (QuorumCluster cluster = new QuorumCluster(1, 3, all, small).ready()) {
      WriteOptions brief = WriteOptions.at(Consistency.ALL).withTimeToLive(Duration.ofSeconds(60));
      for (int i = 0; i < 1_200; i++) {
        cluster.simulation.await(cluster.store(0).put("k" + i, "v", brief), QuorumCluster.PATIENCE);
      }
      cluster.run(5_000);
      cluster.nodes.get(2).kill();
      cluster.run(150_000);
      for (int i = 0; i < 700; i++) {
        cluster.put(0, "new" + i, "v", Consistency.QUORUM);
      }

      cluster.nodes.get(2).restart();
      cluster.run(60_000);

      assertThat(cluster.status(2).keys()).isEqualTo(700);
    }
  }

  @Test
  void overwrites_are_never_refused_although_the_values_fill_half_of_the_disk() {
    try (QuorumCluster cluster = cluster(false)) {
      for (int i = 0; i < 3_000; i++) {
        assertThat(tryPut(cluster, "k" + i % 750)).as("put %d", i).isTrue();
        cluster.run(2);
      }
    }
  }

  @Tag("slow")
  @Test
  void a_full_disk_is_not_merged_again_and_again() {
    try (QuorumCluster cluster = cluster(false)) {
      fill(cluster);
      cluster.run(30_000);
      var files = cluster.nodes.get(0).disk().paths();

      cluster.run(30_000);

      assertThat(cluster.nodes.get(0).disk().paths())
          .containsAll(files.stream().filter(path -> path.contains("segment-")).toList());
    }
  }

  @Test
  void a_missing_key_is_reported_while_a_write_of_another_key_waits_for_room() {
    try (QuorumCluster cluster = cluster(false)) {
      cluster.put(0, "first", VALUE, Consistency.ALL);
      cluster.nodes.forEach(node -> node.disk().freeBytes(0));
      cluster.store(0).put("large", VALUE.repeat(100));
      cluster.simulation.run(Duration.ofSeconds(5));

      assertThat(cluster.get(1, "missing", Consistency.QUORUM).value()).isEmpty();
    }
  }
}
