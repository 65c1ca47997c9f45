package io.quorate.examples.digits;

import io.quorate.core.Environment;
import io.quorate.core.EnvironmentOptions;
import io.quorate.examples.cli.TemporaryDirectory;
import io.quorate.pytorch.TorchModel;
import io.quorate.replication.training.AdamOptions;
import io.quorate.replication.training.Optimizer;
import io.quorate.replication.training.ParameterGroup;
import io.quorate.replication.training.StepStats;
import io.quorate.replication.training.TrainingListener;
import io.quorate.replication.training.TrainingMaster;
import io.quorate.replication.training.TrainingModel;
import java.io.IOException;
import java.io.OutputStream;
import java.io.PrintWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Spec;

/** Trains a convolutional network with four processes, and deploys it in place of an older one. */
@Command(
    name = "digits",
    description = "Trains a network with four processes, one of which is killed, and deploys it.",
    subcommands = DigitsComparison.class,
    mixinStandardHelpOptions = true)
public final class DigitsProgram implements Callable<Integer> {
  private static final int WORKERS = 4;
  private static final int STEPS = 120;
  private static final int KILL_AT = 40;

  /** The older version: the network as it was after this step. */
  private static final int FIRST_VERSION = 10;

  private static final int CALIBRATION_BATCHES = 8;
  private static final int MAX_CALLS = 50_000;

  @Spec private CommandSpec spec;

  @Option(
      names = "--data",
      paramLabel = "FILE",
      defaultValue = "",
      description =
          "A Parquet file with the columns digit and pixels, or a CSV file with a digit and 784"
              + " pixels on each line, perhaps gzipped. By default, the program draws digits.")
  private String data;

  @Option(
      names = "--weights",
      paramLabel = "FILE",
      description = "Writes the trained network to this safetensors file.")
  private Path weights;

  private PrintWriter out;

  /** Exits with 0 if the new version was deployed, and the corrupted one rolled back. */
  @Override
  public Integer call() throws Exception {
    out = spec.commandLine().getOut();
    DigitImages all;
    try {
      all = DigitsJob.data(data);
    } catch (IOException e) {
      throw new ParameterException(spec.commandLine(), "--data: " + e.getMessage(), e);
    }
    DigitImages training = DigitsJob.training(all);
    DigitImages unseen = all.part(training.size(), all.size());
    if (training.size() < DigitsJob.SHARDS * DigitsJob.BATCH) {
      throw new ParameterException(
          spec.commandLine(), data + " must have at least 320 digits, has " + all.size());
    }
    try (TemporaryDirectory versions = TemporaryDirectory.create("digits");
        TorchModel<DigitImages> model = DigitsJob.model()) {
      List<DigitImages> calibration = calibration(training);
      Map<String, float[]> trained = train(model, all.size());
      for (var version : trained.entrySet()) {
        model.save(version.getValue(), calibration, versions.path().resolve(version.getKey()));
      }
      if (weights != null) {
        export(model, trained.get("v2"), calibration, unseen);
      }
      return deploy(model, versions.path(), unseen) ? 0 : 1;
    }
  }

  private void export(
      TorchModel<DigitImages> model,
      float[] parameters,
      List<DigitImages> calibration,
      DigitImages unseen)
      throws IOException {
    try (OutputStream file = Files.newOutputStream(weights);
        var network = model.open(parameters, calibration)) {
      model.weights(parameters, calibration).write(file);
      long right =
          IntStream.range(0, unseen.size())
              .filter(i ->
                  ContestantMeasurements.best(
                          network.predict(List.of(unseen.image(i))).get(0).floats(), 0)
                      == unseen.labels().get(i))
              .count();
      out.printf("%s recognises %d of %d unseen digits%n", weights, right, unseen.size());
    }
  }

  /** AdamW with clipping. Biases do not decay. */
  private static Optimizer optimizer(TorchModel<DigitImages> model) {
    AdamOptions options = AdamOptions.of(0.003, 0.05);
    ParameterGroup biases =
        ParameterGroup.of(
            "biases", name -> name.endsWith("bias"), Optimizer.adamW(options.withWeightDecay(0)));
    return Optimizer.grouped(model.layout(), Optimizer.adamW(options), biases).clipped(1);
  }

  static List<DigitImages> calibration(DigitImages training) {
    List<DigitImages> batches = new ArrayList<>();
    for (int i = 0; i < CALIBRATION_BATCHES; i++) {
      batches.add(training.part(i * DigitsJob.BATCH, (i + 1) * DigitsJob.BATCH));
    }
    return batches;
  }

