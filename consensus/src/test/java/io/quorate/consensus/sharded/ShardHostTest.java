package io.quorate.consensus.sharded;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.consensus.raft.Raft;
import io.quorate.consensus.raft.RaftOptions;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.consensus.store.StoreEvent;
import io.quorate.consensus.store.StoreWatch;
import io.quorate.consensus.store.WatchOptions;
import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.codec.Codec;
import io.quorate.core.sim.SimNetwork;
import io.quorate.core.sim.SimNode;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests the moves of shards while nodes are absent or fail. */
@Tag("slow")
class ShardHostTest {
  private static final Duration LIMIT = ShardCluster.LIMIT;

  private static ShardOptions options(int shards, int replicas) {
    return new ShardOptions(shards, replicas, Optional.empty());
  }

  /** Forms a store on the nodes from {@code from} to {@code to}, and returns its layout. */
  private static ShardLayout form(ShardCluster cluster, int from, int to, ShardOptions options) {
    cluster.await(cluster.store(0).form(cluster.ids.subList(from, to), options, LIMIT));
    return ShardLayout.of(cluster.ids.subList(from, to), options);
  }

  /** Moves both shards from n3 to n4 until n4 knows the joint configuration of one. */
  private static CompletableFuture<Void> beginMove(ShardCluster cluster) {
    ShardLayout layout = form(cluster, 3, 5, options(2, 1));
    int shard = layout.owners(0).contains(cluster.ids.get(3)) ? 0 : 1;
    for (long i = 0; i < 10; i++) {
      cluster.await(cluster.store(0).put("key-" + i, i));
    }
    SimNetwork network = cluster.simulation.network();
    NodeId target = cluster.ids.get(4);
    network.options(
        target,
        cluster.ids.get(3),
        network.options().withLatency(Duration.ofMillis(50), Duration.ZERO));
    CompletableFuture<Void> moved = cluster.store(0).removeMember(cluster.ids.get(3), LIMIT);
    ShardMemberQuery members = new ShardMemberQuery(cluster.nodes.get(4).environment(), "accounts");
    while (!cluster.await(members.knownBy(shard, List.of(target))).contains(Set.of(target))) {
      cluster.simulation.run(Duration.ofMillis(10));
    }
    return moved;
  }

  @Test
  void a_replica_is_kept_until_the_change_that_removes_it_is_committed() {
    try (ShardCluster cluster = new ShardCluster(1, 5)) {
      CompletableFuture<Void> moved = beginMove(cluster);

      cluster.nodes.get(3).kill();
      cluster.simulation.run(Duration.ofSeconds(5));
      cluster.nodes.get(3).restart();
      cluster.await(moved);
      cluster.simulation.run(Duration.ofSeconds(5));

      assertThat(cluster.await(cluster.store(0).forEach(item -> {}))).isEqualTo(10);
      assertThat(cluster.stored(3)).isEmpty();
    }
  }

  @Test
  void a_node_is_not_removed_while_a_shard_still_needs_its_vote() {
    try (ShardCluster cluster = new ShardCluster(1, 5)) {
      CompletableFuture<Void> moved = beginMove(cluster);

      cluster.nodes.get(3).kill();
      cluster.simulation.run(Duration.ofSeconds(10));

      assertThat(moved).isNotDone();
    }
  }

  @Test
  void a_store_is_formed_without_the_node_that_should_lead_its_first_shard() {
    try (ShardCluster cluster = new ShardCluster(1, 6)) {
      ShardLayout layout = ShardLayout.of(cluster.ids.subList(3, 6), options(2, 3));
      cluster.simulation.node(layout.owners(0).get(0)).stop();

      form(cluster, 3, 6, options(2, 3));

      assertThat(cluster.store(0).members()).hasSize(3);
    }
  }

  @Test
  void a_new_member_that_never_starts_keeps_no_shards_from_other_new_members() {
    try (ShardCluster cluster = new ShardCluster(2, 5)) {
      List<NodeId> ids = cluster.ids;
      ShardLayout layout = form(cluster, 0, 3, options(16, 3)).with(ids.get(3)).with(ids.get(4));
      cluster.nodes.get(3).stop();

      cluster.store(0).addMember(ids.get(3), LIMIT);
      cluster.simulation.run(Duration.ofSeconds(2));
      cluster.store(0).addMember(ids.get(4), LIMIT);
      cluster.simulation.run(Duration.ofSeconds(20));

      assertVotes(cluster, layout, 4, shardsOf(layout, ids.get(4)));
    }
  }

