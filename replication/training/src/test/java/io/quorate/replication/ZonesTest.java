package io.quorate.replication;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.codec.Codec;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import io.quorate.core.sim.SimulationOptions;
import io.quorate.partitioning.ConsistentHashRing;
import io.quorate.partitioning.Member;
import io.quorate.partitioning.RingOptions;
import io.quorate.replication.checkpoint.CheckpointInfo;
import io.quorate.replication.checkpoint.CheckpointOptions;
import io.quorate.replication.checkpoint.CheckpointStore;
import io.quorate.replication.checkpoint.SaveProgress;
import io.quorate.replication.checkpoint.ShardSource;
import io.quorate.replication.parameters.ParameterOptions;
import io.quorate.replication.parameters.ParameterStore;
import io.quorate.replication.parameters.ParameterTable;
import io.quorate.replication.parameters.RowGradientFunction;
import io.quorate.replication.parameters.RowKeys;
import io.quorate.replication.parameters.RowOptimizer;
import io.quorate.replication.parameters.Rows;
import io.quorate.replication.quorum.Placement;
import io.quorate.replication.quorum.PlacementRegister;
import io.quorate.replication.quorum.QuorumOptions;
import io.quorate.replication.quorum.QuorumStore;
import io.quorate.replication.training.BatchSource;
import io.quorate.replication.training.Loss;
import io.quorate.replication.training.Optimizer;
import io.quorate.replication.training.StepContext;
import io.quorate.replication.training.TrainingMaster;
import io.quorate.replication.training.TrainingOptions;
import io.quorate.replication.training.TrainingWorker;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Replicas, checkpoints and rows follow the zones that nodes state, and survive a zone's loss. */
class ZonesTest {
  private static final Duration LIMIT = Duration.ofMinutes(2);
  private static final List<NodeId> IDS =
      Stream.of("ap-1", "ap-2", "eu-1", "eu-2", "us-1", "us-2").map(NodeId::of).toList();
  private static final int KEYS = 60;

  private final Simulation sim = Simulation.of(SimulationOptions.seeded(1).withBuggify(false));

  @AfterEach
  void close() {
    sim.close();
  }

  private static String zoneOf(NodeId node) {
    return node.value().substring(0, 2);
  }

  private void stateZones() {
    IDS.forEach(id -> sim.network().zone(zoneOf(id), id));
    sim.network()
        .roundTrip("eu", "us", Duration.ofMillis(80))
        .roundTrip("us", "ap", Duration.ofMillis(150))
        .roundTrip("eu", "ap", Duration.ofMillis(220));
  }

  private void lose(String zone) {
    IDS.stream().filter(id -> zoneOf(id).equals(zone)).forEach(id -> sim.node(id).crash());
  }

  private <T> List<SimNode<T>> start(Function<Environment, T> boot) {
    return IDS.stream().map(id -> sim.node(id, boot)).toList();
  }

  private <T> T await(CompletableFuture<T> future) {
    return sim.await(future, LIMIT);
  }

  private List<SimNode<CompletableFuture<QuorumStore<String, String>>>> quorum(
      List<Member<NodeId>> members) {
    PlacementRegister register = PlacementRegister.inProcess();
    RingOptions ring = RingOptions.defaults().withReplicas(3);
    register.form(Placement.of(ConsistentHashRing.of(members, ring)));
    var nodes =
        start(node ->
            QuorumStore.open(node, register, Codec.STRING, Codec.STRING, QuorumOptions.in("data")));
    sim.run(Duration.ofSeconds(5));
    return nodes;
  }

  private static long zonesOf(List<NodeId> set) {
    return set.stream().map(ZonesTest::zoneOf).distinct().count();
  }

  @Test
  void an_existing_quorum_store_moves_its_keys_once_its_nodes_state_zones() {
    var nodes = quorum(Member.all(IDS, NodeId::value));
    QuorumStore<String, String> before = await(nodes.get(5).service());
    for (int i = 0; i < KEYS; i++) {
      await(before.put("key-" + i, "value-" + i));
    }
    assertThat(await(before.placement()).current().sets()).anyMatch(set -> zonesOf(set) < 3);

    stateZones();
    for (SimNode<?> node : nodes) {
      node.stop();
      node.restart();
      sim.run(Duration.ofSeconds(3));
    }
    sim.run(Duration.ofSeconds(90));
    lose("ap");

    QuorumStore<String, String> store = await(nodes.get(5).service());
    assertThat(await(store.placement()).epoch()).as("one change").isEqualTo(3);
    for (int i = 0; i < KEYS; i++) {
      assertThat(await(store.get("key-" + i)).value()).contains("value-" + i);
      await(store.put("key-" + i, "new"));
    }
  }

