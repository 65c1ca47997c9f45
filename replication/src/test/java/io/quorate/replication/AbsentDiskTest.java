package io.quorate.replication;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.codec.Codec;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import io.quorate.replication.crdt.GCounter;
import io.quorate.replication.eventual.EventualOptions;
import io.quorate.replication.eventual.EventualStore;
import io.quorate.replication.eventual.MergingStore;
import io.quorate.replication.quorum.KeyValue;
import io.quorate.replication.quorum.Placement;
import io.quorate.replication.quorum.PlacementRegister;
import io.quorate.replication.quorum.QuorumOptions;
import io.quorate.replication.quorum.QuorumStore;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiFunction;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/**
 * A node runs without its disk for some time, for example because a volume was not mounted, and
 * then with that disk again. Nothing on the disk shows that.
 */
class AbsentDiskTest {
  private static final List<NodeId> IDS = List.of(NodeId.of("a"), NodeId.of("b"), NodeId.of("c"));

  private final Simulation sim = Simulation.seeded(5);

  /** The directory of the last node; the others always use the same one. */
  private String directory = "mounted";

  private <T> T await(CompletableFuture<T> future) {
    return sim.await(future, Duration.ofMinutes(1));
  }

  private <S> Map<NodeId, SimNode<CompletableFuture<S>>> nodes(
      BiFunction<Environment, String, CompletableFuture<S>> open) {
    Map<NodeId, SimNode<CompletableFuture<S>>> nodes = new TreeMap<>();
    for (NodeId id : IDS) {
      boolean isLast = id.equals(IDS.get(2));
      nodes.put(
          id,
          sim.node(
              id, environment -> open.apply(environment, isLast ? directory : "always-mounted")));
    }
    return nodes;
  }

  private void restartIn(String directory, SimNode<?> node) {
    node.stop();
    this.directory = directory;
    node.restart();
  }

  private <S extends KeyValue<String, String>> void deletedKeysStayDeleted(
      BiFunction<Environment, String, CompletableFuture<S>> open) {
    Map<NodeId, SimNode<CompletableFuture<S>>> nodes = nodes(open);
    S first = await(nodes.get(IDS.get(0)).service());
    await(first.ready());
    await(first.putAll(Map.of("gone", "v", "changed", "v", "stays", "v")));
    sim.run(Duration.ofSeconds(10));

    SimNode<CompletableFuture<S>> last = nodes.get(IDS.get(2));
    restartIn("not-mounted", last);
    await(await(last.service()).ready());
    await(first.delete("gone"));
    await(first.put("changed", "w"));
    sim.run(Duration.ofMinutes(10));
    restartIn("mounted", last);
    sim.run(Duration.ofSeconds(20));

    for (SimNode<CompletableFuture<S>> node : nodes.values()) {
      S store = await(node.service());
      assertThat(await(store.get("gone")).value()).isEmpty();
      assertThat(await(store.get("changed")).value()).contains("w");
      assertThat(await(store.get("stays")).value()).contains("v");
    }
  }

  @AfterEach
  void close() {
    sim.close();
  }

  @Test
  void keys_of_a_quorum_store_that_were_deleted_meanwhile_stay_deleted() {
    deletedKeysStayDeleted((environment, directory) ->
        QuorumStore.open(
            environment,
            Placement.everywhere(1, IDS),
            Codec.STRING,
            Codec.STRING,
            QuorumOptions.in(directory)));
  }

  @Test
  void keys_of_an_eventual_store_that_were_deleted_meanwhile_stay_deleted() {
    deletedKeysStayDeleted((environment, directory) ->
        EventualStore.open(
            environment, IDS, Codec.STRING, Codec.STRING, EventualOptions.in(directory)));
  }

  @Test
  void a_deleted_counter_begins_from_zero_and_later_counts_are_kept() {
    Map<NodeId, SimNode<CompletableFuture<MergingStore<String, GCounter>>>> nodes =
        nodes((environment, directory) ->
            MergingStore.open(
                environment,
                IDS,
                Codec.STRING,
                GCounter.CODEC,
                GCounter.ZERO,
                GCounter::merge,
                EventualOptions.in(directory)));
    SimNode<CompletableFuture<MergingStore<String, GCounter>>> last = nodes.get(IDS.get(2));
    MergingStore.Change<GCounter> one = (count, actor) -> count.add(actor, 1);
    await(await(last.service()).update("visits", one));
    sim.run(Duration.ofSeconds(10));

    restartIn("not-mounted", last);
    await(await(last.service()).ready());
    await(await(last.service()).delete("visits"));
    sim.run(Duration.ofMinutes(10));
    restartIn("mounted", last);
    sim.run(Duration.ofSeconds(20));
    await(await(last.service()).update("visits", one));
    sim.run(Duration.ofSeconds(5));

    for (SimNode<CompletableFuture<MergingStore<String, GCounter>>> node : nodes.values()) {
      assertThat(await(await(node.service()).get("visits")).value()).isEqualTo(1);
    }
  }

  @Test
  void a_node_that_was_away_during_two_forced_placements_brings_no_deleted_key_back() {
    PlacementRegister register = PlacementRegister.inProcess();
    register.form(Placement.everywhere(1, IDS)).join();
    Map<NodeId, SimNode<CompletableFuture<QuorumStore<String, String>>>> nodes =
        nodes((environment, directory) ->
            QuorumStore.open(
                environment, register, Codec.STRING, Codec.STRING, QuorumOptions.in(directory)));
    QuorumStore<String, String> first = await(nodes.get(IDS.get(0)).service());
    await(first.ready());
    await(first.putAll(Map.of("gone", "v", "stays", "v")));
    sim.run(Duration.ofSeconds(10));

    nodes.get(IDS.get(2)).kill();
    await(register.forceTo(Placement.everywhere(2, IDS.subList(0, 2))));
    sim.run(Duration.ofSeconds(5));
    await(first.delete("gone"));
    sim.run(Duration.ofMinutes(10));
    await(register.forceTo(Placement.everywhere(3, IDS)));
    nodes.get(IDS.get(2)).restart();
    sim.run(Duration.ofSeconds(20));

    for (SimNode<CompletableFuture<QuorumStore<String, String>>> node : nodes.values()) {
      assertThat(await(await(node.service()).get("gone")).value()).isEmpty();
      assertThat(await(await(node.service()).get("stays")).value()).contains("v");
    }
  }
}
