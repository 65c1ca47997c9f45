package io.quorate.pytorch;

import io.quorate.replication.training.ParameterLayout;
import io.quorate.replication.training.Weights;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Stores a network's answer to a fixed input with its weights, and detects another network by it.
 * Names and shapes would miss another activation, and exact bits would refuse another CPU.
 *
 * <p>The text in the metadata is {@code 1;CHECKSUM;SHAPE;COUNT;VALUES}: the format, a checksum of
 * the tensors, the shape of the input, the size of the answer, and a sample of its values.
 */
final class NetworkProbe {
  /** {@link Weights#withMetadata} keeps this key. */
  private static final String KEY = "quorate.probe";

  private static final int SAMPLES = 64;

  /** The allowed error, as a fraction of the largest value. GPUs round at about a thousandth. */
  private static final double TOLERANCE = 0.01;

  private static final double ABSOLUTE_TOLERANCE = 1e-5;

  private NetworkProbe() {}

  /** Adds the answer to an input of {@code shape}, unless it has values that are not finite. */
  static Weights addTo(Weights weights, long[] shape, float[] answer) {
    List<Float> sample = sampleOf(answer);
    if (!sample.stream().allMatch(Float::isFinite)) {
      return weights;
    }
    Map<String, String> metadata = new TreeMap<>(weights.metadata());
    metadata.put(
        KEY,
        prefixOf(weights)
            + Arrays.stream(shape).mapToObj(Long::toString).collect(Collectors.joining(" "))
            + ";"
            + answer.length
            + ";"
            + rounded(sample).map(Float::toHexString).collect(Collectors.joining(" ")));
    return weights.withMetadata(metadata);
  }

  /**
   * Keeps nine bits of the largest value. Nodes with different CPUs then almost always export equal
   * bytes, which a registry requires of one version.
   */
  private static Stream<Float> rounded(List<Float> sample) {
    double largest = sample.stream().mapToDouble(Math::abs).max().orElse(0);
    double unit = Math.scalb(1.0, Math.getExponent(largest) - 8);
    return sample.stream().map(value -> (float) (Math.round(value / unit) * unit));
  }

  /** The same weights for any network. */
  static Weights removeFrom(Weights weights) {
    Map<String, String> metadata = new TreeMap<>(weights.metadata());
    return metadata.replace(KEY, "") == null ? weights : weights.withMetadata(metadata);
  }

  /**
   * Compares a network with the one that has exported the weights.
   *
   * @param network answers the fixed input of a shape; empty if it does not take that input
   * @return true for the same answer; empty if there is no probe of these tensors, or no answer
   */
  static Optional<Boolean> matches(Weights weights, Function<long[], Optional<float[]>> network) {
    String text = weights.metadata().getOrDefault(KEY, "");
    // Other programs may have averaged or rounded the tensors, and kept the metadata.
    if (text.isEmpty() || !text.startsWith(prefixOf(weights))) {
      return Optional.empty();
    }
    String[] fields = text.split(";", -1);
    if (fields.length != 5) {
      throw new IllegalArgumentException(
          "metadata " + KEY + " must have 5 fields, had " + fields.length);
    }
    long[] shape = Arrays.stream(fields[2].split(" ")).mapToLong(Long::parseLong).toArray();
    List<Float> stored =
        Arrays.stream(fields[4].split(" "))
            .filter(word -> !word.isEmpty())
            .map(Float::valueOf)
            .toList();
    return network
        .apply(shape)
        .map(answer ->
            answer.length == Integer.parseInt(fields[3]) && isClose(stored, sampleOf(answer)));
  }

  private static boolean isClose(List<Float> stored, List<Float> now) {
    double largest = stored.stream().mapToDouble(Math::abs).max().orElse(0);
    double allowed = ABSOLUTE_TOLERANCE + TOLERANCE * largest;
    return stored.size() == now.size()
        && IntStream.range(0, now.size())
            .allMatch(i -> Math.abs(stored.get(i) - now.get(i)) <= allowed);
  }

  private static List<Float> sampleOf(float[] answer) {
    int count = Math.min(SAMPLES, answer.length);
    return IntStream.range(0, count)
        .mapToObj(i -> answer[(int) ((long) i * answer.length / count)])
        .toList();
  }

  private static String prefixOf(Weights weights) {
    List<String> names =
        weights.layout().entries().stream()
            .map(ParameterLayout.Entry::name)
            .sorted(Comparator.naturalOrder())
            .toList();
    long checksum = 0;
    for (String name : names) {
      checksum = 1_000_003 * checksum + Arrays.hashCode(weights.tensor(name));
    }
    return "1;" + Long.toHexString(checksum) + ";";
  }
}
