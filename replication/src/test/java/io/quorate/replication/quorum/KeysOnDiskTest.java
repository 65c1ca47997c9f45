package io.quorate.replication.quorum;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.sim.SimNode;
import io.quorate.partitioning.ConsistentHashRing;
import io.quorate.partitioning.Member;
import io.quorate.partitioning.RingOptions;
import io.quorate.replication.Versioned;
import io.quorate.replication.local.LocalOptions;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.time.Duration;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests a quorum store whose keys are on disk, on some of the nodes or on all. */
@Tag("slow")
class KeysOnDiskTest {
  private static final int KEYS = 600;

  /** So few bytes in memory that nearly all keys are in files. */
  private static QuorumOptions onDisk() {
    QuorumOptions options = QuorumCluster.options();
    LocalOptions local = options.local().withSnapshotEveryBytes(4_000);
    return options.withLocal(local).withOnDisk(true);
  }

  /** Keeps the keys of the first node in memory. */
  private static QuorumOptions mixed(Environment environment) {
    return environment.self().value().equals("n1") ? QuorumCluster.options() : onDisk();
  }

  private static QuorumCluster mixedCluster(long seed) {
    return new QuorumCluster(
            seed, 3, Placement.everywhere(1, QuorumCluster.ids(3)), KeysOnDiskTest::mixed)
        .ready();
  }

  private static void fill(QuorumCluster cluster, String value) {
    for (int i = 0; i < KEYS; i++) {
      cluster.put(i % 3, "k" + i, value + i, Consistency.QUORUM);
    }
  }

  private static long runs(QuorumCluster cluster, int node) {
    return cluster.nodes.get(node).disk().paths().stream()
        .filter(path -> path.contains("/run-"))
        .count();
  }

  private static void assertHeld(QuorumCluster cluster, int node, String value) {
    for (int i = 0; i < KEYS; i += 13) {
      assertThat(cluster.get(node, "k" + i, Consistency.ONE).value()).contains(value + i);
    }
  }

  @Test
  void a_lost_disk_is_filled_by_nodes_of_the_other_kind() {
    try (QuorumCluster cluster = mixedCluster(1)) {
      fill(cluster, "v");
      assertThat(runs(cluster, 0)).isZero();
      assertThat(runs(cluster, 1)).isPositive();
      for (int node = 0; node < 3; node++) {
        cluster.nodes.get(node).wipe();
        cluster.nodes.get(node).restart();
        cluster.ready();

        assertThat(cluster.status(node).keys()).isEqualTo(KEYS);
        assertHeld(cluster, node, "v");
      }
    }
  }

  @Test
  void replicas_of_both_kinds_find_their_differences() {
    try (QuorumCluster cluster = mixedCluster(2)) {
      fill(cluster, "old");
      for (int node = 0; node < 2; node++) {
        cluster.nodes.get(node).kill();
        int away = node;
        for (int i = 0; i < KEYS; i += 13) {
          cluster.put((away + 1) % 3, "k" + i, "new" + node + i, Consistency.QUORUM);
        }
        // Without hints, only the comparison can bring the new values.
        cluster.nodes.forEach(SimNode::crash);
        cluster.nodes.forEach(SimNode::restart);
        cluster.ready();
        cluster.run(20_000);

        for (int each = 0; each < 3; each++) {
          assertHeld(cluster, each, "new" + node);
        }
      }
    }
  }

  @Test
  void deleted_and_expired_keys_leave_the_disks() {
    try (QuorumCluster cluster = mixedCluster(3)) {
      WriteOptions brief =
          WriteOptions.at(Consistency.QUORUM).withTimeToLive(Duration.ofSeconds(1));
      fill(cluster, "v");
      for (int i = 0; i < KEYS; i++) {
        if (i % 2 == 0) {
          cluster.delete(i % 3, "k" + i, Consistency.QUORUM);
        } else {
          cluster.simulation.await(
              cluster.store(i % 3).put("k" + i, "v", brief), QuorumCluster.PATIENCE);
        }
      }
      cluster.run(180_000);

      for (int node = 0; node < 3; node++) {
        assertThat(cluster.status(node).keys()).isZero();
      }
    }
  }

