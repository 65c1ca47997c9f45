package io.quorate.cli;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.election.DistributedLock;
import io.quorate.consensus.raft.Configuration;
import io.quorate.core.NodeId;
import io.quorate.replication.quorum.Consistency;
import io.quorate.replication.quorum.QuorumStore;
import io.quorate.replication.quorum.WriteOptions;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Recovers simulated clusters that have lost disks or nodes. */
class RecoveryTest {
  private static long token(Simulated cluster, int node) {
    DistributedLock lock = cluster.on(node).cluster().coordination().lock("billing");
    try (DistributedLock.Held held =
        cluster.await(lock.acquire(Duration.ofMinutes(1))).orElseThrow()) {
      return held.fencingToken();
    }
  }

  private static void recover(Simulated cluster, int node) {
    cluster.quorate("recover n" + node + " --execute").text();
    cluster.node(node).restart();
    cluster.run(20);
  }

  @Test
  void recover_leaves_groups_alone_whose_majority_answers() {
    try (Simulated cluster = new Simulated(1, 3)) {
      cluster.node(3).stop();
      cluster.await(cluster.on(1).prices().put("mug", 300L));
      recover(cluster, 3);
      assertThat(cluster.quorate("doctor").text()).contains("No problems");
      assertThat(cluster.await(cluster.on(3).prices().get("mug")).orElseThrow().value())
          .isEqualTo(300);
    }
  }

  @Test
  void a_forced_log_begins_at_the_present_time_so_that_tokens_rise() {
    try (Simulated cluster = new Simulated(1, 3)) {
      long before = token(cluster, 1);
      cluster.node(2).wipe();
      cluster.node(3).wipe();
      cluster.run(60);
      cluster.await(
          cluster
              .on(1)
              .cluster()
              .coordination()
              .node()
              .unsafeForceMembers(Configuration.of(List.of(NodeId.of("n1")), List.of())));
      // The lost majority could have written 10,000 entries in each millisecond.
      assertThat(token(cluster, 1)).isGreaterThan(before + 10_000L * 60_000);
    }
  }

  @Test
  void dead_nodes_that_held_most_replicas_of_some_keys_are_removed_by_the_remedies_of_doctor() {
    try (Simulated cluster = new Simulated(1, 7)) {
      QuorumStore<String, String> profiles = cluster.await(cluster.on(1).profiles());
      for (int key = 0; key < 50; key++) {
        cluster.await(profiles.put("k" + key, "v", WriteOptions.at(Consistency.ALL)));
      }
      cluster.node(6).wipe();
      cluster.node(7).wipe();
      cluster.run(10);

      cluster.quorate("remove n7 --patience=20s --execute").text(Main.UNKNOWN);
      assertThat(cluster.quorate("doctor").text(Main.NO))
          .contains("quorate accept-loss profiles --execute");
      assertThat(cluster.quorate("accept-loss profiles --execute").text())
          .contains("without n6, n7");
      cluster.quorate("remove n6 --patience=2m --execute").text();
      assertThat(cluster.quorate("doctor").text()).contains("No problems on 5 nodes");
      assertThat(cluster.await(profiles.count())).isEqualTo(50);
    }
  }
}
