package io.quorate.replication.eventual;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.codec.Codec;
import io.quorate.core.sim.SimNode;
import io.quorate.core.transport.Handler;
import io.quorate.core.transport.Request;
import io.quorate.replication.Tag;
import io.quorate.replication.crdt.GCounter;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

/** Members that come and go while the stores are open. */
class EventualMembersTest {
  private static EventualCluster<EventualStore<String, String>> cluster(long seed) {
    return EventualCluster.ofTexts(seed, 3, 4);
  }

  private static List<NodeId> members(EventualCluster<?> cluster, int... nodes) {
    List<NodeId> members = new ArrayList<>();
    for (int node : nodes) {
      members.add(cluster.ids.get(node));
    }
    return members;
  }

  @Test
  void a_new_member_gets_all_and_no_write_waits_or_fails_meanwhile() {
    try (var cluster = cluster(20)) {
      for (int i = 0; i < 300; i++) {
        cluster.await(cluster.store(0).put("k" + i, "old"));
      }
      cluster.simulation.run(Duration.ofSeconds(5));
      assertThatThrownBy(() -> cluster.await(cluster.store(3).get("k7")))
          .hasMessageContaining("this node is new, and has not synced");
      List<CompletableFuture<Tag>> writes = new ArrayList<>();
      for (int i = 0; i < 1_000; i++) {
        int number = i;
        cluster.simulation.at(
            Duration.ofMillis(i),
            () -> writes.add(cluster.nodes.get(number % 3).service().join()
                .put("w" + number, "new")));
      }
      for (int node = 0; node < 3; node++) {
        int its = node;
        cluster.simulation.at(
            Duration.ofMillis(300 + 100 * node),
            () -> cluster.nodes.get(its).service().join().changeMembers(cluster.ids));
      }

      cluster.simulation.run(Duration.ofSeconds(15));

      assertThat(writes).hasSize(1_000).allMatch(write -> !write.isCompletedExceptionally());
      for (int node = 0; node < 4; node++) {
        for (int i = 0; i < 300; i++) {
          assertThat(cluster.await(cluster.store(node).get("k" + i)).value()).contains("old");
        }
        for (int i = 0; i < 1_000; i++) {
          assertThat(cluster.await(cluster.store(node).get("w" + i)).value()).contains("new");
        }
      }
    }
  }

  @Test
  void a_write_waits_for_the_disk_alone_while_members_change() {
    try (var cluster = cluster(21)) {
      for (int i = 0; i < 2_000; i++) {
        cluster.store(0).put("k" + i, "v");
      }
      cluster.await(cluster.store(0).put("last", "v"));
      cluster.store(3);
      long slowest = slowestPut(cluster);

      CompletableFuture<Void> changed = cluster.store(0).changeMembers(cluster.ids);
      assertThat(changed).isNotDone();
      long slowestMeanwhile = slowestPut(cluster);

      cluster.await(changed);
      assertThat(slowestMeanwhile).isLessThan(slowest * 3);
    }
  }

  /** In virtual time, of some puts one after the other. */
  private static long slowestPut(EventualCluster<EventualStore<String, String>> cluster) {
    long slowest = 0;
    for (int i = 0; i < 20; i++) {
      long begin = cluster.simulation.nowNanos();
      cluster.await(cluster.store(0).put("put" + i, "v"));
      slowest = Math.max(slowest, cluster.simulation.nowNanos() - begin);
    }
    return slowest;
  }

  @Test
  void p19_a_member_that_is_gone_for_good_does_not_keep_tombstones_for_ever() {
    try (var cluster = cluster(22)) {
      cluster.await(cluster.store(0).put("k", "v"));
      cluster.simulation.run(Duration.ofSeconds(3));
      cluster.nodes.get(2).crash();
      cluster.await(cluster.store(0).delete("k"));
      cluster.simulation.run(Duration.ofSeconds(200));
      assertThat(cluster.await(cluster.store(0).get("k")).tag()).isNotEqualTo(Tag.NONE);

      cluster.await(cluster.store(0).changeMembers(members(cluster, 0, 1)));
      cluster.simulation.run(Duration.ofSeconds(200));
      // The other one still counts on the third: nothing is forgotten before both agree.
      assertThat(cluster.await(cluster.store(0).get("k")).tag()).isNotEqualTo(Tag.NONE);
      cluster.await(cluster.store(1).changeMembers(members(cluster, 0, 1)));
      cluster.simulation.run(Duration.ofSeconds(200));

      assertThat(cluster.await(cluster.store(0).get("k")).tag()).isEqualTo(Tag.NONE);
      assertThat(cluster.await(cluster.store(1).get("k")).tag()).isEqualTo(Tag.NONE);
    }
  }

