package io.quorate.examples.digits;

import io.quorate.core.Environment;
import io.quorate.examples.cli.TemporaryDirectory;
import io.quorate.pytorch.TorchModel;
import io.quorate.replication.training.Optimizer;
import io.quorate.replication.training.TrainingListener;
import io.quorate.replication.training.TrainingMaster;
import io.quorate.replication.training.TrainingModel;
import io.quorate.replication.training.TrainingWorker;
import io.quorate.resilience.Deadline;
import io.quorate.resilience.serving.Model;
import io.quorate.resilience.serving.ModelServer;
import io.quorate.resilience.serving.ServingOptions;
import io.quorate.resilience.serving.Tensor;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;

/**
 * A contestant of {@link DigitsComparison}: a master and a worker in one process, and a model
 * server.
 */
final class QuorateContestant {
  /** The parameters after some steps, and the time that they took. */
  private record Snapshot(float[] parameters, long steps, long nanos, long cpuNanos) {}

  private QuorateContestant() {}

  /** Arguments: {@code train}, {@code serve} or {@code http}, and the data. */
  public static void main(String[] arguments) throws Exception {
    DigitImages all = DigitsJob.data(arguments.length > 1 ? arguments[1] : "");
    DigitImages training = DigitsJob.training(all);
    DigitImages unseen = all.part(training.size(), all.size());
    try (TorchModel<DigitImages> model = DigitsJob.model()) {
      List<DigitImages> calibration = DigitsProgram.calibration(training);
      if (arguments[0].equals("train")) {
        judge(model, train(model, training), calibration, unseen);
      } else {
        serve(arguments[0], model, calibration, unseen);
      }
    }
  }

  private static List<Snapshot> train(TorchModel<DigitImages> model, DigitImages training)
      throws Exception {
    List<Snapshot> snapshots = new ArrayList<>();
    try (TemporaryDirectory directory = TemporaryDirectory.create("digits")) {
      List<Environment> nodes = Environment.local(directory.path(), "master", "worker");
      long start = System.nanoTime();
      long cpu = ContestantMeasurements.cpuNanos();
      TrainingListener listener =
          new TrainingListener() {
            @Override
            public void onModel(TrainingModel newest) {
              long nanos = System.nanoTime() - start;
              snapshots.add(
                  new Snapshot(
                      newest.parameters(),
                      newest.step(),
                      nanos,
                      ContestantMeasurements.cpuNanos() - cpu));
            }
          };
      TrainingMaster master =
          TrainingMaster.builder(
                  nodes.get(0),
                  DigitsJob.options(model),
                  Optimizer.adam(ContestantMeasurements.LEARNING_RATE))
              .initial(model.initial(42))
              .steps(ContestantMeasurements.STEPS)
              .modelEvery(ContestantMeasurements.STEPS_BETWEEN_TESTS)
              .listener(listener)
              .open();
      TrainingWorker.builder(
              nodes.get(1),
              DigitsJob.options(model),
              model.gradient(),
              training.batches(DigitsJob.SHARDS, DigitsJob.BATCH))
          .parameters(model.size())
          .parallelism(Runtime.getRuntime().availableProcessors())
          .master(nodes.get(0).self())
          .open();
      master.report().get(10, TimeUnit.MINUTES);
      nodes.forEach(Environment::close);
    }
    return snapshots;
  }

  /** Prints the times of the first parameters that are accurate enough. */
  private static void judge(
      TorchModel<DigitImages> model,
      List<Snapshot> snapshots,
      List<DigitImages> calibration,
      DigitImages unseen) {
    Tensor images =
        Tensor.of(unseen.joined(), unseen.size(), 1, DigitImages.SIDE, DigitImages.SIDE);
    for (Snapshot snapshot : snapshots) {
      try (Model<Tensor, Tensor> trained = model.open(snapshot.parameters, calibration)) {
        float[] scores = trained.predict(List.of(images)).get(0).floats();
        if (ContestantMeasurements.accuracy(unseen, scores) >= ContestantMeasurements.ACCURACY) {
          ContestantMeasurements.printTraining(snapshot.steps, snapshot.nanos, snapshot.cpuNanos);
          return;
        }
      }
    }
    throw new IllegalStateException(
        "not accurate after " + ContestantMeasurements.STEPS + " steps");
  }

  private static void serve(
      String task, TorchModel<DigitImages> model, List<DigitImages> calibration, DigitImages unseen)
      throws Exception {
    float[] parameters = model.initial(42);
    try (ModelServer<Tensor, Tensor> server =
        ModelServer.open(
            (name, version) -> model.open(parameters, calibration),
            ServingOptions.memory(100_000_000))) {
      server.load("digits", "v1").get();
      ContestantMeasurements.serve(
          task,
          unseen,
          pixels -> {
            Tensor image = Tensor.of(pixels, 1, 1, DigitImages.SIDE, DigitImages.SIDE);
            Deadline deadline = Deadline.after(Duration.ofSeconds(5));
            return ContestantMeasurements.best(
                server.predict("digits", "v1", image, deadline).get().floats(), 0);
          });
    }
  }
}
