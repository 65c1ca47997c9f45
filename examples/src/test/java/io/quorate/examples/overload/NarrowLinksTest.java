package io.quorate.examples.overload;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.cluster.ClusterOptions;
import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.codec.Codec;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import io.quorate.core.sim.SimulationOptions;
import io.quorate.models.ModelRegistry;
import io.quorate.models.RegistryOptions;
import io.quorate.models.ReplicaOptions;
import io.quorate.replication.checkpoint.ShardSource;
import io.quorate.replication.local.store.Key;
import io.quorate.resilience.serving.Model;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Transfers in the background on links of 2 Mbit/s, on which one value takes 130 ms. */
@Tag("slow")
class NarrowLinksTest {
  private static final Duration LIMIT = Duration.ofMinutes(10);
  private static final long BITS_PER_SECOND = 2_000_000;
  private static final byte[] VALUE = new byte[33_000];
  private static final int VALUES = 200;

  private record Service(Cluster cluster, Kind.Calls calls) {}

  private final Simulation sim =
      Simulation.of(SimulationOptions.seeded(Long.getLong("test.seed", 1)).withBuggify(false));
  private final List<SimNode<Service>> nodes = new ArrayList<>();
  private String initialMembers;

  @ParameterizedTest
  @EnumSource(names = {"SHARDED", "QUORUM"})
  void removing_a_node_costs_no_leader(Kind kind) {
    found(kind, "a", "b", "c", "d");
    fill();
    SimNode<Service> leaving = takeFollower();
    sim.network().bandwidth(BITS_PER_SECOND);

    coordinateUntil(cluster().nodes().remove(leaving.id(), LIMIT));
  }

  @ParameterizedTest
  @EnumSource
  void adding_a_node_costs_no_leader(Kind kind) {
    found(kind, "a", "b", "c");
    fill();
    sim.network().bandwidth(BITS_PER_SECOND);
    SimNode<Service> added = start(kind, "d");

    coordinateUntil(
        CompletableFuture.allOf(
            cluster().nodes().add(added.id(), LIMIT), added.service().cluster().ready()));
  }

  @ParameterizedTest
  @EnumSource
  void a_node_that_catches_up_costs_no_leader(Kind kind) {
    found(kind, "a", "b", "c");
    SimNode<Service> late = takeFollower();
    late.stop();
    sim.run(Duration.ofSeconds(3));
    fill();
    sim.network().bandwidth(BITS_PER_SECOND);
    late.restart();

    coordinateUntil(late.service().cluster().ready());
  }

  /** Repair follows the hashes of the keys, so all small values arrive before the large ones. */
  @Test
  void large_values_after_small_ones_do_not_block_the_link() {
    found(Kind.QUORUM, "a", "b", "c");
    for (int i = 0; i < 6 * VALUES; i++) {
      boolean isLate = new Key(Codec.STRING.encode("k" + i)).hash() < 0;
      await(nodes.get(0).service().calls().put().apply("k" + i, isLate ? VALUE : new byte[1]));
    }
    sim.run(Duration.ofSeconds(10));
    SimNode<Service> emptied = takeFollower();
    sim.network().bandwidth(5 * BITS_PER_SECOND);
    emptied.wipe();
    emptied.restart();
    CompletableFuture<Void> ready = emptied.service().cluster().ready();
    var notes = emptied.service().cluster().store("notes", Codec.STRING, Codec.BYTES);
    List<Long> waitsMillis = new ArrayList<>();
    while (!ready.isDone() && waitsMillis.size() < 1_000) {
      long beganNanos = sim.nowNanos();
      await(notes.get("note"));
      waitsMillis.add((sim.nowNanos() - beganNanos) / 1_000_000);
      sim.run(Duration.ofMillis(100));
    }

    assertThat(ready).isCompleted();
    // The first read also waits for the start of the node.
    assertThat(waitsMillis.stream().skip(1)).isNotEmpty().allMatch(millis -> millis < 300);
  }

