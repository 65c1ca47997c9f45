package io.quorate.replication.quorum;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.NodeId;
import io.quorate.partitioning.ConsistentHashRing;
import io.quorate.partitioning.Member;
import io.quorate.partitioning.RingOptions;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * One replica misses deletions for minutes. The other nodes purge the tombstones of keys that it
 * does not hold, so their floors pass tombstones that it still needs.
 */
@Tag("slow")
class MissedDeletionTest {
  private static final int KEYS = 100;
  private static final int MEMBERS = 5;
  private static final int STALE = 4;
  private static final int PURGE_MILLIS = 90_000;

  /** Five nodes with three copies of each key, and a spare node. */
  private static QuorumCluster cluster() {
    Placement ring =
        Placement.of(
            ConsistentHashRing.of(
                Member.all(QuorumCluster.ids(MEMBERS), NodeId::value),
                RingOptions.defaults().withReplicas(3)));
    return QuorumCluster.changing(1, MEMBERS + 1, ring, QuorumCluster.options()).ready();
  }

  private static List<String> present(QuorumCluster cluster) {
    return IntStream.range(0, KEYS)
        .mapToObj(i -> "k" + i)
        .filter(key -> cluster.get(0, key, Consistency.QUORUM).value().isPresent())
        .toList();
  }

  /** Writes and deletes all keys. The stale replica has no room for their tombstones. */
  private static void deleteBesideAFullDisk(QuorumCluster cluster) {
    IntStream.range(0, KEYS).forEach(i -> cluster.put(0, "k" + i, "old", Consistency.ALL));
    cluster.run(5_000);
    cluster.nodes.get(STALE).disk().freeBytes(0);
    // These tombstones use up the reserve for deletions.
    for (int i = 0; i < 2_000; i++) {
      cluster.delete(0, i + "x".repeat(500), Consistency.QUORUM);
    }
    IntStream.range(0, KEYS).forEach(i -> cluster.delete(0, "k" + i, Consistency.QUORUM));
    cluster.run(PURGE_MILLIS);
  }

  @Test
  void keys_stay_deleted_while_a_node_is_removed() {
    try (QuorumCluster cluster = cluster()) {
      deleteBesideAFullDisk(cluster);
      int before = cluster.status(0).keys();

      var moved = cluster.store(0).change(PlacementChange.remove(cluster.ids.get(3)));
      cluster.run(30_000);
      assertThat(cluster.status(0).keys()).as("tombstones").isGreaterThan(before + KEYS);
      assertThat(present(cluster)).as("during the move").isEmpty();

      cluster.nodes.get(STALE).disk().restoreCapacity();
      cluster.simulation.await(moved, QuorumCluster.PATIENCE);
      cluster.run(30_000);
      assertThat(present(cluster)).isEmpty();
    }
  }

  @Test
  void an_added_node_receives_the_tombstones() {
    try (QuorumCluster cluster = cluster()) {
      deleteBesideAFullDisk(cluster);

      cluster.change(0, PlacementChange.add(cluster.ids.get(MEMBERS)));

      assertThat(cluster.status(MEMBERS).keys()).isGreaterThan(KEYS);
      assertThat(present(cluster)).isEmpty();
    }
  }

  @Test
  void a_new_disk_receives_the_tombstones() {
    try (QuorumCluster cluster = cluster()) {
      deleteBesideAFullDisk(cluster);
      int tombstones = cluster.status(3).keys();

      cluster.nodes.get(3).wipe();
      cluster.nodes.get(3).restart();
      cluster.ready();

      assertThat(cluster.status(3).keys()).isEqualTo(tombstones).isGreaterThan(KEYS);
      assertThat(present(cluster)).isEmpty();
    }
  }
}
