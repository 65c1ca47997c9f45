package io.quorate.examples.platform;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.examples.training.ProgressBar;
import io.quorate.replication.training.StepStats;
import io.quorate.replication.training.TrainingJob;
import io.quorate.replication.training.TrainingModel;
import io.quorate.replication.training.TrainingOptions;
import java.io.PrintStream;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/**
 * The demo's two jobs. The first runs on a {@link TrainingCluster}, through {@link TrainingFaults}.
 * The second improves that model on two nodes of the platform, while they serve.
 */
final class Training {
  private static final int SHARDS = 4;
  private static final Duration LEASE = Duration.ofSeconds(2);
  private static final Duration LIMIT = Duration.ofMinutes(10);

  private final Exam exam;
  private final Chronicle chronicle;
  private final PrintStream out;
  private final TrainingOptions options;
  private final long firstSteps;
  private final long allSteps;
  private float[] parameters;
  private long doneSteps;
  private double resumedAfterSeconds;

  /** Plans {@code epochs} in all, of which the first job takes two thirds. */
  Training(Scene scene, int epochs, PrintStream out) {
    this.exam = scene.exam;
    this.chronicle = scene.chronicle;
    this.out = out;
    this.allSteps = Math.max(5, epochs * exam.stepsPerEpoch());
    this.firstSteps = allSteps * 2 / 3;
    this.parameters = exam.learnt().initial();
    this.options =
        TrainingOptions.of(PlatformApplication.JOB, exam.learnt().model(), SHARDS, 1)
            .withLimits(
                new TrainingOptions.Limits(
                    Duration.ofMinutes(2),
                    Duration.ofSeconds(2),
                    (int) Math.max(1, firstSteps / 5),
                    3));
  }

  /** Seconds from the death of the master to the next step of its successor. */
  double resumedAfterSeconds() {
    return resumedAfterSeconds;
  }

  /** Trains the first model on {@code nodes}, of which two are down afterwards. */
  TrainingModel first(TrainingCluster nodes) throws Exception {
    TrainingFaults faults = new TrainingFaults(nodes, firstSteps, bar(0, firstSteps));
    Map<NodeId, CompletableFuture<TrainingModel>> models = new TreeMap<>();
    // The last node joins first and leads, so that the faults of the first two hit workers.
    for (int i = TrainingCluster.NODES.size() - 1; i >= 0; i--) {
      NodeId id = TrainingCluster.NODES.get(i);
      models.put(id, join(nodes.node(id), faults).model());
      Waiting.until(() -> faults.hasMaster() || models.get(id).isDone(), LIMIT, "an election");
    }
    NodeId survivor =
        Waiting.forValue(
            () ->
                models.keySet().stream()
                    .filter(id -> models.get(id).isDone() && nodes.isUp(id))
                    .findFirst(),
            LIMIT,
            "the training");
    TrainingModel model = models.get(survivor).get();
    parameters = model.parameters();
    doneSteps = model.step();
    resumedAfterSeconds = faults.resumedAfterSeconds();
    return model;
  }

  private TrainingJob join(Cluster cluster, TrainingFaults faults) {
    Environment node = cluster.environment();
    return TrainingJob.open(
        cluster,
        options,
        exam.master(node, options, parameters, firstSteps)
            .run(0)
            .lease(LEASE)
            .listener(faults.listenerOf(node.self())),
        exam.worker(node, options, step -> faults.beforeWork(node.self(), step)));
  }

  /** Takes the remaining steps on the nodes of one region, from the first model if there is one. */
  TrainingModel rest(Platform platform) throws Exception {
    long steps = allSteps - doneSteps;
    ProgressBar bar = bar(doneSteps, steps);
    List<CompletableFuture<TrainingModel>> models =
        platform
            .live()
            .filter(node -> node.region().equals(Platform.REGIONS.get(0)))
            .map(node -> node.application().train(options, parameters, steps, bar))
            .toList();
    return models.get(0).get(LIMIT.toSeconds(), TimeUnit.SECONDS);
  }

  private ProgressBar bar(long earlierSteps, long steps) {
    return new ProgressBar(out, System.console() != null, steps) {
      @Override
      public void onStep(StepStats stats) {
        super.onStep(stats);
        chronicle.loss(earlierSteps + stats.step() + 1, stats.loss().mean());
      }

      @Override
      public void event(String text) {
        super.event(text);
        chronicle.remember(text);
      }
    };
  }
}
