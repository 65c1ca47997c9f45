package io.quorate.life;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.core.Environment;
import io.quorate.replication.training.GradientFunction;
import io.quorate.replication.training.Loss;
import io.quorate.replication.training.MasterBuilder;
import io.quorate.replication.training.Optimizer;
import io.quorate.replication.training.TrainingJob;
import io.quorate.replication.training.TrainingMaster;
import io.quorate.replication.training.TrainingModel;
import io.quorate.replication.training.TrainingOptions;
import io.quorate.replication.training.TrainingWorker;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/** Opens the numbered runs of the job {@code ranker} on nodes of a simulated service. */
final class NightlyTrainers {
  static final Duration STEP_TIMEOUT = Duration.ofMinutes(1);

  private final OperatedStores shop;

  // The deployed settings. A step takes a second.
  int parameters = 100;
  int steps = 2;
  int checkpointEvery = 100;
  double rate = 1;
  boolean acceptsOtherSettings;
  boolean isBroken;

  /** The number of gradients that all nodes have computed. */
  int gradients;

  NightlyTrainers(OperatedStores shop) {
    this.shop = shop;
  }

  /** The first parameter of the model counts the steps, and the second names the night. */
  CompletableFuture<TrainingModel> open(String node, int night) {
    Cluster cluster = shop.cluster(node);
    Environment own = cluster.environment();
    TrainingOptions options =
        TrainingOptions.of("ranker", "v" + parameters, 1, 1)
            .withLimits(
                new TrainingOptions.Limits(
                    STEP_TIMEOUT, Duration.ofSeconds(2), checkpointEvery, 3));
    float[] initial = new float[parameters];
    initial[1] = night;
    GradientFunction<Long> gradient =
        (model, step, sum, context) -> {
          shop.simulation.takeTime(Duration.ofSeconds(1));
          if (isBroken) {
            throw new IllegalStateException("the feature service is down");
          }
          gradients++;
          sum[0] -= 1;
          return new Loss(1, 1);
        };
    MasterBuilder master =
        TrainingMaster.builder(own, options, Optimizer.sgd(rate))
            .initial(initial)
            .run(night)
            .steps(steps);
    return TrainingJob.open(
            cluster,
            options,
            acceptsOtherSettings ? master.acceptOtherSettings() : master,
            TrainingWorker.builder(own, options, gradient, new StepNumberBatches())
                .parameters(parameters))
        .model();
  }

  /** Opens a night on all {@code nodes}, and returns the first two parameters of its model. */
  float[] train(List<String> nodes, int night) {
    List<CompletableFuture<TrainingModel>> models =
        nodes.stream().map(node -> open(node, night)).toList();
    return Arrays.copyOf(models.stream().map(shop::await).toList().get(0).parameters(), 2);
  }
}
