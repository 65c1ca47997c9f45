package io.quorate.pytorch;

import ai.djl.ndarray.NDArray;
import ai.djl.ndarray.types.DataType;
import ai.djl.nn.Parameter;
import io.quorate.replication.training.ParameterLayout;
import io.quorate.replication.training.Weights;
import java.nio.FloatBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;

/**
 * All tensors of a lane by name: the trained ones, the frozen ones, statistics, and buffers of
 * scripts.
 */
final class NetworkTensorIndex {
  private final NetworkInstance instance;
  private final TensorNameMapper names;
  private final FrozenBlockWrapper frozen;

  /** All parameters, in the order of the network. */
  private final List<Parameter> parameters;

  /** The statistics of frozen layers, which must keep these values. */
  private final Map<Parameter, float[]> fixed = new IdentityHashMap<>();

  NetworkTensorIndex(NetworkInstance instance) {
    this.instance = instance;
    // The wrappers of frozen parts would hide the types of the blocks.
    this.names = new TensorNameMapper(instance.block());
    this.frozen = new FrozenBlockWrapper(instance.block(), instance::isTrained);
    this.parameters = instance.block().getParameters().values().stream().distinct().toList();
    rememberFixed();
  }

  private void rememberFixed() {
    parameters.stream()
        .filter(
            parameter -> BatchNormCalibration.isStatistic(parameter) && frozen.contains(parameter))
        .forEach(parameter -> fixed.put(parameter, values(parameter)));
  }

  private static float[] values(Parameter parameter) {
    try (NDArray floats = parameter.getArray().toType(DataType.FLOAT32, true)) {
      return floats.toFloatArray();
    }
  }

  private static List<Integer> shape(Parameter parameter) {
    return Arrays.stream(parameter.getArray().getShape().getShape())
        .mapToObj(Math::toIntExact)
        .toList();
  }

  /** Refuses a network whose frozen statistics have changed in training mode. */
  void requireFrozenStatistics() {
    fixed.forEach((parameter, before) -> {
      if (!Arrays.equals(before, values(parameter))) {
        throw new IllegalArgumentException(
            "frozen layer "
                + names.of(parameter)
                + " ran in training mode: let its parent keep it in a field of the type Block,"
                + " or pass false as its mode");
      }
    });
  }

  /** The statistics of layers in Java that are not frozen. */
  List<Parameter> statistics() {
    return parameters.stream()
        .filter(
            parameter -> BatchNormCalibration.isStatistic(parameter) && !frozen.contains(parameter))
        .toList();
  }

  /** The present buffers of floats of all scripts, with their full names. */
  List<ScriptArchive.Buffer> buffers() {
    return allBuffers().floats();
  }

  private ScriptArchive.Buffers allBuffers() {
    ScriptArchive.Buffers all = new ScriptArchive.Buffers();
    names.scripts().forEach((script, prefix) -> ScriptArchive.addBuffers(script, prefix, all));
    return all;
  }

  /** The trained tensors. */
  ParameterLayout layout() {
    return new ParameterLayout(
        instance.weights().stream()
            .map(weight ->
                new ParameterLayout.Entry(
                    names.of(weight.parameter()), shape(weight.parameter()), weight.from()))
            .toList());
  }

  /** The values that training does not change, but depends on; empty if nothing is frozen. */
  List<float[]> frozenValues() {
    List<float[]> values = new ArrayList<>();
    parameters.stream()
        .filter(parameter ->
            !instance.isTrained(parameter)
                && (frozen.contains(parameter)
                    || (!BatchNormCalibration.isStatistic(parameter) && !isConstant(parameter))))
        .forEach(parameter -> values.add(values(parameter)));
    if (!values.isEmpty()) {
      buffers().stream()
          .filter(ScriptArchive.Buffer::frozen)
          .forEach(buffer -> values.add(buffer.values()));
    }
    return values;
  }

  /** Returns whether a parameter has the neutral value of an unused scale or centre. */
  private static boolean isConstant(Parameter parameter) {
    float[] values = values(parameter);
    float neutral = parameter.getType() == Parameter.Type.GAMMA ? 1 : 0;
    return IntStream.range(0, values.length).allMatch(i -> values[i] == neutral);
  }

