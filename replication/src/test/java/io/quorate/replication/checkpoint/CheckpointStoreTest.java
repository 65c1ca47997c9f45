package io.quorate.replication.checkpoint;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.core.IndeterminateException;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.sim.SimCluster;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

/** Item P34 over the whole store: parallel saves, back-pressure, progress, copies on peers. */
class CheckpointStoreTest {
  private static final Duration MINUTE = Duration.ofMinutes(1);
  private static final List<NodeId> IDS = List.of(NodeId.of("a"), NodeId.of("b"), NodeId.of("c"));

  /** Three nodes that keep each checkpoint on two of them. */
  private static final class Cluster extends SimCluster<CheckpointStore> {
    Cluster(long seed, int copies) {
      super(Simulation.seeded(seed), MINUTE);
      startAll(
          IDS,
          environment -> {
            connect(environment, IDS);
            List<NodeId> peers = IDS.stream().filter(id -> !id.equals(environment.self())).toList();
            CheckpointOptions options = CheckpointOptions.in("checkpoints");
            return CheckpointStore.open(
                environment, copies == 1 ? options : options.withPeers(peers, copies));
          });
    }

    CheckpointStore store(int node) {
      return service(node);
    }

    CheckpointInfo save(int node, long step) {
      return await(store(node).save(step, Map.of("step", "" + step), shards(step), SaveProgress.NONE));
    }

    byte[] read(int node, CheckpointInfo info, String shard) {
      ByteArrayOutputStream out = new ByteArrayOutputStream();
      await(store(node).read(info, shard, out));
      return out.toByteArray();
    }
  }

  private static byte[] bytes(long step, int shard) {
    byte[] bytes = new byte[700_000 + shard];
    java.util.Arrays.fill(bytes, (byte) (step * 10 + shard));
    return bytes;
  }

  private static Map<String, ShardSource> shards(long step) {
    return Map.of(
        "w0", ShardSource.of(bytes(step, 0)),
        "w1", ShardSource.of(bytes(step, 1)),
        "empty", ShardSource.of(new byte[0]));
  }

  @Test
  void a_node_among_its_own_peers_is_no_second_copy() {
    try (Simulation simulation = Simulation.seeded(40)) {
      List<CheckpointStore> stores = new ArrayList<>();
      for (NodeId id : IDS) {
        simulation.node(
            id,
            environment -> {
              SimCluster.connect(environment, IDS);
              // All nodes are given the same list, as other stores are.
              CheckpointOptions options = CheckpointOptions.in("checkpoints").withPeers(IDS, 2);
              stores.add(CheckpointStore.open(environment, options));
              return environment;
            });
      }
      simulation.network().isolate(IDS.get(0));

      CompletableFuture<CheckpointInfo> alone =
          stores.get(0).save(1, Map.of(), shards(1), SaveProgress.NONE);
      simulation.run(MINUTE);

      assertThat(alone).isCompletedExceptionally();
    }
  }

  @Test
  void chunks_that_the_transport_would_refuse_are_made_smaller() {
    try (Simulation simulation = Simulation.seeded(41)) {
      List<CheckpointStore> stores = new ArrayList<>();
      for (NodeId id : IDS) {
        simulation.node(
            id,
            environment -> {
              List<NodeId> peers = IDS.stream().filter(peer -> !peer.equals(id)).toList();
              SimCluster.connect(environment, peers);
              CheckpointOptions its = CheckpointOptions.in("checkpoints").withPeers(peers, 3);
              CheckpointOptions options =
                  new CheckpointOptions(
                      its.directory(), its.keepLast(), its.parallelism(), its.maxSavesInFlight(),
                      its.peers(), its.copies(), 8 << 20, its.copyTimeout(), its.name());
              stores.add(CheckpointStore.open(environment, options));
              return environment;
            });
      }
      Map<String, ShardSource> large = Map.of("w", ShardSource.of(new byte[9 << 20]));

      assertThat(
              simulation.await(
                  stores.get(0).save(1, Map.of(), large, SaveProgress.NONE), MINUTE))
          .isNotNull();
    }
  }

  @Test
  void a_checkpoint_is_saved_listed_and_read_and_progress_is_told() {
    try (Cluster cluster = new Cluster(1, 1)) {
      List<String> told = new ArrayList<>();
      CheckpointInfo info =
          cluster.await(
              cluster.store(0).save(
                  7,
                  Map.of(),
                  shards(7),
                  new SaveProgress() {
                    @Override
                    public void shardWritten(ShardInfo shard, int done, int total) {
                      told.add(done + " of " + total);
                    }

                    @Override
                    public void committed(CheckpointInfo info) {
                      told.add("committed");
                    }
                  }));

      cluster.simulation.run(Duration.ofMillis(10));
      assertThat(told).containsExactly("1 of 3", "2 of 3", "3 of 3", "committed");
      assertThat(cluster.await(cluster.store(0).list())).containsExactly(info);
      assertThat(cluster.await(cluster.store(0).latest())).contains(info);
      assertThat(cluster.read(0, info, "w1")).isEqualTo(bytes(7, 1));
      assertThat(cluster.read(0, info, "empty")).isEmpty();
    }
  }