  @Test
  void shards_without_a_quorum_do_not_keep_other_shards_from_moving() {
    try (ShardCluster cluster = new ShardCluster(3, 6)) {
      List<NodeId> ids = cluster.ids;
      ShardLayout before = form(cluster, 3, 5, options(16, 1));
      ShardLayout after = before.with(ids.get(5));
      List<Integer> moving = shardsOf(after, ids.get(5));
      SimNode<?> dead = cluster.simulation.node(before.owners(moving.get(0)).get(0));
      dead.crash();

      CompletableFuture<Void> added = cluster.store(0).addMember(ids.get(5), LIMIT);
      cluster.simulation.run(Duration.ofSeconds(30));

      List<Integer> alive =
          moving.stream().filter(shard -> !before.owners(shard).contains(dead.id())).toList();
      assertVotes(cluster, after, 5, alive);
      dead.restart();
      cluster.await(added);
    }
  }

  @Test
  void a_new_leader_with_an_outdated_layout_does_not_undo_a_move() {
    try (ShardCluster cluster = new ShardCluster(1, 6)) {
      List<NodeId> ids = cluster.ids;
      ShardLayout before = form(cluster, 3, 5, options(16, 3));
      cluster.simulation.run(Duration.ofSeconds(5));
      ids.subList(0, 3).forEach(id -> cluster.simulation.network().block(id, ids.get(4)));
      CompletableFuture<Void> added = cluster.store(0).addMember(ids.get(5), LIMIT);
      ShardMemberQuery members =
          new ShardMemberQuery(cluster.nodes.get(3).environment(), "accounts");

      List<Long> movedShards = new ArrayList<>();
      for (int sample = 0; sample < 100; sample++) {
        cluster.simulation.run(Duration.ofMillis(200));
        movedShards.add(
            IntStream.range(0, before.shards())
                .mapToObj(shard -> cluster.await(members.knownBy(shard, List.of(ids.get(3)))))
                .filter(known -> known.get(0).contains(ids.get(5)))
                .count());
      }

      assertThat(movedShards).isSorted().last().isNotEqualTo(0L);
      cluster.simulation.network().heal();
      cluster.await(added);
    }
  }

  @Test
  void shards_move_off_a_leader_that_has_left_the_group_with_the_layout() {
    try (ShardCluster cluster = new ShardCluster(1, 4)) {
      List<NodeId> ids = cluster.ids;
      form(cluster, 0, 3, options(8, 3));
      cluster.await(cluster.store(0).put("ada", 7L));
      cluster.simulation.run(Duration.ofSeconds(10));
      cluster.await(cluster.layoutStores.get(ids.get(0)).node().removeMember(ids.get(2), LIMIT));
      cluster.simulation.run(Duration.ofSeconds(5));

      cluster.await(
          cluster.store(0).changeNodes(List.of(ids.get(0), ids.get(1), ids.get(3)), LIMIT));

      cluster.nodes.get(2).crash();
      assertThat(cluster.await(cluster.store(3).get("ada")).orElseThrow().value()).isEqualTo(7);
    }
  }

  @Test
  void a_failed_transfer_of_leadership_delays_no_later_move() {
    try (ShardCluster cluster = new ShardCluster(1, 7)) {
      List<NodeId> ids = cluster.ids;
      form(cluster, 3, 6, options(8, 3));
      // The new member cannot take over within two election timeouts.
      cluster
          .simulation
          .network()
          .zone("near", ids.subList(0, 6).toArray(NodeId[]::new))
          .zone("far", ids.get(6))
          .roundTrip("near", "far", Duration.ofMillis(800));
      cluster.await(cluster.store(0).addMember(ids.get(6), LIMIT));
      cluster.simulation.run(Duration.ofSeconds(3));

      long startNanos = cluster.simulation.nowNanos();
      cluster.await(cluster.store(0).removeMember(ids.get(5), LIMIT));

      assertThat(Duration.ofNanos(cluster.simulation.nowNanos() - startNanos))
          .isLessThan(Duration.ofSeconds(15));
    }
  }

  private static List<Integer> shardsOf(ShardLayout layout, NodeId node) {
    return IntStream.range(0, layout.shards())
        .filter(shard -> layout.owners(shard).contains(node))
        .boxed()
        .toList();
  }

