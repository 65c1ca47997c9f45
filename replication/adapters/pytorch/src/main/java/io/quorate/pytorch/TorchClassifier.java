package io.quorate.pytorch;

import ai.djl.ndarray.NDManager;
import ai.djl.ndarray.types.DataType;
import ai.djl.ndarray.types.Shape;
import io.quorate.replication.training.BatchSource;
import io.quorate.replication.training.TrainingModel;
import io.quorate.replication.training.Weights;
import io.quorate.resilience.serving.Model;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.stream.IntStream;
import java.util.stream.LongStream;

/**
 * A script that maps numeric features to a score for each class. It is trained with cross-entropy
 * on standardized features, and its weights contain the network and the scaler. Thread-safe.
 *
 * @since 0.2.0
 */
public final class TorchClassifier implements AutoCloseable {
  private static final int CALIBRATION_BATCHES = 8;
  private static final int TRIAL_ROWS = 64;

  /**
   * One row of a table.
   *
   * @param features finite, in the order of the classifier's names; the array is not copied
   * @param label the index of the class, from 0 on
   */
  public record Example(double[] features, long label) {
    public Example {
      Objects.requireNonNull(features, "features");
      if (label < 0) {
        throw new IllegalArgumentException("label must be at least 0, was " + label);
      }
    }
  }

  private final FeatureScaler scaler;
  private final TorchModel<List<Example>> network;

  private TorchClassifier(Path script, List<String> features) {
    this.scaler = new FeatureScaler(features);
    this.network =
        TorchModel.load(script, new Shape(TRIAL_ROWS, features.size()), TorchClassifier::loss);
  }

  /**
   * Loads a network as {@link TorchModel#load} does.
   *
   * @param features the names of the network's inputs, in their order
   * @throws IllegalArgumentException if there are no features, or one is named twice
   */
  public static TorchClassifier load(Path script, List<String> features) {
    if (features.isEmpty() || Set.copyOf(features).size() < features.size()) {
      throw new IllegalArgumentException(
          "features must be at least one name, each once, were " + features);
    }
    return new TorchClassifier(script, List.copyOf(features));
  }

  private static TorchLoss loss(Network network, List<Example> batch, NDManager arrays) {
    double[][] features = batch.stream().map(Example::features).toArray(double[][]::new);
    return TorchLoss.crossEntropy(
        network.apply(arrays.create(features).toType(DataType.FLOAT32, false)),
        arrays.create(batch.stream().mapToLong(Example::label).toArray()));
  }

  /** The network for the job's master and workers. It closes with this classifier. */
  public TorchModel<List<Example>> network() {
    return network;
  }

  /**
   * The batches for the worker of a {@code TrainingJob}, which fits the scaler once for each run.
   */
  public BatchSource<List<Example>> standardized(BatchSource<List<Example>> rows) {
    return rows.preprocessed(scaler);
  }

  /**
   * The version to publish, with its network, scaler and lineage. Reads a few batches for the
   * statistics of batch normalisation.
   *
   * <p>Each node calibrates the network itself, so nodes that publish the same version need CPUs
   * that round alike. Batch normalisation needs a few rows for each shard.
   *
   * @param batches the result of {@code TrainingJob.batches} for the {@link #standardized} rows
   * @param shards the number of shards of the job
   */
  public Weights weights(TrainingModel trained, BatchSource<List<Example>> batches, int shards) {
    return network.weightsWithNetwork(
        trained,
        LongStream.range(0, Math.min(CALIBRATION_BATCHES, batches.stepsPerEpoch()))
            .mapToObj(step -> batches.batch(0, step, 0, shards))
            .toList());
  }

  /**
   * Serves a version with its own network and scaler. An input has this classifier's features,
   * unscaled, from which the version selects its own by name. The answer has the scores.
   *
   * @throws IllegalArgumentException if the weights have no scaler, or need a missing feature
   */
  public Model<double[], float[]> open(Weights weights) {
    return new ScaledNetwork(scaler.scale(weights.preprocessing()), network.open(weights));
  }

  /**
   * The share of unscaled {@code rows} whose label gets the highest score from the served {@code
   * weights}, from 0 to 1. Reads one epoch on this thread.
   *
   * @param shards the number of shards of {@code rows}
   * @throws IllegalArgumentException if there are no rows, or as {@link #open} does
   */
  public double accuracy(Weights weights, BatchSource<List<Example>> rows, int shards) {
    long right = 0;
    long count = 0;
    try (Model<double[], float[]> model = open(weights)) {
      for (long i = 0; i < rows.stepsPerEpoch() * shards; i++) {
        List<Example> batch = rows.batch(0, i / shards, (int) (i % shards), shards);
        List<float[]> scores = model.predict(batch.stream().map(Example::features).toList());
        for (int row = 0; row < batch.size(); row++) {
          right += isHighest(scores.get(row), batch.get(row).label()) ? 1 : 0;
        }
        count += batch.size();
      }
    }
    if (count == 0) {
      throw new IllegalArgumentException(
          "rows must have an example, had none in " + shards + " shards");
    }
    return (double) right / count;
  }

  /** Ties and scores that are not numbers count as wrong. */
  private static boolean isHighest(float[] scores, long label) {
    return label < scores.length
        && IntStream.range(0, scores.length)
            .allMatch(i -> i == label || scores[i] < scores[(int) label]);
  }

  /** Releases the memory of the networks that train. Opened models stay usable. */
  @Override
  public void close() {
    network.close();
  }
}