  @Test
  void each_of_many_small_shards_is_reported_once_and_survives_a_crash() {
    try (Cluster cluster = new Cluster(4, 1)) {
      Map<String, ShardSource> shards = new TreeMap<>();
      for (int i = 0; i < 200; i++) {
        shards.put("f" + i, ShardSource.of(new byte[] {(byte) i}));
      }
      List<ShardInfo> reported = new ArrayList<>();
      SaveProgress progress =
          new SaveProgress() {
            @Override
            public void shardWritten(ShardInfo shard, int done, int total) {
              reported.add(shard);
            }
          };

      CheckpointInfo info = cluster.await(cluster.store(0).save(1, Map.of(), shards, progress));
      cluster.simulation.run(Duration.ofMillis(10));
      cluster.nodes.get(0).crash();
      cluster.nodes.get(0).restart();

      assertThat(reported).hasSize(200).containsExactlyInAnyOrderElementsOf(info.shards());
      for (int i = 0; i < 200; i++) {
        assertThat(cluster.read(0, info, "f" + i)).containsExactly((byte) i);
      }
    }
  }

  @Test
  void one_shard_that_fails_fails_all_and_leaves_nothing() {
    try (Cluster cluster = new Cluster(2, 1)) {
      Map<String, ShardSource> shards =
          Map.of(
              "good",
              ShardSource.of(new byte[10]),
              "bad",
              out -> {
                throw new IOException("the tensor is gone");
              });

      assertThatThrownBy(
              () -> cluster.await(cluster.store(0).save(1, Map.of(), shards, SaveProgress.NONE)))
          .hasCauseInstanceOf(RefusedException.class)
          .hasMessageContaining("the tensor is gone");
      cluster.simulation.run(Duration.ofSeconds(1));
      assertThat(cluster.await(cluster.store(0).latest())).isEmpty();
      assertThat(cluster.nodes.get(0).disk().paths()).noneMatch(path -> path.contains("shard-"));
    }
  }

  @Test
  void more_saves_than_may_be_in_flight_are_refused_at_once() {
    try (Cluster cluster = new Cluster(3, 1)) {
      List<CompletableFuture<CheckpointInfo>> saves = new ArrayList<>();
      for (int i = 0; i < 3; i++) {
        saves.add(cluster.store(0).save(i, Map.of(), shards(i), SaveProgress.NONE));
      }

      assertThatThrownBy(() -> cluster.await(saves.get(2)))
          .hasCauseInstanceOf(RefusedException.class);
      assertThat(cluster.await(saves.get(0)).step()).isZero();
      assertThat(cluster.await(saves.get(1)).step()).isEqualTo(1);
    }
  }

  @Test
  void a_node_that_lost_its_disk_restores_the_newest_from_a_peer() {
    try (Cluster cluster = new Cluster(4, 2)) {
      cluster.save(0, 1);
      CheckpointInfo newest = cluster.save(0, 2);
      cluster.nodes.get(0).wipe();
      cluster.nodes.get(0).restart();

      assertThat(cluster.await(cluster.store(0).latest())).contains(newest);
      assertThat(cluster.read(0, newest, "w0")).isEqualTo(bytes(2, 0));
      CheckpointInfo next = cluster.save(0, 3);
      assertThat(next.id()).isGreaterThan(newest.id());
    }
  }

  @Test
  void another_node_goes_on_from_the_newest_though_its_copy_is_damaged() {
    try (Cluster cluster = new Cluster(5, 3)) {
      CheckpointInfo info = cluster.save(0, 1);
      cluster.nodes.get(1).disk().flipBit("checkpoints/" + info.id() + "/shard-w0", 77);

      assertThat(cluster.await(cluster.store(1).latest())).contains(info);
      assertThat(cluster.read(1, info, "w0")).isEqualTo(bytes(1, 0));
    }
  }

  /** A node that received copies must not continue counting from its own last save. */
  @Test
  void what_a_successor_saves_is_newer_than_the_copies_that_it_was_given() {
    try (Cluster cluster = new Cluster(4, 3)) {
      for (long step = 1; step <= 3; step++) {
        cluster.save(0, step);
      }
      cluster.await(cluster.store(1).latest());

      CheckpointInfo successors = cluster.save(1, 4);

      for (int node = 0; node < IDS.size(); node++) {
        assertThat(cluster.await(cluster.store(node).latest())).contains(successors);
      }
    }
  }