  private static void assertVotes(
      ShardCluster cluster, ShardLayout layout, int node, List<Integer> shards) {
    NodeId id = cluster.ids.get(node);
    ShardMemberQuery members =
        new ShardMemberQuery(cluster.nodes.get(node).environment(), "accounts");
    assertThat(shards).isNotEmpty();
    for (int shard : shards) {
      assertThat(cluster.await(members.knownBy(shard, List.of(id))))
          .as("shard %s of %s", shard, layout.owners(shard))
          .anyMatch(voters -> voters.contains(id));
    }
  }

  @Test
  void a_member_with_a_new_disk_receives_idle_shards_without_delay() {
    try (ShardCluster cluster = new ShardCluster(3, 6)) {
      ShardLayout layout = form(cluster, 3, 6, options(8, 3));
      cluster.nodes.get(3).crash();
      cluster.nodes.get(3).wipe();
      cluster.simulation.run(Duration.ofSeconds(2));

      cluster.nodes.get(3).restart();
      cluster.simulation.run(Duration.ofSeconds(12));
      cluster.nodes.get(4).crash();

      assertVotes(cluster, layout, 3, shardsOf(layout, cluster.ids.get(3)));
      cluster.await(cluster.store(0).ready());
    }
  }

  @Test
  void a_move_without_a_quorum_names_the_former_owners_that_it_needs() {
    try (ShardCluster cluster = new ShardCluster(3, 6)) {
      form(cluster, 3, 6, options(2, 3));
      cluster.nodes.get(4).crash();
      cluster.nodes.get(5).crash();
      cluster.store(0).removeMember(cluster.ids.get(4), LIMIT);

      CompletableFuture<Void> removed =
          cluster.store(0).removeMember(cluster.ids.get(5), Duration.ofSeconds(10));

      assertThatThrownBy(() -> cluster.await(removed))
          .hasMessageContaining("no answer from [n4, n5]");
    }
  }

  @Test
  void a_watch_continues_after_all_members_that_it_knew_are_switched_off() {
    try (ShardCluster cluster = new ShardCluster(3, 5)) {
      form(cluster, 3, 4, options(2, 1));
      ShardedStore<String, Long> store = cluster.store(0);
      LongStream.range(0, 10).forEach(i -> cluster.await(store.put("key-" + i, -1L)));
      List<StoreEvent<String, Long>> events = new ArrayList<>();
      cluster.await(store.watch(WatchOptions.all(), events::add).begun());
      cluster.await(store.put("key-0", 0L));

      cluster.await(store.addMember(cluster.ids.get(4), LIMIT));
      cluster.await(store.removeMember(cluster.ids.get(3), LIMIT));
      cluster.nodes.get(3).crash();
      LongStream.range(1, 10).forEach(i -> cluster.await(store.put("key-" + i, i)));
      cluster.simulation.run(Duration.ofSeconds(20));

      assertThat(events)
          .extracting(event -> ((StoreEvent.Put<String, Long>) event).value())
          .containsExactlyInAnyOrderElementsOf(LongStream.range(0, 10).boxed().toList());
    }
  }

  @Test
  void a_store_whose_layout_is_lost_is_not_formed_again_over_its_data() {
    try (ShardCluster cluster = new ShardCluster(3, 4)) {
      form(cluster, 3, 4, options(2, 1));
      cluster.nodes.forEach(SimNode::crash);
      cluster.nodes.subList(0, 3).forEach(SimNode::wipe);
      cluster.nodes.forEach(SimNode::restart);

      CompletableFuture<Void> formed =
          cluster.store(3).form(cluster.ids.subList(3, 4), options(4, 1), LIMIT);

      assertThatThrownBy(() -> cluster.await(formed))
          .hasMessageContaining("has shards on this node, but its layout is lost");
    }
  }

  @Test
  void all_disks_can_be_replaced_one_after_another_once_each_node_is_ready() {
    try (ShardCluster cluster = new ShardCluster(3, 6)) {
      form(cluster, 3, 6, options(16, 3));
      LongStream.range(0, 40).forEach(i -> cluster.await(cluster.store(0).put("key-" + i, i)));

      for (int node = 3; node < 6; node++) {
        cluster.nodes.get(node).crash();
        cluster.nodes.get(node).wipe();
        cluster.nodes.get(node).restart();
        ShardedStore<String, Long> store = cluster.store(node);
        assertThatThrownBy(() -> cluster.await(store.ready()))
            .hasCauseInstanceOf(RefusedException.class)
            .hasMessageContaining("shards have not caught up on this node");
        while (cluster.await(store.ready().handle((ready, failure) -> failure != null))) {
          assertThat(Duration.ofNanos(cluster.simulation.nowNanos())).isLessThan(LIMIT);
        }
      }

      assertThat(cluster.await(cluster.store(0).forEach(item -> {}))).isEqualTo(40);
    }
  }