  @Test
  void deletions_are_kept_on_disk_until_a_replica_that_is_down_has_them() {
    // With one set of replicas for all keys, the node would notice that it was away.
    Placement ring =
        Placement.of(
            ConsistentHashRing.of(
                Member.all(QuorumCluster.ids(4), NodeId::value),
                RingOptions.defaults().withReplicas(3)));
    try (QuorumCluster cluster = new QuorumCluster(8, 4, ring, onDisk()).ready()) {
      fill(cluster, "v");
      // Only replicas with tombstones record their syncs, which later deletions must not rely on.
      for (int i = 0; i < 20; i++) {
        cluster.delete(0, "earlier" + i, Consistency.QUORUM);
      }
      cluster.run(10_000);
      cluster.nodes.get(2).kill();
      for (int i = 0; i < KEYS; i++) {
        cluster.delete(i % 2, "k" + i, Consistency.QUORUM);
      }
      cluster.run(180_000);
      int kept = cluster.status(0).keys();
      assertThat(kept).isBetween(KEYS / 4, KEYS - 1);
      cluster.run(60_000);
      assertThat(cluster.status(0).keys()).isEqualTo(kept);
      cluster.nodes.get(2).restart();
      cluster.ready();
      cluster.run(30_000);

      for (int node = 0; node < 4; node++) {
        for (int i = 0; i < KEYS; i += 13) {
          assertThat(cluster.get(node, "k" + i, Consistency.ONE).value()).isEmpty();
        }
      }
    }
  }

  @Test
  void a_visit_and_a_backup_have_every_key() {
    try (QuorumCluster cluster = mixedCluster(4)) {
      fill(cluster, "v");
      Set<String> visited = new TreeSet<>();
      ByteArrayOutputStream backup = new ByteArrayOutputStream();

      cluster.simulation.await(
          cluster.store(1).forEach((key, value) -> visited.add(key)), Duration.ofMinutes(5));
      cluster.simulation.await(cluster.store(2).backup(backup), Duration.ofMinutes(5));

      assertThat(visited)
          .isEqualTo(IntStream.range(0, KEYS).mapToObj(i -> "k" + i).collect(Collectors.toSet()));
      try (QuorumCluster other = mixedCluster(5)) {
        other.simulation.await(
            other.store(1).restore(new ByteArrayInputStream(backup.toByteArray())),
            Duration.ofMinutes(5));
        assertHeld(other, 1, "v");
      }
    }
  }

  @Test
  void keys_move_between_nodes_of_both_kinds() {
    try (QuorumCluster cluster =
        QuorumCluster.changing(
            6, 4, Placement.everywhere(1, QuorumCluster.ids(3)), KeysOnDiskTest::mixed)) {
      cluster.ready();
      fill(cluster, "v");

      cluster.change(0, PlacementChange.replace(cluster.ids.get(0), cluster.ids.get(3)));
      cluster.run(30_000);

      assertHeld(cluster, 3, "v");
      assertThat(cluster.status(3).keys()).isEqualTo(KEYS);
      assertThat(cluster.status(0).keys()).isZero();
    }
  }

  @Test
  void each_write_of_a_burst_for_one_key_on_disk_is_newer_than_the_one_before() {
    try (QuorumCluster cluster = mixedCluster(7)) {
      fill(cluster, "v");
      CompletableFuture<?>[] puts =
          IntStream.range(0, 50)
              .mapToObj(i -> cluster.store(1).put("k1", "burst" + i))
              .toArray(CompletableFuture[]::new);
      cluster.simulation.await(CompletableFuture.allOf(puts), QuorumCluster.PATIENCE);

      Versioned<String> last = cluster.get(2, "k1", Consistency.QUORUM);
      assertThat(last.value()).contains("burst49");
    }
  }
}