  @Test
  void too_few_copies_are_indeterminate_and_too_few_answers_are_refused() {
    try (Cluster cluster = new Cluster(6, 2)) {
      cluster.simulation.network().isolate(IDS.get(0));

      assertThatThrownBy(() -> cluster.save(0, 1)).hasCauseInstanceOf(IndeterminateException.class);
      assertThatThrownBy(() -> cluster.await(cluster.store(0).latest()))
          .hasCauseInstanceOf(RefusedException.class);
      cluster.simulation.network().heal();
      cluster.simulation.run(Duration.ofSeconds(5));
      assertThat(cluster.await(cluster.store(1).latest()).map(CheckpointInfo::step))
          .isEqualTo(Optional.of(1L));
    }
  }

  @Test
  void saving_collecting_and_reading_at_once_harm_nobody() {
    try (Cluster cluster = new Cluster(7, 1)) {
      CheckpointInfo first = cluster.save(0, 1);
      for (int step = 2; step < 8; step++) {
        CompletableFuture<?> save =
            cluster.store(0).save(step, Map.of(), shards(step), SaveProgress.NONE);
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        CompletableFuture<Void> read = cluster.store(0).read(first, "w0", out);
        CompletableFuture<List<CheckpointId>> collected = cluster.store(0).collect();
        cluster.await(save);
        cluster.await(collected);
        if (step < 4) {
          cluster.await(read);
          assertThat(out.toByteArray()).isEqualTo(bytes(1, 0));
        }
      }
      cluster.await(cluster.store(0).collect());

      assertThat(cluster.await(cluster.store(0).list()).stream().map(CheckpointInfo::step))
          .containsExactly(7L, 6L, 5L);
    }
  }

  /** As an evaluator beside a trainer does, also in the same process. */
  @Test
  void opening_a_directory_does_not_end_the_save_under_way_there() {
    try (Cluster cluster = new Cluster(8, 1)) {
      CompletableFuture<CheckpointInfo> saved =
          cluster.store(0).save(1, Map.of(), shards(1), SaveProgress.NONE);
      cluster.simulation.run(Duration.ofMillis(1));
      CheckpointOptions options = CheckpointOptions.in("checkpoints");
      CheckpointStore evaluator =
          CheckpointStore.openReadOnly(cluster.nodes.get(0).environment(), options);

      CheckpointInfo info = cluster.await(saved);

      assertThat(cluster.await(evaluator.latest())).contains(info);
      assertThatThrownBy(() -> cluster.await(evaluator.collect()))
          .hasCauseInstanceOf(RefusedException.class);
    }
  }

  @Test
  void two_stores_with_peers_live_on_one_node_if_they_have_names() {
    try (Simulation simulation = Simulation.seeded(9)) {
      List<SimNode<List<CheckpointStore>>> nodes = new ArrayList<>();
      for (NodeId id : IDS) {
        nodes.add(
            simulation.node(
                id,
                environment -> {
                  List<NodeId> peers = IDS.stream().filter(peer -> !peer.equals(id)).toList();
                  SimCluster.connect(environment, peers);
                  CheckpointOptions models = CheckpointOptions.in("models").withPeers(peers, 3);
                  CheckpointOptions users = CheckpointOptions.in("users").withPeers(peers, 3);
                  CheckpointStore first = CheckpointStore.open(environment, models);
                  assertThatThrownBy(() -> CheckpointStore.open(environment, users))
                      .isInstanceOf(IllegalStateException.class)
                      .hasMessageContaining("withName");
                  return List.of(
                      first, CheckpointStore.open(environment, users.withName("users")));
                }));
      }
      for (int store = 0; store < 2; store++) {
        CheckpointInfo info =
            simulation.await(
                nodes.get(0).service().get(store).save(
                    store, Map.of(), shards(store), SaveProgress.NONE),
                MINUTE);
        assertThat(simulation.await(nodes.get(1).service().get(store).latest(), MINUTE))
            .contains(info);
      }
    }
  }

  @Test
  void closing_in_the_middle_of_a_save_lets_it_end_and_the_next_store_goes_on() {
    try (Cluster cluster = new Cluster(10, 1)) {
      CompletableFuture<CheckpointInfo> saved =
          cluster.store(0).save(1, Map.of(), shards(1), SaveProgress.NONE);
      cluster.simulation.run(Duration.ofMillis(1));
      cluster.store(0).close();

      assertThatThrownBy(() -> cluster.await(cluster.store(0).latest()))
          .hasCauseInstanceOf(RefusedException.class)
          .hasMessageContaining("closed");
      CheckpointInfo first = cluster.await(saved);
      CheckpointStore next =
          CheckpointStore.open(
              cluster.nodes.get(0).environment(), CheckpointOptions.in("checkpoints"));
      assertThat(cluster.await(next.latest())).contains(first);
      CheckpointInfo info =
          cluster.await(next.save(2, Map.of(), shards(2), SaveProgress.NONE));
      assertThat(cluster.await(next.latest())).contains(info);
    }
  }
}
