package io.quorate.pytorch;

import io.quorate.replication.training.Preprocessing;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.Function;
import java.util.function.UnaryOperator;

/**
 * Standardizes each feature. The fitted values are {@code NAME.mean}, {@code NAME.deviation}, and
 * {@code NAME.position} in the network's input.
 */
record FeatureScaler(List<String> features)
    implements Preprocessing<List<TorchClassifier.Example>, List<TorchClassifier.Example>> {
  private static final String MEAN = ".mean";
  private static final String DEVIATION = ".deviation";
  private static final String POSITION = ".position";

  /** A feature that varies less is constant. Scaling it would magnify its rounding errors. */
  private static final int ROUNDING_ULPS = 8;

  @Override
  public Map<String, String> fit(Iterable<List<TorchClassifier.Example>> epoch) {
    double[] means = new double[features.size()];
    double[] squares = new double[features.size()];
    long count = 0;
    for (List<TorchClassifier.Example> batch : epoch) {
      for (TorchClassifier.Example example : batch) {
        double[] values = checked(example.features());
        count++;
        for (int i = 0; i < values.length; i++) {
          // Welford's method stays exact for large values with a small spread, such as times.
          double distance = values[i] - means[i];
          means[i] += distance / count;
          squares[i] += distance * (values[i] - means[i]);
        }
      }
    }
    Map<String, String> fitted = new TreeMap<>();
    for (int i = 0; i < means.length; i++) {
      double spread = squares[i] > 0 ? Math.sqrt(squares[i] / count) : 0;
      double deviation = spread > ROUNDING_ULPS * Math.ulp(means[i]) ? spread : 1;
      fitted.put(features.get(i) + MEAN, Double.toString(means[i]));
      fitted.put(features.get(i) + DEVIATION, Double.toString(deviation));
      fitted.put(features.get(i) + POSITION, Integer.toString(i));
    }
    return fitted;
  }

  @Override
  public Function<List<TorchClassifier.Example>, List<TorchClassifier.Example>> transform(
      Map<String, String> fitted) {
    UnaryOperator<double[]> scale = scale(fitted);
    return batch ->
        batch.stream()
            .map(row -> new TorchClassifier.Example(scale.apply(row.features()), row.label()))
            .toList();
  }

  /** Selects and scales the inputs of a network that may have been trained on fewer features. */
  UnaryOperator<double[]> scale(Map<String, String> fitted) {
    List<String> inputs =
        fitted.keySet().stream()
            .filter(key -> key.endsWith(MEAN))
            .map(key -> key.substring(0, key.length() - MEAN.length()))
            .sorted(Comparator.comparingInt(name -> positionOf(name, fitted)))
            .toList();
    if (inputs.isEmpty()) {
      throw new IllegalArgumentException(
          "weights must have the means of their features, had " + fitted);
    } else if (!features.containsAll(inputs)) {
      throw new IllegalArgumentException(
          "features must include the model's " + inputs + ", were " + features);
    }
    int[] sources = inputs.stream().mapToInt(features::indexOf).toArray();
    double[] means = numbers(fitted, inputs, MEAN);
    double[] deviations = numbers(fitted, inputs, DEVIATION);
    return given -> {
      double[] values = checked(given);
      double[] scaled = new double[sources.length];
      Arrays.setAll(scaled, i -> (values[sources[i]] - means[i]) / deviations[i]);
      return scaled;
    };
  }

  /** An application's own scaler records no positions. */
  private int positionOf(String name, Map<String, String> fitted) {
    return Optional.ofNullable(fitted.get(name + POSITION))
        .map(Integer::valueOf)
        .orElse(features.indexOf(name));
  }

  private static double[] numbers(Map<String, String> fitted, List<String> names, String suffix) {
    List<String> keys = names.stream().map(name -> name + suffix).toList();
    if (!fitted.keySet().containsAll(keys)) {
      throw new IllegalArgumentException(
          "weights must have the values " + keys + ", had " + fitted.keySet());
    }
    return keys.stream().map(fitted::get).mapToDouble(Double::parseDouble).toArray();
  }

  private double[] checked(double[] values) {
    if (values.length != features.size()) {
      throw new IllegalArgumentException(
          "an example must have the features " + features + ", had " + values.length + " values");
    }
    for (int i = 0; i < values.length; i++) {
      if (!Double.isFinite(values[i])) {
        throw new IllegalArgumentException(
            "feature " + features.get(i) + " must be finite, was " + values[i]);
      }
    }
    return values;
  }
}
