package io.quorate.examples.platform;

import io.quorate.models.ReleaseOptions;
import io.quorate.replication.training.TrainingModel;
import io.quorate.replication.training.Weights;
import io.quorate.resilience.Guard;
import java.io.PrintStream;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.concurrent.TimeUnit;

/** The whole, from the data to the score: elect, train, publish, serve, survive. */
final class Story {
  private static final Duration START_LIMIT = Duration.ofSeconds(30);
  private static final double RESUME_LIMIT_SECONDS = 5;
  private static final double LATENCY_LIMIT_MILLIS = 100;
  private static final double AVAILABILITY_PERCENT = 99.99;
  /** Of what as many single replicas would answer. */
  private static final double SCALING_LIMIT = 0.8;

  private static final ReleaseOptions QUICK =
      ReleaseOptions.defaults()
          .withSteps(10, 50)
          .withStepTime(Duration.ofSeconds(1))
          .withMinCalls(30)
          .withPatience(Duration.ofSeconds(15))
          .withProbation(300, Duration.ofSeconds(2));

  private final Settings settings;
  private final Scene scene;
  private final Chronicle chronicle;
  private final Exam exam;
  private final Platform platform;
  private final Path root;
  private final Training training;
  private final Scorecard score = new Scorecard();

  /** A story that is played on {@code platform}, with the workers' files below {@code root}. */
  Story(Settings settings, PrintStream out, Scene scene, Platform platform, Path root) {
    this.settings = settings;
    this.scene = scene;
    this.chronicle = scene.chronicle;
    this.exam = scene.exam;
    this.platform = platform;
    this.root = root;
    this.training = new Training(scene, settings.epochsOf(exam), out);
  }

  /** Plays it to its end. */
  Scorecard play() throws Exception {
    try (TrainingCluster trainers = new TrainingCluster()) {
      publishFirst(train(trainers));
      double rate = settings.rate().orElseGet(() -> new RateSearch(scene).find(score));
      try (SchedulingDelay delay = new SchedulingDelay()) {
        serve(rate);
        scale();
        delay.addTo(score);
      }
      if (settings.endsWithSearch()) {
        chronicle.title("The highest rate within the limits");
        new RateSearch(scene).findQuickly(score);
      }
    }
    scene.score(score.rows());
    return score;
  }

  private Weights train(TrainingCluster trainers) throws Exception {
    chronicle.title("Three regions, 80 to 220 ms apart: elect, train, survive");
    trainers.start(root);
    platform.nodes().forEach(PlatformNode::start);
    Weights first = training.first(trainers).weights(exam.layout());
    trainers.killAll();
    // The live page may have killed nodes meanwhile.
    for (PlatformNode node : platform.nodes().stream().filter(x -> !x.isUp()).toList()) {
      node.start();
      chronicle.event(node.id() + " is back");
    }
    return first;
  }

  private void publishFirst(Weights weights) throws Exception {
    chronicle.title("Publish and serve");
    for (PlatformNode node : platform.live().toList()) {
      node.application().features.ready().get(2, TimeUnit.MINUTES);
    }
    Users users = new Users(exam);
    users.introduce(platform.any().features);
    chronicle.event(
        "the profiles of " + users.count() + " users are in the feature store, three copies each");
    release(platform, 1, weights);
    platform.serve();
    chronicle.event("model 1 is in the registry, and served by all replicas");
    Exam.Question question = exam.heldOut().get(0);
    Front.Answer first = firstAnswer(question);
    chronicle.event(
        "first prediction: \"" + question.text() + "\" is "
            + exam.classes().get(first.prediction().label()) + ", says " + first.replica());
    score.atMost(
        "start to first prediction, training included: 30 s",
        chronicle.seconds(),
        START_LIMIT.toSeconds(),
        "s");
    int asked = WarmUp.run(platform.front(), exam.heldOut());
    chronicle.event(
        String.format(Locale.ROOT, "replicas are warm after %,d synthetic requests", asked));
  }

  /** Releases a version, and waits until all nodes that run serve it. */
  static void release(Platform platform, long version, Weights weights) throws Exception {
    platform.any().release(String.valueOf(version), weights, QUICK).get(2, TimeUnit.MINUTES);
    Waiting.until(
        () -> platform.live().allMatch(node -> node.application().version() == version),
        START_LIMIT,
        "the arrival of model " + version + " on all replicas");
  }

  /** Asks until there is an answer: connections have yet to be made. */
  private Front.Answer firstAnswer(Exam.Question question) throws Exception {
    String user = Users.who(question.label(), 0);
    return Waiting.forValue(
        () ->
            platform
                .front()
                .predict(Platform.REGIONS.get(0), user, question.text())
                .handle((answer, failure) -> Optional.ofNullable(answer))
                .get(),
        START_LIMIT,
        "the first prediction");
  }

