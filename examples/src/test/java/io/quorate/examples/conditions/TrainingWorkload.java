package io.quorate.examples.conditions;

import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.replication.checkpoint.CheckpointOptions;
import io.quorate.replication.checkpoint.CheckpointStore;
import io.quorate.replication.training.GradientFunction;
import io.quorate.replication.training.Loss;
import io.quorate.replication.training.Optimizer;
import io.quorate.replication.training.TrainingMaster;
import io.quorate.replication.training.TrainingOptions;
import io.quorate.replication.training.TrainingWorker;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;

/** Trains a dense model. The bulk transfer is a second job, with a million parameters. */
final class TrainingWorkload extends JobWorkload implements Workload.Bulk {
  private static final int LARGE_PARAMETERS = 1_000_000;
  private static final int LARGE_STEPS = 3;

  TrainingWorkload(Cluster cluster) {
    super(cluster);
  }

  @Override
  void start() {
    cluster.start(cluster.members(), this::open);
  }

  private Environment open(Environment node) {
    if (node.self().equals(cluster.lastMember())) {
      openMaster(node, 0, CheckpointStore.open(node, CheckpointOptions.in("checkpoints")));
    } else {
      openWorker(node, JOB, 1, (parameters, step, sum, context) -> compute(parameters, step, sum));
    }
    return node;
  }

  /** The parameters go to the workers, and the gradients return. */
  @Override
  Optional<Cost> cost() {
    return Optional.of(new Cost(0, 1, COMPUTING));
  }

  @Override
  public Transfer beginTransfer() {
    return train("large", cluster.members().subList(0, cluster.members().size() - 1));
  }

  /** Eight workers share the master's link, so that each model takes seconds to arrive. */
  @Override
  void probe(Condition condition) {
    if (condition != Condition.NARROW) {
      return;
    }
    List<NodeId> workers = IntStream.range(0, 8).mapToObj(i -> NodeId.of("w" + i)).toList();
    cluster.start(workers, node -> node);
    Transfer job = train("shared", workers);
    double idealMillis = job.bytes() * 8e3 / Condition.NARROW_BITS_PER_SECOND;
    cluster.sim().await(job.arrived().get(), Duration.ofMillis(Math.round(idealMillis / 0.7)));
  }

  private Transfer train(String name, List<NodeId> workers) {
    TrainingOptions job = TrainingOptions.of(name, "v1", workers.size(), 1);
    GradientFunction<Long> dense =
        (parameters, step, sum, context) -> {
          Arrays.fill(sum, 1);
          return new Loss(1, 1);
        };
    for (NodeId worker : workers) {
      openWorker(cluster.sim().node(worker).environment(), job, LARGE_PARAMETERS, dense);
    }
    Environment lead = cluster.sim().node(cluster.lastMember()).environment();
    CompletableFuture<Boolean> trained =
        TrainingMaster.builder(lead, job, Optimizer.sgd(1))
            .initial(new float[LARGE_PARAMETERS])
            .steps(LARGE_STEPS)
            .reduceOnMaster()
            .open()
            .report()
            .thenApply(report -> true);
    // In lock step, the master's link carries the parameters and then the gradients.
    long bytes = 2L * LARGE_STEPS * workers.size() * LARGE_PARAMETERS * Float.BYTES;
    return new Transfer(bytes, () -> trained);
  }

  private void openWorker(
      Environment node, TrainingOptions job, int parameters, GradientFunction<Long> gradient) {
    TrainingWorker.builder(node, job, gradient, BATCHES)
        .parameters(parameters)
        .master(cluster.lastMember())
        .open();
  }
}
