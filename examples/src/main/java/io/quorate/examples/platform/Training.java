package io.quorate.examples.platform;

import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.examples.training.ProgressBar;
import io.quorate.replication.training.StepStats;
import io.quorate.replication.training.TrainingMaster;
import io.quorate.replication.training.TrainingModel;
import io.quorate.replication.training.TrainingOptions;
import io.quorate.replication.training.Weights;
import java.io.PrintStream;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;

/**
 * Training through failures: a straggler from the beginning, a worker killed after a third of the
 * first steps, the master after two thirds. The last steps are made later, by fewer workers.
 *
 * <p>The workers run in the master's region, since each step would otherwise take a round trip
 * between regions. If another region takes over, they are started again there.
 */
final class Training {
  private static final int WORKERS = 4;
  private static final int SHARDS = WORKERS;
  private static final Duration STRAGGLING = Duration.ofMillis(60);

  private final Exam exam;
  private final Platform platform;
  private final Path directory;
  private final TrainingOptions options;
  private final long firstSteps;
  private final long allSteps;
  private final PrintStream out;
  private final Chronicle chronicle;

  /** The workers that should run, each with the time that it adds to a piece of work. */
  private final Map<String, Duration> wanted = new TreeMap<>();

  private final Map<String, Environment> workers = new TreeMap<>();
  private volatile long stepsDone;
  private volatile long lastStepNanos;
  private long electedNanos;
  private double resumedAfterSeconds;

  /** The running master and its node; null if there is none. */
  private TrainingMaster master;

  private volatile PlatformNode leader;

  /** A job of {@code epochs}; two thirds of it are for the first model. */
  Training(
      Exam exam,
      Platform platform,
      Path directory,
      int epochs,
      PrintStream out,
      Chronicle chronicle) {
    this.exam = exam;
    this.platform = platform;
    this.directory = directory;
    this.allSteps = Math.max(5, epochs * exam.stepsPerEpoch());
    this.firstSteps = allSteps * 2 / 3;
    this.out = out;
    this.chronicle = chronicle;
    this.options =
        TrainingOptions.of("platform", exam.learnt().model(), SHARDS, 1)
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

  /** Trains the first model; the first master's node is down afterwards. */
  Weights first() throws Exception {
    try {
      for (int i = 0; i < WORKERS; i++) {
        wanted.put("w" + i, i == 0 ? STRAGGLING : Duration.ZERO);
      }
      ProgressBar bar = bar(firstSteps);
      bar.event("worker w0 is a straggler: its work takes " + STRAGGLING.toMillis() + " ms longer");
      until(() -> stepsDone >= firstSteps / 3, firstSteps, bar);
      bar.event("worker w1 is killed");
      wanted.remove("w1");
      stop(workers.remove("w1"));
      until(() -> stepsDone >= 2 * firstSteps / 3, firstSteps, bar);
      bar.event(leader.id() + ", which leads the training, is killed");
      leader.kill();
      long killedNanos = System.nanoTime();
      until(() -> leader.isUp() && lastStepNanos - electedNanos > 0, firstSteps, bar);
      resumedAfterSeconds = (System.nanoTime() - killedNanos) / 1e9;
      until(() -> false, firstSteps, bar);
      return Weights.of(exam.layout(), master.report().get().parameters());
    } finally {
      end();
    }
  }

  /** Takes the remaining steps as a job on the nodes of one region, while they serve. */
  TrainingModel rest() throws Exception {
    ProgressBar bar = bar(allSteps);
    List<CompletableFuture<TrainingModel>> models =
        platform
            .live()
            .filter(node -> node.region().equals(Platform.REGIONS.get(0)))
            .map(node -> node.application().join(options, allSteps, bar))
            .toList();
    return models.get(0).get(10, TimeUnit.MINUTES);
  }

  /** Lets the elected node lead until {@code condition} holds, or the job has all its steps. */
  private void until(BooleanSupplier condition, long steps, ProgressBar bar) throws Exception {
    Waiting.until(
        () -> {
          if (master == null || !leads(leader) || master.report().isCompletedExceptionally()) {
            elect(steps, bar);
          }
          CompletableFuture<?> report = master.report();
          return condition.getAsBoolean() || report.isDone() && !report.isCompletedExceptionally();
        },
        Duration.ofMinutes(10),
        "the training");
  }

  private static boolean leads(PlatformNode node) {
    return node.isUp() && !node.isCut() && node.application().election.isLeader();
  }

  private void elect(long steps, ProgressBar bar) throws Exception {
    String task = master == null ? "leads the training" : "resumes from the newest checkpoint";
    if (master != null) {
      if (leader.isUp() && master.report().isCompletedExceptionally()) {
        bar.event("training stopped: " + master.report().handle((any, why) -> why).get());
        Waiting.pause(200_000_000);
      }
      master.close();
    }
    leader = platform.await(node -> node.election.isLeader(), "an election");
    bar.event(leader.id() + " is elected and " + task);
    moveWorkers(leader.region());
    electedNanos = System.nanoTime();
    master = leader.application().train(options, steps, bar);
  }

  private void end() {
    if (master != null) {
      master.close();
    }
    master = null;
    stopWorkers();
  }

  private ProgressBar bar(long steps) {
    return new ProgressBar(out, System.console() != null, steps) {
      @Override
      public void onStep(StepStats stats) {
        super.onStep(stats);
        chronicle.loss(stats.step() + 1, stats.loss().mean());
        stepsDone = stats.step() + 1;
        lastStepNanos = System.nanoTime();
      }

      @Override
      public void event(String text) {
        super.event(text);
        chronicle.remember(text);
      }
    };
  }

  private void moveWorkers(String region) {
    if (workers.values().stream().noneMatch(its -> its.zone().orElseThrow().equals(region))) {
      stopWorkers();
      wanted.forEach((name, delay) -> workers.put(name, startWorker(name, region, delay)));
    }
  }

  private void stopWorkers() {
    workers.values().forEach(this::stop);
    workers.clear();
  }

  private Environment startWorker(String name, String region, Duration delay) {
    NodeId id = NodeId.of(name);
    Environment worker =
        Environment.real(PlatformNode.options(id, region, directory.resolve(name)));
    exam.worker(platform.wiring.add(worker), options, delay)
        .master(() -> Optional.of(leader.id()))
        .open();
    return worker;
  }

  private void stop(Environment worker) {
    platform.wiring.remove(worker.self());
    worker.close();
  }
}
