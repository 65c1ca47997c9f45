package io.quorate.models;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.cluster.ClusterOptions;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.core.NodeId;
import io.quorate.core.codec.Codec;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import io.quorate.core.sim.SimulationOptions;
import io.quorate.replication.checkpoint.ShardSource;
import io.quorate.resilience.Deadline;
import io.quorate.resilience.serving.Model;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.function.IntFunction;

/**
 * A simulated cluster of one node, with published versions that answer a number with a {@code T}.
 */
final class ScoredNode<T> implements AutoCloseable {
  static final String MODEL = "ranker";

  record Version<T>(IntFunction<T> function) implements Model<Integer, T> {
    @Override
    public List<T> predict(List<Integer> inputs) {
      return inputs.stream().map(function::apply).toList();
    }
  }

  final Simulation sim = Simulation.of(SimulationOptions.seeded(1).withBuggify(false));
  final List<ModelRegistry.Answer<T>> answers = new ArrayList<>();
  private final SimNode<ModelRegistry<Integer, T>> node;
  private int calls;
  private Cluster cluster;

  ScoredNode(Map<String, IntFunction<T>> versions) {
    this(versions, Optional.empty());
  }

  ScoredNode(Map<String, IntFunction<T>> versions, Optional<ReleaseGate<Integer, T>> gate) {
    String self = "a=" + SimNode.addressOf(NodeId.of("a"));
    ModelRegistry.Loader<Integer, T> loader = files -> new Version<>(versions.get(files.version()));
    node =
        sim.node(
            NodeId.of("a"),
            environment -> {
              cluster = Cluster.open(environment, ClusterOptions.of(self, self));
              return gate.isEmpty()
                  ? ModelRegistry.open(cluster, loader)
                  : ModelRegistry.open(
                      cluster, loader, RegistryOptions.defaults(), _ -> true, gate.get());
            });
    await(registry().ready());
    for (String version : new TreeSet<>(versions.keySet())) {
      await(registry().publish(MODEL, version, Map.of("file", ShardSource.of(new byte[1]))));
    }
  }

  ModelRegistry<Integer, T> registry() {
    return node.service();
  }

  ConsistentStore<String, byte[]> store() {
    return cluster.store(ModelRegistry.NAME, Codec.STRING, Codec.BYTES);
  }

  /** From now on, a new user calls every 20 ms. */
  void traffic() {
    sim.every(
        Duration.ofMillis(20),
        () -> {
          Deadline end =
              Deadline.after(Duration.ofSeconds(1), node.environment().clock()::monotonicNanos);
          registry().answer(MODEL, "user " + ++calls, calls, end).thenAccept(answers::add);
        });
    sim.run(Duration.ofSeconds(2));
  }

  <R> R await(CompletableFuture<R> future) {
    return sim.await(future, Duration.ofMinutes(20));
  }

  Throwable failureOf(CompletableFuture<?> future) {
    return await(future.handle((result, failure) -> FailureInspector.cause(failure)));
  }

  @Override
  public void close() {
    sim.close();
  }
}
