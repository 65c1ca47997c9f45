package io.quorate.pytorch;

import ai.djl.Device;
import ai.djl.MalformedModelException;
import ai.djl.ndarray.NDArray;
import ai.djl.ndarray.NDManager;
import ai.djl.ndarray.types.DataType;
import ai.djl.ndarray.types.Shape;
import ai.djl.nn.Block;
import ai.djl.nn.Parameter;
import ai.djl.pytorch.engine.PtSymbolBlock;
import ai.djl.training.ParameterStore;
import ai.djl.util.Pair;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.FloatBuffer;
import java.util.ArrayList;
import java.util.Collections;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.BiFunction;
import java.util.function.Consumer;
import java.util.function.Function;

/**
 * A separate instance of a network, used by one thread at a time.
 *
 * <p>On a CPU, the memory of each trained parameter is a direct buffer, so that new values need no
 * call of PyTorch. The array of the parameter keeps the buffer reachable.
 */
final class NetworkInstance implements AutoCloseable {
  private static final int ALIGNMENT = 64;

  /** A NaN that marks the memory of an adopted parameter, so that a tied one is recognised. */
  private static final int ADOPTED = 0x7fc5_a5a5;

  /** A trained parameter and its place among all. */
  record Weight(
      String name, Parameter parameter, NDArray array, int from, int length, ByteBuffer memory) {}

  /** Arrays that live as long as the lane, such as constants that blocks keep. */
  private final NDManager manager;

  /** Owns the arrays of the new network. Everything else in it is left over from a computation. */
  private final NDManager owner;

  private final Block block;
  private final ParameterStore store;
  private final List<Weight> weights = new ArrayList<>();
  private final List<Shape> frozen = new ArrayList<>();
  private final Set<NDArray> lasting = Collections.newSetFromMap(new IdentityHashMap<>());
  private final Set<NDArray> parameters = Collections.newSetFromMap(new IdentityHashMap<>());

  /** The parameters of scripts, whose arrays cannot be replaced. */
  private final Set<Parameter> scripted = Collections.newSetFromMap(new IdentityHashMap<>());

  private boolean checked;
  private final int size;
  private final NetworkTensorIndex tensors;

  /**
   * Creates a network.
   *
   * @param source creates the network and its initial parameters with the given manager
   * @param ties whether a tensor that several layers of a script share counts once
   */
  NetworkInstance(boolean ties, Function<NDManager, Block> source) {
    manager = TorchEngine.instance().newBaseManager(Device.cpu());
    Autograd.initialiseThread();
    try {
      owner = manager.newSubManager();
      block = source.apply(owner);
      store = new ParameterStore(manager, false);
      scriptsIn(block).forEach(script -> scripted.addAll(script.getParameters().values()));
      size = adopt(ties);
      tensors = new NetworkTensorIndex(this);
      // Blocks may have created constants beside their parameters.
      lasting.addAll(owner.getManagedArrays());
    } catch (RuntimeException | Error e) {
      manager.close();
      throw e;
    }
  }

  /** A script may be the whole network, or a pretrained part of it. */
  static List<PtSymbolBlock> scriptsIn(Block part) {
    return part instanceof PtSymbolBlock script
        ? List.of(script)
        : part.getChildren().values().stream()
            .flatMap(child -> scriptsIn(child).stream())
            .distinct()
            .toList();
  }

  /** Finds the parameters, in the order of the network, and returns how many numbers they have. */
  private int adopt(boolean ties) {
    Map<Weight, Integer> firstValues = new IdentityHashMap<>();
    long next = 0;
    Set<Parameter> seen = Collections.newSetFromMap(new IdentityHashMap<>());
    for (Pair<String, Parameter> pair : block.getParameters()) {
      Parameter parameter = pair.getValue();
      // Blocks may share a parameter.
      if (seen.add(parameter)) {
        if (!scripted.contains(parameter)) {
          prepare(parameter);
        }
        if (isTrained(parameter)) {
          if (!isAdopted(parameter)) {
            Weight weight = weight(pair.getKey(), parameter, next);
            weights.add(weight);
            next += weight.length;
            if (ties && scripted.contains(parameter) && weight.length > 0) {
              firstValues.put(weight, weight.memory.getInt(0));
              setFirst(weight, ADOPTED);
            }
          }
        } else if (!BatchNormCalibration.isStatistic(parameter)) {
          frozen.add(parameter.getArray().getShape());
        }
        parameters.add(parameter.getArray());
      }
    }
    firstValues.forEach(this::setFirst);
    if (next == 0) {
      throw new IllegalArgumentException("the network has no parameters to train");
    }
    return (int) next;
  }

  private boolean isAdopted(Parameter parameter) {
    NDArray array = parameter.getArray();
    return scripted.contains(parameter)
        && array.size() > 0
        && array.getDataType() == DataType.FLOAT32
        && array.toByteBuffer().getInt(0) == ADOPTED;
  }

  private void setFirst(Weight weight, int bits) {
    weight.memory.putInt(0, bits);
  }

