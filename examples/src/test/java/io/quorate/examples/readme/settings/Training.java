package io.quorate.examples.readme.settings;

import static io.quorate.core.Blocking.await;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.core.Environment;
import io.quorate.replication.training.BatchSource;
import io.quorate.replication.training.GradientFunction;
import io.quorate.replication.training.Loss;
import io.quorate.replication.training.MasterBuilder;
import io.quorate.replication.training.Optimizer;
import io.quorate.replication.training.TrainingMaster;
import io.quorate.replication.training.TrainingOptions;
import io.quorate.replication.training.TrainingWorker;
import io.quorate.replication.training.WorkerBuilder;
import java.io.IOException;

/** A cluster of one node, and the parts of a job that learns the line y = x. */
@SuppressWarnings("this-escape") // The fields use only the superclass, which is complete.
public abstract class Training extends Profiles {
  protected final Cluster cluster = Cluster.local(directory.resolve("cluster"), 1, "a").getFirst();
  protected final Environment node = cluster.environment();
  protected final TrainingOptions options = TrainingOptions.of("demand", "line-1", 2, 42);
  protected final BatchSource<Float> batches = Job.ONES;
  protected final GradientFunction<Float> gradient =
      (line, slope, sum, context) -> {
        sum[0] += line[0] - slope;
        return new Loss(sum[0] * sum[0] / 2, 1);
      };
  protected final MasterBuilder master = TrainingMaster.builder(node, options, Optimizer.sgd(0.5));
  protected final WorkerBuilder<Float> worker =
      TrainingWorker.builder(node, options, gradient, batches).parameters(2);

  /** Waits for the cluster. */
  protected Training() {
    await(cluster.ready());
  }

  /** The distance from the true slope. */
  protected double validationLoss(float[] line) {
    return Math.abs(line[0] - 1);
  }

  @Override
  public void after() throws IOException {
    cluster.close();
    super.after();
  }
}