  @Test
  void a_store_with_a_dead_shard_is_not_ready_and_names_it() {
    try (ShardCluster cluster = new ShardCluster(3, 4)) {
      form(cluster, 3, 4, options(2, 1));
      cluster.nodes.get(3).crash();

      assertThatThrownBy(() -> cluster.await(cluster.store(0).ready()))
          .hasMessageContaining("no member of group accounts.0 among [n3]");
    }
  }

  @Test
  void raft_may_be_closed_before_the_store_while_shards_arrive() {
    try (ShardCluster cluster = new ShardCluster(3, 4).form(3, options(8, 3))) {
      cluster.store(0).addMember(cluster.ids.get(3), LIMIT);
      cluster.simulation.run(Duration.ofSeconds(2));

      Raft.open(cluster.nodes.get(3).environment()).close();
      cluster.simulation.run(Duration.ofSeconds(10));

      cluster.await(cluster.store(3).put("a", 1L));
    }
  }

  @Test
  void several_nodes_add_themselves_at_the_same_time() {
    try (ShardCluster cluster = new ShardCluster(4, 6).form(3, options(4, 3))) {
      List<CompletableFuture<Void>> added =
          IntStream.range(3, 6)
              .mapToObj(node -> cluster.store(node).addMember(cluster.ids.get(node), LIMIT))
              .toList();

      added.forEach(cluster::await);

      assertThat(cluster.store(0).members()).containsExactlyElementsOf(cluster.ids);
    }
  }

  @Test
  void a_new_leader_completes_the_move_that_its_predecessor_began() {
    try (ShardCluster cluster = new ShardCluster(5, 7)) {
      List<NodeId> ids = cluster.ids;
      ShardLayout before = form(cluster, 3, 6, options(4, 3));
      ShardLayout after = before.with(ids.get(6));
      int shard = shardsOf(after, ids.get(6)).get(0);
      cluster.simulation.run(Duration.ofSeconds(5));
      ShardMemberQuery members =
          new ShardMemberQuery(cluster.nodes.get(6).environment(), "accounts");
      SimNetwork network = cluster.simulation.network();
      network.options(network.options().withLatency(Duration.ofMillis(10), Duration.ZERO));

      CompletableFuture<Void> added = cluster.store(0).addMember(ids.get(6), LIMIT);
      while (cluster.await(members.knownBy(shard, List.of(ids.get(6)))).isEmpty()) {
        cluster.simulation.run(Duration.ofMillis(5));
      }
      cluster.simulation.node(before.owners(shard).get(0)).crash();
      cluster.await(added);

      assertVotes(cluster, after, 6, shardsOf(after, ids.get(6)));
    }
  }

  @Test
  void a_client_with_an_old_placement_finds_the_shard_without_a_pause() {
    try (ShardCluster cluster = new ShardCluster(6, 7)) {
      ShardLayout old = form(cluster, 3, 6, options(4, 3));
      cluster.await(cluster.store(0).addMember(cluster.ids.get(6), LIMIT));
      cluster.await(cluster.store(0).removeMember(cluster.ids.get(3), LIMIT));
      cluster.simulation.run(Duration.ofSeconds(5));
      ShardClientCache clients =
          new ShardClientCache(
              cluster.nodes.get(1).environment(), "accounts", RaftOptions.defaults());
      long startNanos = cluster.simulation.nowNanos();

      cluster.await(clients.ready(old));

      assertThat(Duration.ofNanos(cluster.simulation.nowNanos() - startNanos))
          .isLessThan(Duration.ofMillis(50));
    }
  }