  Weights export() {
    List<ParameterLayout.Entry> entries = new ArrayList<>();
    List<float[]> parts = new ArrayList<>();
    int size = 0;
    for (Parameter parameter : parameters) {
      entries.add(new ParameterLayout.Entry(names.of(parameter), shape(parameter), size));
      parts.add(values(parameter));
      size = entries.get(entries.size() - 1).to();
    }
    ScriptArchive.Buffers buffers = allBuffers();
    for (ScriptArchive.Buffer buffer : buffers.floats()) {
      entries.add(new ParameterLayout.Entry(buffer.name(), buffer.shape(), size));
      parts.add(buffer.values());
      size = entries.get(entries.size() - 1).to();
    }
    FloatBuffer all = FloatBuffer.allocate(size);
    parts.forEach(all::put);
    return withIntegers(Weights.of(new ParameterLayout(entries), all.array()), buffers.integers());
  }

  private static Weights withIntegers(Weights floats, List<ScriptArchive.IntegerBuffer> buffers) {
    List<ParameterLayout.Entry> entries = new ArrayList<>();
    int size = 0;
    for (ScriptArchive.IntegerBuffer buffer : buffers) {
      entries.add(new ParameterLayout.Entry(buffer.name(), buffer.shape(), size));
      size += buffer.values().length;
    }
    long[] all = buffers.stream().flatMapToLong(buffer -> Arrays.stream(buffer.values())).toArray();
    return buffers.isEmpty() ? floats : floats.withIntegers(new ParameterLayout(entries), all);
  }

  /** Sets all tensors but the statistics that calibration computes. */
  void load(Weights weights) {
    instance.set(weights.parameters(layout()));
    List<Parameter> computed = statistics();
    for (Parameter parameter : parameters) {
      String name = names.of(parameter);
      boolean optional =
          !weights.contains(name)
              && !instance.isTrained(parameter)
              && !frozen.contains(parameter)
              && isConstant(parameter);
      if (!instance.isTrained(parameter) && !computed.contains(parameter) && !optional) {
        float[] values =
            weights.parameters(
                new ParameterLayout(List.of(new ParameterLayout.Entry(name, shape(parameter), 0))));
        parameter.getArray().set(values);
      }
    }
    rememberFixed();
    ScriptArchive.Buffers buffers = allBuffers();
    for (ScriptArchive.Buffer buffer : buffers.floats()) {
      if (!buffer.statistic()
          && weights.contains(buffer.name())
          && !Arrays.equals(weights.tensor(buffer.name()), buffer.values())) {
        throw irreplaceable(buffer.name());
      }
    }
    for (ScriptArchive.IntegerBuffer buffer : buffers.integers()) {
      if (!buffer.name().endsWith("num_batches_tracked")
          && weights.contains(buffer.name())
          && !isEqual(weights.tensor(buffer.name()), buffer.values())) {
        throw irreplaceable(buffer.name());
      }
    }
  }

  /** Sets the statistics of layers in Java, and checks those that scripts were created with. */
  void loadStatistics(Weights weights) {
    for (Parameter parameter : statistics()) {
      parameter.getArray().set(statistic(weights, names.of(parameter), shape(parameter)));
    }
    for (ScriptArchive.Buffer buffer : buffers()) {
      if (buffer.statistic()
          && !Arrays.equals(statistic(weights, buffer.name(), buffer.shape()), buffer.values())) {
        throw irreplaceable(buffer.name());
      }
    }
  }

  private static float[] statistic(Weights weights, String name, List<Integer> shape) {
    if (!weights.contains(name)) {
      throw new IllegalArgumentException(
          "the weights lack the statistic "
              + name
              + " of batch normalisation: export them with TorchModel.weights, which computes it"
              + " from calibration batches");
    }
    return weights.parameters(
        new ParameterLayout(List.of(new ParameterLayout.Entry(name, shape, 0))));
  }

  /** Compares as floats, since a file may store a mask in any type. */
  private static boolean isEqual(float[] stored, long[] own) {
    return stored.length == own.length
        && IntStream.range(0, own.length).allMatch(i -> stored[i] == (float) own[i]);
  }

  private static IllegalArgumentException irreplaceable(String buffer) {
    return new IllegalArgumentException(
        "buffer "
            + buffer
            + " of a script cannot be replaced: load the weights in Python, and save the script"
            + " again");
  }
}