  /** Returns the parameters of all versions. */
  private Map<String, float[]> train(TorchModel<DigitImages> model, int digits) throws Exception {
    out.printf("%d processes train on %,d digits: %s%n", WORKERS, digits * 4 / 5, model);
    Map<String, float[]> versions = new ConcurrentHashMap<>();
    List<Process> workers = new CopyOnWriteArrayList<>();
    TrainingListener listener =
        new TrainingListener() {
          @Override
          public void onStep(StepStats stats) {
            if (stats.step() % 20 == 0) {
              out.printf(
                  Locale.ROOT,
                  "step %3d   loss %.3f   %d workers%n",
                  stats.step(),
                  stats.loss().mean(),
                  stats.workers());
            }
            if (stats.step() == KILL_AT) {
              out.printf("worker-1 (process %d) is killed%n", workers.get(0).pid());
              workers.get(0).destroyForcibly();
            }
          }

          @Override
          public void onModel(TrainingModel snapshot) {
            if (snapshot.step() == FIRST_VERSION) {
              versions.put("v1", snapshot.parameters());
            }
          }
        };
    try (Environment node = Environment.real(EnvironmentOptions.of(DigitsJob.MASTER, "digits"));
        TrainingMaster master =
            TrainingMaster.builder(node, DigitsJob.options(model), optimizer(model))
                .initial(model.initial(42))
                .steps(STEPS)
                .modelEvery(FIRST_VERSION)
                .listener(listener)
                .open()) {
      for (int i = 1; i <= WORKERS; i++) {
        workers.add(start("worker-" + i, node.transport().address().toString()));
      }
      versions.put("v2", master.report().get(10, TimeUnit.MINUTES).parameters());
    } finally {
      workers.forEach(Process::destroyForcibly);
      for (Process worker : workers) {
        worker.waitFor();
      }
    }
    // A few weights are lost, as after a faulty conversion.
    float[] corrupted = versions.get("v2").clone();
    Arrays.fill(corrupted, corrupted.length - 5, corrupted.length, Float.NaN);
    versions.put("v3", corrupted);
    return versions;
  }

  private Process start(String name, String master) throws IOException {
    return new ProcessBuilder(
            Path.of(System.getProperty("java.home"), "bin", "java").toString(),
            "-Xmx512m",
            "-XX:+UseSerialGC",
            "-XX:TieredStopAtLevel=1", // The network computes in native code.
            "-cp",
            System.getProperty("java.class.path"),
            DigitsJob.class.getName(),
            name,
            master,
            data)
        .redirectError(ProcessBuilder.Redirect.INHERIT)
        .start();
  }

  private boolean deploy(TorchModel<DigitImages> model, Path versions, DigitImages unseen)
      throws Exception {
    try (DigitsDeployment deployment = new DigitsDeployment(model, versions, "v1")) {
      deployment.tryVersion("v2", 20);
      out.println("v2, the trained network, answers 20 % of the users of v1");
      var trial = report(deployment.ask(unseen));
      boolean better =
          trial.containsKey("v2") && accuracy(trial.get("v2")) > accuracy(trial.get("v1"));
      if (better) {
        deployment.promote("v2");
        out.println("v2 answers all users");
      }
      deployment.tryVersion("v3", 10);
      out.println("v3, which was corrupted, answers 10 % of the users");
      // A verdict needs more failures than a short outage causes, so the users call repeatedly.
      TreeMap<String, DigitsDeployment.Tally> after;
      boolean rolledBack;
      int asked = 0;
      do {
        after = deployment.ask(unseen);
        asked += unseen.size();
        rolledBack = deployment.split().rolledBack().contains("v3");
      } while (!rolledBack && asked < MAX_CALLS);
      report(after);
      int answers = after.values().stream().mapToInt(DigitsDeployment.Tally::calls).sum();
      out.printf(
          "v3 %s after %d calls; %d of %d users got an answer%n",
          rolledBack ? "was rolled back" : "is still in use",
          deployment.attempts("v3"),
          answers,
          unseen.size());
      return better && rolledBack && answers == unseen.size();
    }
  }

  private TreeMap<String, DigitsDeployment.Tally> report(
      TreeMap<String, DigitsDeployment.Tally> tallies) {
    tallies.forEach((version, tally) ->
        out.printf(
            Locale.ROOT,
            "  %s: %.1f %% of %d digits recognised%n",
            version,
            100 * accuracy(tally),
            tally.calls()));
    return tallies;
  }

  private static double accuracy(DigitsDeployment.Tally tally) {
    return (double) tally.right() / tally.calls();
  }
}
