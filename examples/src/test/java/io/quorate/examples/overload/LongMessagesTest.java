package io.quorate.examples.overload;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.cluster.ClusterOptions;
import io.quorate.consensus.raft.RaftStatus;
import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.sim.SimCluster;
import io.quorate.core.sim.Simulation;
import io.quorate.core.sim.SimulationOptions;
import io.quorate.replication.training.BatchSource;
import io.quorate.replication.training.GradientFunction;
import io.quorate.replication.training.Loss;
import io.quorate.replication.training.Optimizer;
import io.quorate.replication.training.TrainingJob;
import io.quorate.replication.training.TrainingMaster;
import io.quorate.replication.training.TrainingOptions;
import io.quorate.replication.training.TrainingWorker;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Values and models that occupy a link for longer than the election timeout. */
@Tag("slow")
class LongMessagesTest {
  private static final Duration LIMIT = Duration.ofMinutes(20);
  private static final byte[] VALUE = new byte[1_000_000];

  private final Simulation sim =
      Simulation.of(SimulationOptions.seeded(Long.getLong("test.seed", 1)).withBuggify(false));
  private final List<Cluster> nodes = new ArrayList<>();
  private final List<CompletableFuture<?>> losses = new ArrayList<>();
  private long term;

  @ParameterizedTest
  @CsvSource({
    "STORE, 3, 10",
    "SHARDED, 3, 10",
    "QUORUM, 3, 10",
    "TOPICS, 3, 10",
    "STORE, 7, 30",
  })
  void a_value_of_a_megabyte_costs_no_leader(Kind kind, int size, int megabits) {
    found(size);
    List<Kind.Calls> callers = nodes.stream().map(kind::open).toList();
    narrow(megabits);

    List<CompletableFuture<?>> calls = new ArrayList<>();
    for (Kind.Calls caller : callers) {
      calls.add(caller.put().apply("key", VALUE));
      sim.run(Duration.ofSeconds(8));
      if (kind != Kind.TOPICS) {
        calls.add(caller.get().apply("key"));
        sim.run(Duration.ofSeconds(5));
      }
    }

    assertNothingIsLost();
    assertThat(calls).allSatisfy(call -> assertThat(call).isCompleted());
  }

  @ParameterizedTest
  @CsvSource({"3, 2, 100000", "7, 2, 100000", "7, 2, 15000"})
  void training_costs_no_leader(int size, int megabits, int parameters) {
    found(size);
    narrow(megabits);

    List<TrainingJob> jobs =
        nodes.stream().map(node -> train(sim, node, size, parameters)).toList();
    jobs.forEach(job -> sim.await(job.ended(), LIMIT));

    assertNothingIsLost();
  }

  @AfterEach
  void close() {
    sim.close();
  }

  /** Joins a job of twelve steps. */
  static TrainingJob train(Simulation sim, Cluster cluster, int workers, int parameters) {
    TrainingOptions options = TrainingOptions.of("ranker", "v1", workers, 1);
    GradientFunction<Integer> gradient =
        (model, shard, sum, context) -> {
          sim.takeTime(Duration.ofMillis(100));
          sum[shard] += 1;
          return new Loss(1, 1);
        };
    Environment node = cluster.environment();
    return TrainingJob.open(
        cluster,
        options,
        TrainingMaster.builder(node, options, Optimizer.sgd(0.01))
            .initial(new float[parameters])
            .run(0)
            .steps(12),
        TrainingWorker.builder(node, options, gradient, new ShardNumbers()).parameters(parameters));
  }

  private static final class ShardNumbers implements BatchSource<Integer> {
    @Override
    public Integer batch(long epoch, long step, int shard, int shards) {
      return shard;
    }

    @Override
    public long stepsPerEpoch() {
      return 1_000;
    }
  }

  private void found(int size) {
    List<NodeId> ids = IntStream.range(0, size).mapToObj(i -> NodeId.of("n" + i)).toList();
    String initialMembers = SimCluster.addresses(ids);
    for (NodeId id : ids) {
      nodes.add(
          sim.node(id, its -> Cluster.open(its, ClusterOptions.of(id.value(), initialMembers)))
              .service());
    }
  }

  /** Gives each node a lock, and then limits the links. */
  private void narrow(int megabits) {
    nodes.forEach(node -> sim.await(node.ready(), LIMIT));
    for (Cluster node : nodes) {
      var lock = node.coordination().lock("lock-" + losses.size());
      losses.add(sim.await(lock.tryAcquire(), LIMIT).orElseThrow().lost().toCompletableFuture());
    }
    sim.run(Duration.ofSeconds(10));
    term = status(nodes.get(0)).term();
    sim.network().bandwidth(megabits * 1_000_000L);
  }

  private void assertNothingIsLost() {
    assertThat(nodes).map(node -> status(node).term() - term).as("new terms").containsOnly(0L);
    assertThat(losses).as("losses of locks").noneMatch(CompletableFuture::isDone);
  }

  private static RaftStatus status(Cluster node) {
    return node.coordination().node().status();
  }
}