  @Test
  void nodes_that_replace_others_bring_their_own_zones() {
    stateZones();
    List<NodeId> first = List.of(IDS.get(0), IDS.get(2), IDS.get(4));
    var nodes =
        quorum(first.stream().map(id -> Member.of(id, id.value()).withZone(zoneOf(id))).toList());
    QuorumStore<String, String> store = await(nodes.get(2).service());

    // eu-2 takes the place of ap-1, and ap-2 is in no placement.
    var state = await(store.changeNodes(IDS.subList(2, 6)));

    assertThat(state.epoch()).isEqualTo(3);
    assertThat(state.current().sets()).allMatch(set -> zonesOf(set) == 2);
    state = await(store.changeNodes(IDS));
    assertThat(state.current().sets()).allMatch(set -> zonesOf(set) == 3);
  }

  @Test
  void a_new_disk_syncs_with_its_distant_peers_at_the_same_time() {
    stateZones();
    var nodes =
        quorum(IDS.stream().map(id -> Member.of(id, id.value()).withZone(zoneOf(id))).toList());
    QuorumStore<String, String> store = await(nodes.get(5).service());
    for (int i = 0; i < KEYS; i++) {
      await(store.put("key-" + i, "value"));
    }

    nodes.get(0).wipe();
    nodes.get(0).restart();
    sim.run(Duration.ofSeconds(4));

    assertThat(await(await(nodes.get(0).service()).status()).caughtUp()).isTrue();
  }

  @Test
  void racks_in_a_placement_are_not_replaced_by_stated_regions() {
    stateZones();
    var nodes =
        quorum(IDS.stream().map(id -> Member.of(id, id.value()).withZone("rack-" + id)).toList());

    sim.run(Duration.ofSeconds(40));

    assertThat(await(await(nodes.get(0).service()).placement()).epoch()).isEqualTo(1);
  }

  private List<SimNode<CheckpointStore>> checkpoints() {
    stateZones();
    return start(node -> {
      List<NodeId> peers = IDS.stream().filter(id -> !id.equals(node.self())).toList();
      return CheckpointStore.open(node, CheckpointOptions.in("models").withPeers(peers, 2));
    });
  }

  private static CompletableFuture<CheckpointInfo> save(SimNode<CheckpointStore> node, long step) {
    Map<String, ShardSource> shards = Map.of("weights", ShardSource.of(new byte[1_000]));
    return node.service().save(step, Map.of(), shards, SaveProgress.NONE);
  }

  @Test
  void a_saved_checkpoint_survives_the_immediate_loss_of_its_zone() {
    var nodes = checkpoints();

    await(save(nodes.get(0), 7));
    lose("ap");
    // A restarted node learns the zones of the lost nodes from the others.
    nodes.get(2).stop();
    nodes.get(2).restart();

    assertThat(await(nodes.get(2).service().latest()).orElseThrow().step()).isEqualTo(7);
    await(save(nodes.get(2), 8));
  }

  @Test
  void a_save_that_reaches_no_other_zone_is_not_acknowledged() {
    var nodes = checkpoints();
    await(save(nodes.get(0), 1));

    lose("eu");
    lose("us");

    assertThatThrownBy(() -> await(save(nodes.get(0), 2))).hasMessageContaining("in one zone");
  }

  @Test
  void a_job_keeps_its_rows_when_a_zone_is_lost() {
    stateZones();
    ParameterTable table = ParameterTable.of("items", 2).withOptimizer(RowOptimizer.sgd(1));
    TrainingOptions job = TrainingOptions.of("job", "v1", 1, 1);
    NodeId lead = IDS.get(4);
    var nodes =
        start(node ->
            ParameterStore.open(
                node,
                job,
                ParameterOptions.of(table).withSlots(32).withServers(IDS.size()),
                () -> Optional.of(lead)));
    Environment home = sim.node(lead).environment();
    CheckpointStore files = CheckpointStore.open(home, CheckpointOptions.in("models"));
    TrainingMaster master =
        TrainingMaster.builder(home, job, Optimizer.sgd(1))
            .initial(new float[1])
            .steps(40)
            .checkpoints(nodes.get(4).service().lead(0, files))
            .open();
    var gradients = nodes.get(5).service().gradients(new EachRow(table));
    TrainingWorker.staged(nodes.get(5).environment(), job, gradients, new Steps())
        .parameters(1)
        .master(lead)
        .open();
    sim.run(Duration.ofSeconds(6));
    assertThat(master.report()).isNotDone();

    lose("ap");

    assertThat(await(master.report()).steps()).isEqualTo(40);
  }

  private record EachRow(ParameterTable table) implements RowGradientFunction<Long> {
    @Override
    public void keys(Long step, RowKeys keys) {
      for (int key = 0; key < KEYS; key++) {
        keys.add(table, key);
      }
    }

    @Override
    public Loss compute(float[] model, Long step, Rows rows, float[] sum, StepContext context) {
      return new Loss(1, 1);
    }
  }

  private static final class Steps implements BatchSource<Long> {
    @Override
    public Long batch(long epoch, long step, int shard, int shards) {
      return step;
    }

    @Override
    public long stepsPerEpoch() {
      return 1_000;
    }
  }
}
