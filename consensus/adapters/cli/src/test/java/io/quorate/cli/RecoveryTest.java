package io.quorate.cli;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.election.DistributedLock;
import io.quorate.consensus.raft.Configuration;
import io.quorate.core.NodeId;
import io.quorate.core.codec.Codec;
import io.quorate.replication.eventual.EventualStore;
import io.quorate.replication.quorum.Consistency;
import io.quorate.replication.quorum.QuorumStore;
import io.quorate.replication.quorum.WriteOptions;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Recovers simulated clusters that have lost disks or nodes. */
@Tag("slow")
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

  @Test
  void remove_names_a_node_that_falls_silent_before_its_hand_over() {
    Map<String, EventualStore<String, Long>> clicks = new TreeMap<>();
    Consumer<Cluster> opening =
        node ->
            clicks.put(
                node.environment().self().value(),
                EventualStore.open(node, "clicks", Codec.STRING, Codec.LONG));
    try (Simulated cluster = new Simulated(5, 4, opening)) {
      List<NodeId> others = Stream.of("n1", "n2", "n3").map(NodeId::of).toList();
      cluster.simulation.at(
          Duration.ofMillis(200),
          () -> {
            cluster.simulation.network().partition(List.of(NodeId.of("n4")), others);
            clicks.get("n4").put("ada", 1L);
          });

      assertThat(cluster.quorate("remove n4 --execute").text(Main.NO))
          .contains("n4 did not answer", "add n4 again");

      cluster.simulation.network().heal();
      cluster.run(30);
      cluster.quorate("add n4 --execute").text();
      assertThat(cluster.quorate("remove n4 --execute").text()).contains("Done.");
      cluster.node(4).wipe();
      cluster.await(clicks.get("n1").repair());
      assertThat(cluster.await(clicks.get("n1").count())).isEqualTo(1);
    }
  }
}