  @Test
  void the_download_of_a_model_costs_no_leader() {
    found(Kind.STORE, "a", "b", "c");
    Model<Integer, Integer> model = inputs -> inputs;
    RegistryOptions options = RegistryOptions.defaults();
    List<ModelRegistry<Integer, Integer>> members = new ArrayList<>();
    for (SimNode<Service> node : nodes) {
      Cluster cluster = node.service().cluster();
      members.add(ModelRegistry.open(cluster, files -> model, options.withServed(name -> false)));
    }
    members.forEach(member -> await(member.ready()));
    byte[] file = new byte[VALUES * VALUE.length];
    await(members.get(0).publish("ranker", "one", Map.of("model.bin", ShardSource.of(file))));
    sim.run(Duration.ofSeconds(10));
    sim.network().bandwidth(BITS_PER_SECOND);
    List<ModelRegistry<Integer, Integer>> replicas = new ArrayList<>();
    for (String name : List.of("pod1", "pod2")) {
      Environment pod = sim.environment(NodeId.of(name));
      replicas.add(
          ModelRegistry.remote(
              pod, ReplicaOptions.of(initialMembers), files -> model, options, answer -> true));
    }
    CompletableFuture<Void> served = new CompletableFuture<>();
    sim.every(
        Duration.ofSeconds(1),
        () -> {
          if (replicas.stream().allMatch(each -> each.versionOf("ranker", "").isPresent())) {
            served.complete(null);
          }
        });

    coordinateUntil(CompletableFuture.allOf(members.get(0).release("ranker", "one"), served));
  }

  @Test
  void the_cuts_of_a_replaced_node_cost_no_leader() {
    found(Kind.STORE, "a", "b", "c");
    FinishedTableJob.run(sim, nodes.stream().map(node -> node.service().cluster()).toList());
    SimNode<Service> leaving = takeFollower();
    sim.network().bandwidth(BITS_PER_SECOND);
    SimNode<Service> added = start(Kind.STORE, "d");
    FinishedTableJob.join(added.service().cluster());

    coordinateUntil(cluster().nodes().replace(leaving.id(), added.id(), LIMIT));
  }

  @AfterEach
  void close() {
    sim.close();
  }

  /** Writes entries of more than one packet, which wait behind the transfers of their node. */
  private void coordinateUntil(CompletableFuture<?> change) {
    long term = cluster().coordination().node().status().term();
    long sentBytes = sim.network().sentBytes();
    var notes = cluster().store("notes", Codec.STRING, Codec.BYTES);
    CompletableFuture<?> lost =
        await(cluster().coordination().lock("lock").tryAcquire())
            .orElseThrow()
            .lost()
            .toCompletableFuture();
    List<CompletableFuture<?>> writes = new ArrayList<>();
    while (writes.size() < 40 || !change.isDone() && writes.size() < 180) {
      writes.add(notes.put("note", new byte[2_000]));
      sim.run(Duration.ofSeconds(1));
    }
    sim.run(Duration.ofSeconds(2));

    assertThat(cluster().coordination().node().status().term()).as("term").isEqualTo(term);
    assertThat(lost).as("loss of the lock").isNotDone();
    assertThat(new Tally(writes).succeeded()).isEqualTo(writes.size());
    assertThat(change).isCompleted();
    assertThat(sim.network().sentBytes() - sentBytes).isGreaterThan(VALUES * VALUE.length / 2);
  }

  private void found(Kind kind, String... names) {
    initialMembers = Stream.of(names).map(NarrowLinksTest::entry).collect(Collectors.joining(","));
    Stream.of(names).forEach(name -> nodes.add(start(kind, name)));
    nodes.forEach(node -> await(node.service().cluster().ready()));
    sim.run(Duration.ofSeconds(10));
  }

  private SimNode<Service> start(Kind kind, String name) {
    return sim.node(
        NodeId.of(name),
        environment -> {
          Cluster cluster =
              Cluster.open(environment, ClusterOptions.of(entry(name), initialMembers));
          return new Service(cluster, kind.open(cluster));
        });
  }

  private static String entry(String name) {
    return name + "=" + SimNode.addressOf(NodeId.of(name));
  }

  private void fill() {
    for (int i = 0; i < VALUES; i++) {
      await(nodes.get(0).service().calls().put().apply("k" + i, VALUE));
    }
    // The last copies of these writes must not meet a link that has suddenly become narrow.
    sim.run(Duration.ofSeconds(10));
  }

  private SimNode<Service> takeFollower() {
    NodeId leader = cluster().coordination().node().status().leader().orElseThrow();
    int last = nodes.size() - 1;
    return nodes.remove(nodes.get(last).id().equals(leader) ? last - 1 : last);
  }

  private Cluster cluster() {
    return nodes.get(0).service().cluster();
  }

  private <T> T await(CompletableFuture<T> call) {
    return sim.await(call, LIMIT);
  }
}
