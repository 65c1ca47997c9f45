package io.quorate.examples.digits;

import ai.djl.Model;
import ai.djl.engine.Engine;
import ai.djl.inference.Predictor;
import ai.djl.ndarray.NDArray;
import ai.djl.ndarray.NDList;
import ai.djl.ndarray.NDManager;
import ai.djl.ndarray.types.Shape;
import ai.djl.training.DefaultTrainingConfig;
import ai.djl.training.GradientCollector;
import ai.djl.training.Trainer;
import ai.djl.training.loss.Loss;
import ai.djl.training.optimizer.Optimizer;
import ai.djl.training.tracker.Tracker;
import ai.djl.translate.NoBatchifyTranslator;
import ai.djl.translate.TranslatorContext;

/** A contestant of {@link DigitsComparison}: a program that uses DJL as its manual shows. */
final class DjlContestant {
  private static final int BATCH = DigitsJob.SHARDS * DigitsJob.BATCH;

  private DjlContestant() {}

  /** Arguments: {@code train}, {@code serve} or {@code http}, and the data. */
  public static void main(String[] arguments) throws Exception {
    DigitImages all = DigitsJob.data(arguments.length > 1 ? arguments[1] : "");
    DigitImages training = DigitsJob.training(all);
    DigitImages unseen = all.part(training.size(), all.size());
    if (!arguments[0].equals("train")) {
      // Each thread has a predictor, so threads within an operation would only compete.
      System.setProperty("ai.djl.pytorch.num_threads", "1");
    }
    try (Model model = Model.newInstance("digits", "PyTorch")) {
      model.setBlock(DigitsJob.network());
      if (arguments[0].equals("train")) {
        train(model, training, unseen);
      } else {
        try (NDManager manager = Engine.getEngine("PyTorch").newBaseManager()) {
          model.getBlock().initialize(manager, ai.djl.ndarray.types.DataType.FLOAT32, shape(1));
          ThreadLocal<Predictor<float[], float[]>> predictors =
              ThreadLocal.withInitial(() -> predictor(model));
          ContestantMeasurements.serve(
              arguments[0],
              unseen,
              pixels -> ContestantMeasurements.best(predictors.get().predict(pixels), 0));
        }
      }
    }
  }

  private static Shape shape(int images) {
    return new Shape(images, 1, DigitImages.SIDE, DigitImages.SIDE);
  }

  private static void train(Model model, DigitImages training, DigitImages unseen)
      throws Exception {
    DefaultTrainingConfig config =
        new DefaultTrainingConfig(Loss.softmaxCrossEntropyLoss())
            .optOptimizer(
                Optimizer.adam()
                    .optLearningRateTracker(Tracker.fixed(ContestantMeasurements.LEARNING_RATE))
                    .build());
    try (Trainer trainer = model.newTrainer(config)) {
      trainer.initialize(shape(BATCH));
      var batches = training.batches(1, BATCH);
      long nanos = 0;
      long cpuNanos = 0;
      for (int step = 0; step < ContestantMeasurements.STEPS; step++) {
        long start = System.nanoTime();
        long cpu = ContestantMeasurements.cpuNanos();
        long epoch = step / batches.stepsPerEpoch();
        step(trainer, batches.batch(epoch, step % batches.stepsPerEpoch(), 0, 1));
        nanos += System.nanoTime() - start;
        cpuNanos += ContestantMeasurements.cpuNanos() - cpu;
        if ((step + 1) % ContestantMeasurements.STEPS_BETWEEN_TESTS == 0
            && accuracy(trainer, unseen) >= ContestantMeasurements.ACCURACY) {
          ContestantMeasurements.printTraining(step + 1, nanos, cpuNanos);
          return;
        }
      }
      throw new IllegalStateException(
          "not accurate after " + ContestantMeasurements.STEPS + " steps");
    }
  }

  private static void step(Trainer trainer, DigitImages batch) {
    try (NDManager arrays = trainer.getManager().newSubManager();
        GradientCollector gradients = trainer.newGradientCollector()) {
      NDArray images = arrays.create(batch.joined(), shape(batch.size()));
      NDArray labels = arrays.create(batch.labels().stream().mapToInt(label -> label).toArray());
      NDList scores = trainer.forward(new NDList(images));
      gradients.backward(trainer.getLoss().evaluate(new NDList(labels), scores));
      scores.close();
    }
    trainer.step();
  }

  private static double accuracy(Trainer trainer, DigitImages digits) {
    try (NDManager arrays = trainer.getManager().newSubManager()) {
      NDList scores =
          trainer.evaluate(new NDList(arrays.create(digits.joined(), shape(digits.size()))));
      double accuracy =
          ContestantMeasurements.accuracy(digits, scores.singletonOrThrow().toFloatArray());
      scores.close();
      return accuracy;
    }
  }

  private static Predictor<float[], float[]> predictor(Model model) {
    return model.newPredictor(
        new NoBatchifyTranslator<>() {
          @Override
          public NDList processInput(TranslatorContext context, float[] image) {
            return new NDList(context.getNDManager().create(image, shape(1)));
          }

          @Override
          public float[] processOutput(TranslatorContext context, NDList scores) {
            return scores.singletonOrThrow().toFloatArray();
          }
        });
  }
}
