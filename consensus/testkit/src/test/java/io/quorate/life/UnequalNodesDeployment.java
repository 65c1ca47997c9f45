package io.quorate.life;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.core.Environment;
import io.quorate.core.codec.Codec;
import io.quorate.core.sim.DiskOptions;
import io.quorate.replication.checkpoint.CheckpointStore;
import io.quorate.replication.training.GradientFunction;
import io.quorate.replication.training.Loss;
import io.quorate.replication.training.Optimizer;
import io.quorate.replication.training.TrainingJob;
import io.quorate.replication.training.TrainingMaster;
import io.quorate.replication.training.TrainingModel;
import io.quorate.replication.training.TrainingOptions;
import io.quorate.replication.training.TrainingWorker;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;

/**
 * Three voters without room for a checkpoint, and two to four large nodes that train each night.
 * Both trainers lose their disks twice. The first loss takes the model, and must be reported.
 * Before the second, one voter gets a larger disk, so the model must survive.
 */
final class UnequalNodesDeployment extends Deployment<Cluster> {
  private static final List<String> VOTERS = List.of("n1", "n2", "n3");
  private static final TrainingOptions JOB = TrainingOptions.of("ranker", "v1", 2, 1);
  private static final int PARAMETERS = 2_000_000;
  private static final int STEPS = 2;

  /** The result of the job that each trainer has opened last. */
  private final Map<String, CompletableFuture<TrainingModel>> models = new TreeMap<>();

  private List<String> trainers = List.of("n4", "n5");
  private int night;
  private int gradients;

  UnequalNodesDeployment(long seed) {
    super(seed, 5, DiskOptions.defaults());
  }

  @Override
  CompletableFuture<Cluster> open(Cluster cluster) {
    if (trainers.contains(cluster.environment().self().value())) {
      CheckpointStore.open(cluster, JOB.job());
      if (night > 0 && !restoring) {
        openJob(cluster);
      }
    }
    return cluster.ready().thenApply(ready -> cluster);
  }

  /** The first parameter counts the steps, and the second names the night. */
  private void openJob(Cluster cluster) {
    Environment node = cluster.environment();
    float[] initial = new float[PARAMETERS];
    initial[1] = night;
    GradientFunction<Long> gradient =
        (parameters, step, sum, context) -> {
          simulation.takeTime(Duration.ofSeconds(10));
          gradients++;
          sum[0] -= 1;
          return new Loss(1, 1);
        };
    TrainingJob job =
        TrainingJob.open(
            cluster,
            JOB,
            TrainingMaster.builder(node, JOB, Optimizer.sgd(1))
                .initial(initial)
                .run(night)
                .steps(STEPS),
            TrainingWorker.builder(node, JOB, gradient, new StepNumberBatches())
                .parameters(PARAMETERS));
    models.put(node.self().value(), job.model());
  }

  @Override
  void live() {
    VOTERS.forEach(name -> node(name).disk().freeBytes(Float.BYTES * PARAMETERS * 9L / 10));
    load(
        "a write",
        Duration.ofSeconds(2),
        cluster -> cluster.store("settings", Codec.STRING, Codec.LONG).put("night", (long) night));
    upgrade(Duration.ofSeconds(5));
    trainNextNight();

    assertThat(command("doctor").text()).contains("checkpoints/ranker has copies only on");
    loseTrainers();
    for (String name : trainers) {
      assertThatThrownBy(() -> await("the lost model", CALL_LIMIT, models.get(name)))
          .hasMessageContaining("of job ranker, with step 2, is lost");
    }
    trainNextNight();

    List<String> borrowed = List.of("n6", "n7");
    trainers = List.of("n4", "n5", "n6", "n7");
    borrowed.forEach(this::add);
    trainNextNight();
    trainers = List.of("n4", "n5");
    borrowed.forEach(this::restart);
    trainNextNight();
    borrowed.forEach(this::remove);

    int computed = gradients;
    restoreIntoNewCluster(backUp(), models::clear);
    verifyModels();
    trainers = List.of("n4", "n8");
    replace("n5", "n8");
    assertThat(command("doctor").text()).contains("has copies only on n4, n8");
    verifyModels();
    assertThat(gradients).as("gradients, since the model needs no training").isEqualTo(computed);
    trainNextNight();

    node("n2").disk().restoreCapacity();
    simulation.run(Duration.ofMinutes(2));
    assertThat(command("doctor").text()).doesNotContain("has copies only on");
    computed = gradients;
    loseTrainers();
    verifyModels();
    assertThat(gradients).as("gradients, since a voter has the model").isEqualTo(computed);
  }

  private void loseTrainers() {
    trainers.forEach(this::kill);
    trainers.forEach(name -> node(name).wipe());
    simulation.run(Duration.ofSeconds(30));
    trainers.forEach(this::start);
  }

  private void trainNextNight() {
    night++;
    eventLog.tell("night " + night + " begins on " + trainers);
    trainers.forEach(name -> openJob(service(name)));
    verifyModels();
    simulation.run(Duration.ofMinutes(1));
  }

  private void verifyModels() {
    for (String name : trainers) {
      String what = "night " + night + " on " + name;
      float[] trained = await(what, Duration.ofMinutes(5), models.get(name)).parameters();
      assertThat(new float[] {trained[0], trained[1]}).as(what).containsExactly(STEPS, night);
    }
  }
}