  private void serve(double rate) throws Exception {
    Load load = new Load(platform.front()::predict, exam.heldOut(), rate);
    scene.load(load);
    chronicle.event(
        String.format(Locale.ROOT, "users send %,.0f requests per second", rate));
    TrainingModel trained = training.rest(platform);
    chronicle.event("training continued in the background; its last checkpoint becomes model 2");
    Ledger ledger = new Ledger(platform);
    long failedBefore = load.failed();
    long fromRemote = releaseWhileScaling(trained.weights(exam.layout()));
    long failedMeanwhile = load.failed() - failedBefore;

    chronicle.title("Serve while things break (seed " + settings.seed() + ")");
    List<Fault> faults = FaultSchedule.of(settings.seed(), platform, ledger);
    Duration slot = settings.serving().dividedBy(faults.size());
    Trial trial = new Trial(chronicle, load);
    for (Fault fault : faults) {
      trial.of(fault, slot);
    }
    load.stop();
    ledger.stop();
    score(load);
    score.atMost("requests failed while replicas reloaded: 0", failedMeanwhile, 0, "");
    score.atLeast(score.untimed("answers of remote replicas, at least 1"), fromRemote, 1, "");
    score.tell("writes acknowledged during the faults", ledger.acknowledged(), "");
    score.atMost(score.untimed("acknowledged writes lost: 0"), ledger.lost(), 0, "");
    score.atMost(
        "training resumes after its master died: 5 s",
        training.resumedAfterSeconds(),
        RESUME_LIMIT_SECONDS,
        "s");
    for (Trial.Result result : trial.results()) {
      score.atMost(
          String.format(
              Locale.ROOT, "%s, recovered in %.0f s", result.fault(), result.limitSeconds()),
          result.seconds(),
          result.limitSeconds(),
          "s");
    }
    double required = exam.requiredAccuracy();
    score.atLeast(
        score.untimed(
            String.format(Locale.ROOT, "accuracy on held-out data, at least %.2f", required)),
        exam.learnt().accuracy(trained.parameters()),
        required,
        "");
    score.tell("accuracy as served, with the users' profiles", load.accuracy(), "");
    score.tell("answers that had the user's profile", 100 * load.profiledShare(), "%");
    Guard.Stats calls = platform.front().stats();
    score.tell(
        "retries per 100 requests",
        100.0 * (calls.retries() + calls.hedges()) / calls.calls(),
        "");
  }

  /** Releases model 2 while remote replicas come and go; returns the number of their answers. */
  private long releaseWhileScaling(Weights weights) throws Exception {
    try (ReplicaAutoscaler autoscaling = new ReplicaAutoscaler(platform)) {
      autoscaling.scaleUp();
      chronicle.event("three remote replicas have joined without an operator, and get requests");
      release(platform, 2, weights);
      chronicle.event("model 2 has gone to 10 %, to 50 % and then to all of the users");
      autoscaling.scaleDown();
      chronicle.event("the remote replicas have left in order");
      return autoscaling.answers();
    }
  }

  private void score(Load load) {
    score.tell("requests answered", load.answered(), "");
    score.tell("predictions per second, sustained", load.answeredPerSecond(), "");
    score.tell("per day", load.answeredPerSecond() * TimeUnit.DAYS.toSeconds(1), "");
    score.tell("latency p50", load.latencies().millis(0.5), "ms");
    score.atMost(
        "latency p99, at most 100 ms", load.latencies().millis(0.99), LATENCY_LIMIT_MILLIS, "ms");
    score.tell("latency p99.9", load.latencies().millis(0.999), "ms");
    score.tell("users of a lost region: answers from another one", load.remoteAnswers(), "");
    score.tell(
        "users of a lost region: time limit instead of 250 ms", Front.DEADLINE.toMillis(), "ms");
    score.tell("users of a lost region: latency p50", load.remoteLatencies().millis(0.5), "ms");
    score.tell("users of a lost region: latency p99", load.remoteLatencies().millis(0.99), "ms");
    score.atLeast(
        "answered within 250 ms, at least 99.99 %",
        100 * load.availability(),
        AVAILABILITY_PERCENT,
        "%");
  }

  private void scale() throws Exception {
    chronicle.title(
        "Throughput of a balancer as replicas are added (each prediction is delayed by "
            + Scaling.SERVICE.toMillis() + " ms)");
    List<Scaling.Point> points = new Scaling(platform, exam.heldOut()).measure();
    for (Scaling.Point point : points) {
      chronicle.fact(
          String.format(
              Locale.ROOT, "%d %-8s  %,6.0f per second",
              point.replicas(), point.replicas() == 1 ? "replica" : "replicas", point.perSecond()));
    }
    int all = platform.nodes().size();
    Scaling.Point most = points.isEmpty() ? null : points.get(points.size() - 1);
    boolean isWhole = most != null && most.replicas() == all;
    double limit = SCALING_LIMIT * all;
    String title = String.format(Locale.ROOT, "%d replicas, at least %.1f times one", all, limit);
    double times = isWhole ? most.perSecond() / points.get(0).perSecond() : Double.NaN;
    score.atLeast(title, times, limit, "times");
  }
}