  @Test
  void a_member_that_was_taken_out_is_told_nothing_more_and_tells_nothing() {
    try (var cluster = cluster(23)) {
      cluster.store(2);
      cluster.await(cluster.store(0).changeMembers(members(cluster, 0, 1)));
      cluster.await(cluster.store(1).changeMembers(members(cluster, 0, 1)));
      cluster.await(cluster.store(2).changeMembers(members(cluster, 2)));

      cluster.await(cluster.store(0).put("a", "v"));
      cluster.await(cluster.store(2).put("b", "v"));
      cluster.simulation.run(Duration.ofSeconds(20));

      assertThat(cluster.await(cluster.store(1).get("a")).value()).contains("v");
      assertThat(cluster.await(cluster.store(1).get("b")).value()).isEmpty();
      assertThat(cluster.await(cluster.store(2).get("a")).value()).isEmpty();
      assertThat(cluster.await(cluster.store(0).staleness()).boundNanos())
          .containsOnlyKeys(cluster.ids.get(1));
    }
  }

  @Test
  void one_call_on_any_node_adds_replaces_and_removes_members_on_all() {
    try (var cluster = cluster(24)) {
      cluster.await(cluster.store(0).put("k", "v"));
      cluster.store(3);

      // Without the second, with the fourth.
      cluster.await(cluster.store(2).changeMembersEverywhere(members(cluster, 0, 2, 3)));
      cluster.simulation.run(Duration.ofSeconds(5));

      assertThat(cluster.await(cluster.store(3).get("k")).value()).contains("v");
      assertThat(cluster.await(cluster.store(0).staleness()).boundNanos())
          .containsOnlyKeys(cluster.ids.get(2), cluster.ids.get(3));
      assertThat(cluster.await(cluster.store(1).staleness()).boundNanos()).isEmpty();
    }
  }

  @Test
  void a_new_member_without_the_store_is_refused_and_other_refusals_are_not_taken_for_that() {
    try (var cluster = cluster(28)) {
      NodeId bare = NodeId.of("bare");
      NodeId busy = NodeId.of("busy");
      Handler refusing =
          new Handler() {
            @Override
            public void onRequest(Request request) {
              request.refuse("overloaded, no service for a moment");
            }
          };
      cluster.simulation.node(bare, Environment::transport);
      cluster.simulation.node(
          busy, node -> node.transport().open("eventual-members", node.eventLoop("x"), refusing));
      var store = cluster.store(0);
      NodeId self = cluster.ids.get(0);
      cluster.simulation.run(Duration.ofSeconds(1));

      assertThatThrownBy(() -> cluster.await(store.changeMembersEverywhere(List.of(self, bare))))
          .hasCauseInstanceOf(RefusedException.class)
          .hasMessageContaining("node bare has not opened this store");
      cluster.await(store.changeMembersEverywhere(List.of(self, busy)));
      assertThat(cluster.await(store.staleness()).boundNanos()).containsOnlyKeys(busy);
    }
  }

  @Test
  void who_was_down_or_starts_with_the_members_of_before_hears_of_the_new_ones() {
    try (var cluster = cluster(25)) {
      cluster.store(2);
      cluster.store(3);
      cluster.nodes.get(1).crash();
      cluster.await(cluster.store(0).changeMembersEverywhere(cluster.ids));
      // All others have told each other by then, and ask no more.
      cluster.simulation.run(Duration.ofSeconds(3));
      // With its disk, the node would remember the change.
      cluster.nodes.get(2).wipe();
      // One after the other: nobody tells the first before it has told what it was opened with.
      for (int late : List.of(2, 1)) {
        cluster.nodes.get(late).restart();
        for (int i = 0; i < 100; i++) {
          cluster.simulation.run(Duration.ofMillis(100));
          // The members with which the stores were opened are older, and no store returns to them.
          assertThat(cluster.await(cluster.store(0).staleness()).boundNanos()).hasSize(3);
        }
      }

      for (int node = 0; node < 3; node++) {
        assertThat(cluster.await(cluster.store(node).staleness()).boundNanos())
            .as("node %s", node)
            .hasSize(3);
      }
    }
  }

  @Test
  void a_node_that_was_cut_off_hears_of_the_new_members() {
    try (var cluster = cluster(27)) {
      cluster.store(2);
      cluster.store(3);
      cluster.simulation.network().isolate(cluster.nodes.get(1).id());
      cluster.await(cluster.store(0).changeMembersEverywhere(cluster.ids));

      cluster.simulation.network().heal();
      cluster.simulation.run(Duration.ofSeconds(20));

      assertThat(cluster.await(cluster.store(1).staleness()).boundNanos()).hasSize(3);
    }
  }