  private void prepare(Parameter parameter) {
    if (parameter.getArray().getManager() != owner) {
      // The array is the application's, which may give it to every lane. Only load(...) replaces
      // an array without closing it.
      ByteArrayOutputStream copy = new ByteArrayOutputStream();
      try {
        parameter.save(new DataOutputStream(copy));
        parameter.load(owner, new DataInputStream(new ByteArrayInputStream(copy.toByteArray())));
      } catch (IOException | MalformedModelException e) {
        throw new AssertionError("a copy in memory has failed", e);
      }
    }
    if (BatchNormCalibration.isStatistic(parameter)) {
      // DJL's freezeParameters(false) makes statistics trainable too, which PyTorch refuses.
      parameter.freeze(true);
    }
  }

  boolean isTrained(Parameter parameter) {
    return scripted.contains(parameter)
        ? parameter.getArray().hasGradient()
        : parameter.requiresGradient();
  }

  private Weight weight(String name, Parameter parameter, long from) {
    NDArray array = parameter.getArray();
    if (array.getDataType() != DataType.FLOAT32) {
      throw new IllegalArgumentException(
          "parameter " + name + " must be float32, is " + array.getDataType());
    }
    if (from + array.size() > Integer.MAX_VALUE) {
      throw new IllegalArgumentException("the network must have fewer than 2^31 trained numbers");
    }
    int length = (int) array.size();
    ByteBuffer memory = allocate(length);
    memory.asFloatBuffer().put(array.toFloatArray());
    if (scripted.contains(parameter)) {
      array.set(memory);
    } else {
      // Replaces the array, since set(...) makes PyTorch print a warning.
      parameter.close();
      parameter.setInitializer((manager, shape, type) -> manager.create(memory, shape, type));
      parameter.initialize(owner, DataType.FLOAT32);
    }
    return new Weight(name, parameter, parameter.getArray(), (int) from, length, memory);
  }

  private static ByteBuffer allocate(int floats) {
    int bytes = Math.multiplyExact(floats, Float.BYTES);
    return ByteBuffer.allocateDirect(Math.addExact(bytes, 2 * ALIGNMENT))
        .alignedSlice(ALIGNMENT)
        .slice(0, bytes)
        .order(ByteOrder.nativeOrder());
  }

  /** Returns whether two of the {@link #weights} are one tensor. */
  boolean repeatsWeights() {
    Map<Weight, Integer> firstValues = new IdentityHashMap<>();
    List<Weight> shareable =
        weights.stream()
            .filter(weight -> scripted.contains(weight.parameter) && weight.length > 0)
            .toList();
    // A tied tensor has the memory of its last weight, so the search runs backwards.
    boolean repeats = false;
    for (int i = shareable.size() - 1; i >= 0 && !repeats; i--) {
      Weight weight = shareable.get(i);
      repeats = isAdopted(weight.parameter);
      firstValues.put(weight, weight.memory.getInt(0));
      setFirst(weight, ADOPTED);
    }
    firstValues.forEach(this::setFirst);
    return repeats;
  }

  int size() {
    return size;
  }

  /** The memory of all parameters, including those that are not trained. */
  long bytes() {
    return parameters.stream()
        .mapToLong(array -> array.size() * array.getDataType().getNumOfBytes())
        .sum();
  }

  List<Weight> weights() {
    return Collections.unmodifiableList(weights);
  }

  /** The shapes of the parameters that are not trained. */
  List<Shape> frozen() {
    return Collections.unmodifiableList(frozen);
  }

  NetworkTensorIndex tensors() {
    return tensors;
  }

  Block block() {
    return block;
  }

  /** The present parameters. */
  float[] values() {
    float[] values = new float[size];
    weights.forEach(
        weight -> weight.memory.asFloatBuffer().get(values, weight.from, weight.length));
    return values;
  }

  void set(float[] values) {
    if (values.length != size) {
      throw new IllegalArgumentException(
          "parameters must be " + size + " numbers, were " + values.length);
    }
    for (Weight weight : weights) {
      weight.memory.asFloatBuffer().put(values, weight.from, weight.length);
    }
  }

  /** Runs {@code work} with the network in training or inference mode, and closes its arrays. */
  <T> T compute(boolean training, BiFunction<Network, NDManager, T> work) {
    Autograd.initialiseThread();
    if (training && !scripted.isEmpty()) {
      Autograd.keepOrderOfOperations();
    }
    try (NDManager arrays = manager.newSubManager()) {
      Network network = inputs -> block.forward(store, inputs, training);
      T result = Autograd.recording(training, () -> work.apply(network, arrays));
      if (training && !checked) {
        tensors.requireFrozenStatistics();
        checked = true;
      }
      return result;
    } finally {
      // Operations on parameters leave their results with the owner of the parameters.
      for (NDArray array : owner.getManagedArrays()) {
        if (!lasting.contains(array)) {
          array.close();
        }
      }
    }
  }

  /** Adds the gradients of {@code loss} to {@code sum}. */
  void addGradients(NDArray loss, float[] sum) {
    weights.forEach(weight -> Autograd.reset(weight.array));
    Autograd.backward(loss);
    weights.forEach(weight -> Autograd.addGradient(weight.array, sum, weight.from));
  }

  /** Copies the gradients of {@code loss} from PyTorch's memory to {@code all}. */
  void putGradients(NDArray loss, Consumer<FloatBuffer> all) {
    weights.forEach(weight -> Autograd.reset(weight.array));
    Autograd.backward(loss);
    weights.forEach(weight -> Autograd.putGradient(weight.array, weight.length, all));
  }

  @Override
  public void close() {
    manager.close();
  }
}