  @Test
  void values_of_idle_shards_expire_in_time_although_their_leaders_change() {
    try (ShardCluster three = new ShardCluster(2, 3).form(3, ShardOptions.forNodes(4))) {
      for (int i = 0; i < 20; i++) {
        three.await(three.store(0).put("k" + i, 1L, Duration.ofSeconds(200)));
      }
      three.simulation.run(Duration.ofSeconds(150));
      three.nodes.forEach(SimNode::crash);
      three.nodes.forEach(SimNode::restart);

      three.simulation.run(Duration.ofSeconds(49));
      assertThat(three.await(three.store(0).forEach(item -> {}))).isEqualTo(20);
      three.simulation.run(Duration.ofSeconds(15));
      assertThat(three.await(three.store(0).forEach(item -> {}))).isZero();
    }
  }

  @Test
  void a_dead_node_that_should_lead_shards_does_not_delay_their_writes() {
    try (ShardCluster three = new ShardCluster(2, 3).form(3, ShardOptions.forNodes(4))) {
      three.nodes.get(2).crash();
      three.simulation.run(Duration.ofSeconds(5));

      for (int i = 0; i < 700; i++) {
        three.simulation.await(three.store(0).put("k" + i, 1L), Duration.ofMillis(200));
        three.simulation.run(Duration.ofMillis(50));
      }
    }
  }

  @Test
  void a_node_with_a_full_disk_is_offered_no_shards_to_lead_until_it_has_room() {
    try (ShardCluster three = new ShardCluster(2, 3).form(3, ShardOptions.forNodes(4))) {
      three.nodes.get(2).disk().freeBytes(0);
      // Long keys fill the files that the log has prepared.
      String key = "k".repeat(200_000);
      for (int i = 0; i < 120; i++) {
        three.await(three.store(0).put(key + i, 1L).exceptionally(full -> 0L));
      }
      for (int i = 0; i < 100; i++) {
        three.await(three.store(0).put("k" + i, 1L).exceptionally(full -> 0L));
      }

      for (int i = 0; i < 700; i++) {
        three.simulation.await(three.store(0).put("k" + i, 1L), Duration.ofMillis(200));
        three.simulation.run(Duration.ofMillis(50));
      }
      assertThat(three.ledShards(2)).isZero();
      three.nodes.get(2).disk().restoreCapacity();
      three.simulation.run(Duration.ofSeconds(15));

      assertThat(three.ledShards(2)).isPositive();
    }
  }

  @Test
  void a_client_waits_for_a_silent_node_once_and_not_for_each_of_its_shards() {
    try (ShardCluster four = new ShardCluster(2, 4).form(4, ShardOptions.forNodes(16))) {
      ShardedStore<String, Long> client = four.client("client").service();
      for (int i = 0; i < 200; i++) {
        four.await(client.put("k" + i, 1L));
      }
      four.simulation.run(Duration.ofSeconds(5));
      four.simulation.network().isolate(four.ids.get(3));
      four.simulation.run(Duration.ofSeconds(1));
      long before = four.simulation.nowNanos();

      for (int i = 0; i < 200; i++) {
        four.await(client.put("k" + i, 2L));
        four.await(client.get("k" + i));
      }

      assertThat(Duration.ofNanos(four.simulation.nowNanos() - before))
          .isLessThan(Duration.ofSeconds(4));
    }
  }

  @Test
  void a_node_whose_shards_have_stopped_is_not_ready_and_names_the_cause() {
    try (ShardCluster four = new ShardCluster(2, 4).form(4, ShardOptions.forNodes(4))) {
      four.await(four.store(3).ready());
      four.nodes.get(3).disk().failNextSync();
      for (int i = 0; i < 20; i++) {
        four.await(four.store(0).put("k" + i, 1L));
      }
      four.simulation.run(Duration.ofSeconds(2));

      assertThatThrownBy(() -> four.await(four.store(3).ready()))
          .hasMessageContaining("a shard has stopped on this node: accounts.")
          .hasMessageContaining("the log has stopped");
    }
  }

  @Test
  void a_client_of_a_store_that_was_formed_again_with_other_shards_writes_nothing() {
    try (ShardCluster three = new ShardCluster(2, 3).form(3, ShardOptions.forNodes(4))) {
      ShardedStore<String, Long> client = three.client("client").service();
      three.await(client.put("k", 1L));
      three.nodes.forEach(SimNode::crash);
      three.nodes.forEach(SimNode::wipe);
      three.nodes.forEach(SimNode::restart);
      three.form(3, ShardOptions.forNodes(8));
      three.simulation.run(Duration.ofSeconds(5));

      assertThatThrownBy(() -> three.await(client.put("k", 2L)))
          .hasMessageContaining("formed again with other options");
    }
  }