  @Test
  void two_calls_at_once_end_alike_on_all_nodes() {
    try (var cluster = cluster(26)) {
      cluster.store(2);
      cluster.store(3);
      var one = cluster.store(0).changeMembersEverywhere(members(cluster, 0, 1, 2, 3));
      var other = cluster.store(1).changeMembersEverywhere(members(cluster, 0, 1));
      cluster.await(one);
      cluster.await(other);
      cluster.simulation.run(Duration.ofSeconds(5));

      int others = cluster.await(cluster.store(0).staleness()).boundNanos().size();
      assertThat(others).isIn(1, 3);
      assertThat(cluster.await(cluster.store(1).staleness()).boundNanos()).hasSize(others);
      assertThat(cluster.await(cluster.store(2).staleness()).boundNanos())
          .hasSize(others == 3 ? 3 : 0);
    }
  }

  @Test
  void changes_that_overlap_end_with_the_last_one() {
    try (var cluster = cluster(24)) {
      EventualStore<String, String> store = cluster.store(0);
      List<CompletableFuture<Void>> changes =
          List.of(
              store.changeMembers(members(cluster, 0, 1)),
              store.changeMembers(cluster.ids),
              store.changeMembers(members(cluster, 0, 3)));
      changes.forEach(cluster::await);

      assertThat(cluster.await(store.staleness()).boundNanos()).containsOnlyKeys(cluster.ids.get(3));
      assertThatThrownBy(() -> store.changeMembers(members(cluster, 1)))
          .isInstanceOf(IllegalArgumentException.class)
          .hasMessageContaining("members must contain this node n1");
      cluster.await(store.shutdown());
      assertThatThrownBy(() -> cluster.await(store.changeMembers(cluster.ids)))
          .hasMessageContaining("the store is closed");
    }
  }

  @Test
  void counters_are_joined_with_a_member_that_came_later() {
    try (var cluster =
        new EventualCluster<MergingStore<String, GCounter>>(
            25,
            3,
            4,
            (environment, members) ->
                MergingStore.open(
                    environment, members, Codec.STRING, GCounter.CODEC, GCounter.ZERO,
                    GCounter::merge, EventualCluster.OPTIONS))) {
      for (int node = 0; node < 4; node++) {
        cluster.await(cluster.store(node).update("hits", (count, actor) -> count.add(actor, 1)));
      }
      for (int node = 0; node < 3; node++) {
        cluster.store(node).changeMembers(cluster.ids);
      }
      cluster.simulation.run(Duration.ofSeconds(15));

      for (int node = 0; node < 4; node++) {
        assertThat(cluster.await(cluster.store(node).get("hits")).value()).isEqualTo(4);
      }
    }
  }

  @Test
  void a_member_that_was_taken_out_and_comes_back_brings_no_deleted_key_with_it() {
    try (var cluster = EventualCluster.ofTexts(21, 3, 3)) {
      cluster.await(cluster.store(0).put("k", "v"));
      cluster.simulation.run(Duration.ofSeconds(5));
      cluster.nodes.get(2).kill();
      cluster.await(cluster.store(0).changeMembersEverywhere(cluster.ids.subList(0, 2)));
      cluster.await(cluster.store(0).delete("k"));
      cluster.simulation.run(Duration.ofMinutes(5));
      cluster.nodes.get(2).restart();
      cluster.simulation.run(Duration.ofSeconds(10));
      cluster.await(cluster.store(0).changeMembersEverywhere(cluster.ids));
      cluster.simulation.run(Duration.ofSeconds(10));

      for (int node = 0; node < 3; node++) {
        assertThat(cluster.await(cluster.store(node).get("k")).value()).isEmpty();
      }
    }
  }

  @Test
  void changed_members_survive_a_restart_of_all_nodes_with_the_former_ones() {
    try (var cluster = EventualCluster.ofTexts(25, 3, 3)) {
      cluster.await(cluster.store(2).put("before", "v"));
      cluster.await(cluster.store(0).changeMembersEverywhere(cluster.ids.subList(0, 2)));
      cluster.simulation.run(Duration.ofSeconds(1));
      cluster.nodes.forEach(SimNode::stop);
      cluster.nodes.forEach(SimNode::restart);

      assertThat(cluster.await(cluster.store(1).staleness()).boundNanos())
          .containsOnlyKeys(cluster.ids.get(0));
      assertThatThrownBy(() -> cluster.await(cluster.store(2).put("k", "v")))
          .hasMessageContaining("not among the members");
    }
  }
}
