package io.quorate.replication.eventual;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.core.RefusedException;
import io.quorate.core.codec.Codec;
import io.quorate.core.sim.SimNode;
import io.quorate.replication.crdt.GCounter;
import java.time.Duration;
import org.junit.jupiter.api.Test;

/** A node is ready once it has the data of the other members. */
class ReadyTest {
  private static final int KEYS = 300;

  private static EventualCluster<MergingStore<String, GCounter>> ofCounters(long seed) {
    return new EventualCluster<>(
        seed,
        (environment, members) ->
            MergingStore.open(
                environment,
                members,
                Codec.STRING,
                GCounter.CODEC,
                GCounter.ZERO,
                GCounter::merge,
                EventualCluster.OPTIONS));
  }

  private static void replaceDisk(SimNode<?> node) {
    node.stop();
    node.wipe();
    node.restart();
  }

  @Test
  void a_node_with_a_new_disk_is_ready_once_it_has_all_values() {
    try (var cluster = EventualCluster.ofTexts(1, 3, 3)) {
      for (int i = 0; i < KEYS; i++) {
        cluster.await(cluster.store(0).put("k" + i, "v"));
      }
      cluster.simulation.run(Duration.ofSeconds(5));
      replaceDisk(cluster.nodes.get(2));

      cluster.await(cluster.store(2).ready());

      assertThat(cluster.await(cluster.store(2).count())).isEqualTo(KEYS);
    }
  }

  @Test
  void a_merging_store_on_a_new_disk_is_ready_once_it_has_all_values() {
    try (var cluster = ofCounters(2)) {
      for (int i = 0; i < KEYS; i++) {
        cluster.await(cluster.store(0).update("k" + i, (count, actor) -> count.add(actor, 1)));
      }
      cluster.simulation.run(Duration.ofSeconds(5));
      replaceDisk(cluster.nodes.get(2));

      cluster.await(cluster.store(2).ready());

      assertThat(cluster.await(cluster.store(2).count())).isEqualTo(KEYS);
    }
  }

  @Test
  void a_node_with_a_new_disk_reports_no_key_as_absent_before_it_has_synced() {
    try (var cluster = EventualCluster.ofTexts(1, 3, 3)) {
      cluster.await(cluster.store(0).put("limit", "chosen"));
      cluster.simulation.run(Duration.ofSeconds(5));

      replaceDisk(cluster.nodes.get(2));

      var count = cluster.store(2).count();
      assertThat(cluster.await(cluster.store(2).get("limit")).value()).contains("chosen");
      assertThat(cluster.await(cluster.store(2).get("other")).value()).isEmpty();
      assertThat(cluster.await(count)).isOne();
    }
  }

  @Test
  void a_counter_on_a_new_disk_is_not_zero_before_it_has_synced() {
    try (var cluster = ofCounters(2)) {
      GCounter likes =
          cluster.await(cluster.store(0).update("likes", (count, actor) -> count.add(actor, 7)));
      cluster.simulation.run(Duration.ofSeconds(5));

      replaceDisk(cluster.nodes.get(2));

      assertThat(cluster.await(cluster.store(2).get("likes"))).isEqualTo(likes);
    }
  }

  @Test
  void a_new_node_without_peers_reads_its_own_writes_at_once_and_absent_keys_soon() {
    try (var cluster = EventualCluster.ofTexts(4, 3, 3)) {
      cluster.nodes.get(1).kill();
      cluster.nodes.get(2).kill();
      replaceDisk(cluster.nodes.get(0));

      cluster.await(cluster.store(0).put("own", "v"));
      var own = cluster.store(0).get("own");
      var absent = cluster.store(0).get("absent");

      assertThat(cluster.simulation.await(own, Duration.ofMillis(100)).value()).contains("v");
      assertThat(cluster.await(absent).value()).isEmpty();
    }
  }

  @Test
  void a_restarted_member_of_an_empty_store_answers_at_once_while_a_peer_is_down() {
    try (var cluster = EventualCluster.ofTexts(4, 3, 3)) {
      cluster.await(cluster.store(0).ready());
      cluster.simulation.run(Duration.ofSeconds(1));
      cluster.nodes.get(1).kill();
      cluster.nodes.get(0).stop();
      cluster.nodes.get(0).restart();

      var absent = cluster.store(0).get("absent");

      assertThat(cluster.simulation.await(absent, Duration.ofMillis(100)).value()).isEmpty();
    }
  }

  @Test
  void all_nodes_of_a_new_cluster_become_ready() {
    try (var cluster = EventualCluster.ofTexts(3, 3, 3)) {
      for (int node = 0; node < 3; node++) {
        cluster.await(cluster.store(node).ready());
      }
    }
  }

  @Test
  void the_first_node_of_a_cluster_becomes_ready_alone() {
    try (var cluster = EventualCluster.ofTexts(4, 3, 3)) {
      cluster.nodes.get(1).kill();
      cluster.nodes.get(2).kill();

      cluster.await(cluster.store(0).ready());
    }
  }

  @Test
  void a_node_that_the_members_do_not_know_is_told_the_remedy_and_is_ready_after_it() {
    try (var cluster = EventualCluster.ofTexts(5, 3, 4)) {
      cluster.await(cluster.store(0).put("k", "v"));

      assertThatThrownBy(
              () -> cluster.simulation.await(cluster.store(3).ready(), Duration.ofMinutes(1)))
          .hasCauseInstanceOf(RefusedException.class)
          .hasMessageContaining("n1")
          .hasMessageContaining("changeMembersEverywhere");
      cluster.await(cluster.store(0).changeMembersEverywhere(cluster.ids));
      cluster.await(cluster.store(3).ready());

      assertThat(cluster.await(cluster.store(3).get("k")).value()).contains("v");
    }
  }
}