  @Test
  void a_watch_fails_when_its_store_is_closed_or_formed_again_but_not_in_an_outage() {
    try (ShardCluster three = new ShardCluster(2, 3).form(3, ShardOptions.forNodes(4))) {
      ShardedStore<String, Long> closed = three.client("closed").service();
      StoreWatch first = closed.watch(WatchOptions.all(), event -> {});
      StoreWatch second = three.client("open").service().watch(WatchOptions.all(), event -> {});
      three.await(first.ready());
      three.await(second.ready());

      closed.close();
      assertThat(three.await(first.failure())).hasMessageContaining("closed");

      CompletableFuture<Throwable> failure = second.failure();
      three.nodes.forEach(SimNode::crash);
      three.simulation.run(Duration.ofSeconds(15));
      assertThat(failure).isNotDone();

      three.nodes.forEach(SimNode::wipe);
      three.nodes.forEach(SimNode::restart);
      three.form(3, ShardOptions.forNodes(8));
      assertThat(three.await(failure)).hasMessageContaining("formed again with other options");
    }
  }

  @Test
  void a_store_that_is_opened_twice_on_a_node_says_so() {
    try (ShardCluster three = new ShardCluster(2, 3).form(3, ShardOptions.forNodes(4))) {
      Environment environment = three.nodes.get(0).environment();
      var agreed =
          ConsistentStore.remote(environment, "agreed", three.ids, Codec.STRING, Codec.BYTES);
      var second =
          ShardedStore.open(
              Raft.open(environment),
              "accounts",
              agreed.item("accounts"),
              Codec.STRING,
              Codec.LONG);

      assertThatThrownBy(() -> three.await(second.ready())).hasMessageContaining("already open");
    }
  }

  @Test
  void a_layout_without_a_quorum_is_not_mistaken_for_a_store_that_is_not_formed() {
    try (ShardCluster three = new ShardCluster(2, 3).form(3, ShardOptions.forNodes(4))) {
      three.nodes.forEach(SimNode::crash);
      three.nodes.get(0).restart();

      assertThatThrownBy(() -> three.await(three.store(0).get("k")))
          .hasMessageContaining("cannot be read");
    }
  }

  @Test
  void the_removal_of_a_dead_node_with_the_only_replicas_names_that_node() {
    ShardOptions options = ShardOptions.forNodes(4).withReplicas(1);
    try (ShardCluster four = new ShardCluster(2, 4).form(4, options)) {
      four.nodes.get(3).crash();

      assertThatThrownBy(
              () -> four.await(four.store(0).removeMember(four.ids.get(3), Duration.ofSeconds(20))))
          .hasMessageContaining("no answer from [n3]");
    }
  }

  @Test
  void shards_stay_available_while_they_wait_to_move_to_owners_that_are_all_new() {
    ShardOptions options = ShardOptions.forNodes(4).withReplicas(1);
    try (ShardCluster four = new ShardCluster(2, 4).form(4, options)) {
      for (int i = 0; i < 50; i++) {
        four.await(four.store(0).put("k" + i, 1L));
      }
      // Some shards of the removed node wait for the node that never starts.
      four.store(0).addMember(NodeId.of("absent"), ShardCluster.LIMIT);
      four.simulation.run(Duration.ofSeconds(1));
      four.store(0).removeMember(four.ids.get(3), ShardCluster.LIMIT);
      four.simulation.run(Duration.ofSeconds(1));

      for (ShardedStore<String, Long> store :
          List.of(four.store(0), four.client("new").service())) {
        for (int i = 0; i < 50; i++) {
          four.await(store.put("k" + i, 2L));
        }
        assertThat(four.await(store.forEach(item -> {}))).isEqualTo(50);
      }
    }
  }

  @Test
  void leaders_are_spread_evenly_a_minute_after_all_nodes_restart() {
    try (ShardCluster cluster = new ShardCluster(7, 4).form(4, options(16, 3))) {
      cluster.nodes.forEach(SimNode::crash);
      for (SimNode<?> node : cluster.nodes) {
        node.restart();
        cluster.simulation.run(Duration.ofSeconds(3));
      }

      cluster.simulation.run(Duration.ofMinutes(1));

      assertThat(IntStream.range(0, 4).mapToLong(cluster::ledShards)).containsOnly(4L);
    }
  }
}
