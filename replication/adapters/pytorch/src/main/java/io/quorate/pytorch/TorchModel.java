package io.quorate.pytorch;

import ai.djl.MalformedModelException;
import ai.djl.engine.EngineException;
import ai.djl.ndarray.NDArray;
import ai.djl.ndarray.NDList;
import ai.djl.ndarray.NDManager;
import ai.djl.ndarray.types.DataType;
import ai.djl.ndarray.types.Shape;
import ai.djl.nn.Block;
import io.quorate.replication.training.GradientFunction;
import io.quorate.replication.training.Loss;
import io.quorate.replication.training.ParameterLayout;
import io.quorate.replication.training.StepContext;
import io.quorate.replication.training.TrainingModel;
import io.quorate.replication.training.Weights;
import io.quorate.replication.training.buffer.BufferGradient;
import io.quorate.resilience.serving.Model;
import io.quorate.resilience.serving.Tensor;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.FloatBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.util.Collection;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CancellationException;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A PyTorch network that {@code TrainingWorker} can train. Thread-safe.
 *
 * <p>Needs memory outside the heap for the parameters and a gradient, for each gradient that is
 * computed at the same time. {@link #close} releases it.
 *
 * <p>Frozen parts run in inference mode, and keep their weights and statistics. A part is frozen if
 * none of its parameters is trained, or if it is in {@code eval()} mode within a script that was
 * saved in training mode. A script inside a Java network is frozen only as a whole. No name covers
 * the buffers of a script in which nothing is frozen.
 *
 * <p>The built-in optimizers skip a tensor in each step in which no shard's loss reaches it, or in
 * which a codec rounds its whole gradient to zero. Unused rows of an embedding do decay, as does a
 * tensor whose gradient is zero. Adam's bias correction counts the steps of the job, while PyTorch
 * counts those of each tensor. With {@code topK}, only a tensor that has never had a gradient is
 * skipped. Nothing is skipped by a user's optimizer, by the inner one of {@code LocalSgd}, with the
 * one-bit codec, with more than about 300 tensors whose sizes do not repeat, or in a run that
 * version 0.4.0 has begun.
 *
 * <p>PyTorch refuses to normalise a single example; to skip such a batch, return {@code new
 * TorchLoss(arrays.zeros(new Shape()), 0)}. Each gradient takes one thread, unless the property
 * {@code ai.djl.pytorch.num_threads} is set. The memory outside the heap is limited by {@code
 * -XX:MaxDirectMemorySize}. The warning about {@code AutoNonVariableTypeMode} is harmless.
 *
 * @param <B> a batch, as the {@link io.quorate.replication.training.BatchSource} creates it
 */
public final class TorchModel<B> implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(TorchModel.class);
  private static final int TRIAL_LENGTH = 32;

  private final Shape input;
  private final Objective<B> objective;
  private final NetworkInstancePool instances;
  private final TorchRandomSeeder randomness = new TorchRandomSeeder();
  private final int size;
  private final ParameterLayout tensors;

  /** A digest of names and shapes, and another that also covers the frozen values. */
  private final String layout;

  private final String identity;

  /** True if tied weights of a script count twice. */
  private final boolean repeats;

  private TorchModel(NetworkInstancePool instances, Shape input, Objective<B> objective) {
    this.instances = instances;
    this.input = Objects.requireNonNull(input, "input");
    this.objective = Objects.requireNonNull(objective, "objective");
    NetworkInstance first = instances.take();
    size = first.size();
    repeats = first.repeatsWeights();
    layout = ModelNameDigest.of(first);
    identity =
        instances.ties() ? ModelNameDigest.of(layout, first.tensors().frozenValues()) : layout;
    tensors = first.tensors().layout();
    instances.putBack(first);
  }

  /**
   * Creates a model from a block of the Deep Java Library (DJL).
   *
   * <p>To use a script inside the network, load a DJL model in each call of {@code network}, with
   * the option {@code trainParam} to train it, and add its block. Keep loaded DJL models reachable,
   * or DJL closes them. The statistics of such a script can be served only through {@code save}. To
   * use pretrained layers, load them once, and call {@code setArray} on each new block's
   * parameters; the arrays are copied. For several inputs, initialize the block in {@code network},
   * and use {@code name} instead of {@code exactName}.
   *
   * <p>A custom block should create temporary arrays with the manager of an input. Arrays from the
   * manager of DJL's {@code ParameterStore} stay until the model is closed.
   *
   * @param network creates a new block in each call, always with the same layers
   * @param input the shape of a batch, for example {@code new Shape(32, 1, 28, 28)}; the first
   *     dimension counts examples, and other batches may have another number of them. Give -1 for a
   *     dimension whose size varies, such as the length of a text
   * @param objective computes the loss
   * @throws IllegalArgumentException if the network has no parameters to train
   */
  public static <B> TorchModel<B> of(
      Supplier<? extends Block> network, Shape input, Objective<B> objective) {
    return new TorchModel<>(
        new NetworkInstancePool(new BlockSource(network, sample(input))), input, objective);
  }

  /**
   * Loads a network from a TorchScript file, as {@code torch.jit.script(network).save(file)} writes
   * it. Its parameters are the initial ones. The file is read again for each lane, so it must stay
   * unchanged until the model is closed.
   *
   * @param input the shape of a batch, as for {@link #of}
   * @param objective computes the loss
   * @throws IllegalArgumentException if the file cannot be read, or has no parameters to train
   */
  public static <B> TorchModel<B> load(Path script, Shape input, Objective<B> objective) {
    return new TorchModel<>(new NetworkInstancePool(new ScriptSource(script)), input, objective);
  }

  /**
   * The same model, whose initial parameters and frozen tensors are those of {@code weights}, by
   * the names of {@link #layout}. Further tensors in {@code weights} are ignored. The result has
   * the {@linkplain #withStrictLayout strict layout}.
   *
   * @throws IllegalArgumentException if a tensor is missing or has another shape
   */
  public TorchModel<B> withWeights(Weights weights) {
    return new TorchModel<>(instances.tied().with(weights), input, objective);
  }

  /**
   * The same model, whose {@link #name} also covers the frozen values, and whose {@link #size}
   * counts the tied weights of a script once. A new run needs it to clip or group tied weights. If
   * the network has such tensors, a job cannot resume the checkpoints that it wrote without this
   * method.
   *
   * <p>Without it, tied weights take two places in the parameters. Let a run that has begun finish
   * before you add this call.
   */
  public TorchModel<B> withStrictLayout() {
    return new TorchModel<>(instances.tied(), input, objective);
  }

  /**
   * The trained tensors, for {@code Optimizer.grouped} and {@code TrainingModel.weights}. The names
   * are those of PyTorch: the weight of the first layer of a sequence is {@code 0.weight}.
   */
  public ParameterLayout layout() {
    return tensors;
  }

  /**
   * All tensors of the trained network, including frozen ones and statistics, for a safetensors
   * file that PyTorch's {@code load_state_dict} accepts. Buffers of integers or booleans become
   * I64.
   *
   * <p>A script does not record {@code persistent=False}, so a network with such buffers needs
   * {@code strict=False} in {@code load_state_dict}. In rare cases, another CPU changes the stored
   * answer to the fixed input. A registry then refuses a second export under the same version, and
   * keeps the first.
   *
   * @param parameters as for {@link #open(float[], List)}
   * @param calibration as for {@link #open(float[], List)}
   */
  public Weights weights(float[] parameters, List<B> calibration) {
    try (NetworkInstance instance = trained(parameters, calibration)) {
      Weights weights = instance.tensors().export();
      long[] shape = sample(input).getShape().clone();
      shape[0] = 2;
      return trial(instance, new Shape(shape), 1)
          .map(answer -> NetworkProbe.addTo(weights, shape, answer))
          .orElse(weights);
    }
  }

  /**
   * As {@link #weights(float[], List)}, with the model's lineage and preprocessing. Publish these
   * weights, and serve them with {@link #open(Weights)}.
   *
   * @since 0.2.0
   */
  public Weights weights(TrainingModel trained, List<B> calibration) {
    return weights(trained.parameters(), calibration).withMetadata(trained.metadata());
  }

  /**
   * As {@link #weights(TrainingModel, List)}, with the script in the metadata. {@link
   * #open(Weights)} then serves that network, even in a later build whose own network has changed.
   *
   * <p>Plain weights from Python or from release 0.3.0 do not describe their network, so they run
   * in any network with the same tensors. Export them again with {@code weights} or this method.
   *
   * @throws IllegalStateException unless this model was {@linkplain #load loaded} from a script
   * @throws IllegalArgumentException if the script's code and constants exceed 64 MiB
   * @since 0.2.0
   */
  public Weights weightsWithNetwork(TrainingModel trained, List<B> calibration) {
    return withNetwork(weights(trained, calibration));
  }

  Weights withNetwork(Weights weights) {
    if (!(instances.source() instanceof ScriptSource source)) {
      throw new IllegalStateException(
          "a network in Java cannot be stored with its weights: load a script, or call weights");
    }
    try {
      // The script needs no probe, which could give the same version other bytes on another CPU.
      return EmbeddedScript.addTo(NetworkProbe.removeFrom(weights), source.script(), input);
    } catch (IOException e) {
      throw new UncheckedIOException("script " + source.script() + " cannot be read: " + e, e);
    }
  }

  /** The number of trained parameters, that is, of single numbers. */
  public int size() {
    return size;
  }

  /**
   * A name for {@code TrainingOptions} that contains a digest of the names and shapes of all
   * parameters and of the frozen values, so that the master refuses workers with another network.
   *
   * @param version the version of your program and data
   */
  public String name(String version) {
    return version + "-" + identity;
  }

  /**
   * A name that also contains a digest of a gradient on fixed input. The master then refuses
   * workers whose CPU or settings round differently, and the result does not depend on the
   * schedule.
   *
   * @param version the version of your program and data
   * @throws IllegalStateException if the network does not take a single input of the model's shape
   */
  public String exactName(String version) {
    float[] gradient = new float[size];
    Shape batch = sample(input);
    try (NetworkInstance instance = instances.create(0)) {
      instance.compute(
          true,
          (network, arrays) -> {
            NDArray values = arrays.create(pattern(batch.size()), batch);
            NDArray sum = arrays.zeros(new Shape());
            for (NDArray output :
                TorchRandomSeeder.seeded(0, () -> applyToNumbers(network, values))) {
              sum =
                  sum.add(
                      arrays.create(pattern(output.size()), output.getShape()).mul(output).sum());
            }
            instance.addGradients(sum, gradient);
            return gradient;
          });
    }
    return name(version) + "-" + ModelNameDigest.of(gradient, Autograd.threads());
  }

  /** A shape for trials. Batch normalisation needs two examples, and -1 stands for any number. */
  private static Shape sample(Shape input) {
    Objects.requireNonNull(input, "input");
    long[] sizes = input.getShape().clone();
    for (int i = 0; i < sizes.length; i++) {
      sizes[i] = i == 0 ? Math.max(2, sizes[i]) : sizes[i] < 0 ? TRIAL_LENGTH : sizes[i];
    }
    return new Shape(sizes);
  }

  /** Scripts that read tokens refuse other numbers than integers. */
  private static NDList applyToNumbers(Network network, NDArray values) {
    try {
      return network.apply(new NDList(values));
    } catch (EngineException withFloats) {
      try {
        return network.apply(new NDList(values.toType(DataType.INT64, false)));
      } catch (EngineException withIntegers) {
        withFloats.addSuppressed(withIntegers);
        throw new IllegalStateException(
            "an exact name needs a network with a single input of the shape "
                + values.getShape()
                + "; use name(...) for others: "
                + withFloats.getMessage(),
            withFloats);
      }
    }
  }

  /** Numbers from 0 to 1 without a simple order. */
  private static float[] pattern(long size) {
    float[] values = new float[Math.toIntExact(size)];
    for (int i = 0; i < values.length; i++) {
      values[i] = (float) (i * 0.618033988749895 % 1);
    }
    return values;
  }

  /** The initial parameters, drawn by the initializers of the network; equal for equal seeds. */
  public float[] initial(long seed) {
    try (NetworkInstance instance = instances.create(seed)) {
      return instance.values();
    }
  }

  /**
   * The function that computes gradients, for a {@code TrainingWorker} with any parallelism. It
   * lets the master compare the frozen values, even without the strict layout.
   *
   * <p>Passing it to the worker directly is fastest. A wrapper must forward {@code frozenDigest},
   * {@code repeatsParameters} and {@code tensorLengths}.
   */
  public GradientFunction<B> gradient() {
    return new BufferGradient<>() {
      @Override
      public Loss compute(float[] parameters, B batch, float[] sum, StepContext context) {
        return run(
            parameters, batch, context, (instance, loss) -> instance.addGradients(loss, sum));
      }

      @Override
      public Loss put(
          float[] parameters, B batch, Consumer<FloatBuffer> gradient, StepContext context) {
        return run(
            parameters, batch, context, (instance, loss) -> instance.putGradients(loss, gradient));
      }

      @Override
      public String frozenDigest() {
        NetworkInstance instance = instances.take();
        try {
          List<float[]> frozen = instances.ties() ? List.of() : instance.tensors().frozenValues();
          return frozen.isEmpty() ? "" : ModelNameDigest.of(layout, frozen);
        } finally {
          instances.putBack(instance);
        }
      }

      @Override
      public boolean repeatsParameters() {
        return repeats;
      }

      @Override
      public List<Integer> tensorLengths() {
        return tensors.entries().stream()
            .map(ParameterLayout.Entry::length)
            .filter(length -> length > 0)
            .toList();
      }
    };
  }

  private static boolean isEmpty(Object batch) {
    return batch instanceof Collection<?> examples && examples.isEmpty();
  }

  private TorchLoss loss(Network network, B batch, NDManager arrays) {
    return Objects.requireNonNull(
        objective.of(network, batch, arrays), "the objective returned null instead of a loss");
  }

  private Loss run(
      float[] parameters,
      B batch,
      StepContext context,
      BiConsumer<NetworkInstance, NDArray> backward) {
    if (isEmpty(batch)) {
      return Loss.NONE;
    }
    NetworkInstance instance = instances.take();
    try {
      instance.set(parameters);
      return instance.compute(
          true,
          (network, arrays) -> {
            long seed = context.random().nextLong();
            TorchLoss loss = randomness.compute(seed, arrays, () -> loss(network, batch, arrays));
            if (context.cancelled().getAsBoolean()) {
              throw new CancellationException("the gradient is no longer needed");
            }
            if (loss.weight() == 0) {
              return Loss.NONE;
            }
            backward.accept(instance, loss.sum());
            return new Loss(loss.sum().toType(DataType.FLOAT64, false).getDouble(), loss.weight());
          });
    } finally {
      instances.putBack(instance);
    }
  }

  /**
   * Opens trained parameters for a {@code Batcher} or {@code ModelServer}. An input has the shape
   * of a batch, with any number of rows. The answer is the first output of the network.
   *
   * @param parameters from a {@code TrainingModel} or {@code TrainingReport}
   * @param calibration fixed batches for the statistics of batch normalisation; may be empty for
   *     networks without, and for the parameters of {@link #withWeights}. Frozen layers keep their
   *     statistics
   * @throws IllegalArgumentException if the statistics cannot be computed, or if the answers vary
   */
  public Model<Tensor, Tensor> open(float[] parameters, List<B> calibration) {
    Optional<Weights> complete =
        calibration.isEmpty() ? instances.weightsWith(tensors, parameters) : Optional.empty();
    return complete.isPresent()
        ? open(NetworkProbe.removeFrom(complete.get()))
        : serve(trained(parameters, calibration), input);
  }

  /**
   * Opens complete weights, as {@link #weights} or PyTorch's {@code state_dict} gives them. They
   * contain the statistics of batch normalisation, so no calibration is needed.
   *
   * <p>Weights from {@link #weightsWithNetwork} run the code that they contain. Other weights run
   * in this model's network. Those from {@link #weights} contain the answer to a fixed input, which
   * this network must repeat. For others, the log warns if their job has named another network.
   *
   * <p>The answer may differ by 1 %. It is not compared for weights from Python, for tensors that
   * were changed after their export, for a network that refuses the fixed input, or by {@code
   * withWeights}.
   *
   * @throws IllegalArgumentException if a tensor is missing or has another shape, or if the weights
   *     belong to another network
   * @since 0.2.0
   */
  public Model<Tensor, Tensor> open(Weights weights) {
    if (EmbeddedScript.isIn(Objects.requireNonNull(weights, "weights"))) {
      return openEmbedded(weights);
    }
    NetworkInstance instance = instances.tied().restore(weights);
    try {
      requireOwnNetwork(weights, instance);
    } catch (RuntimeException e) {
      instance.close();
      throw e;
    }
    return serve(instance, input);
  }

  private void requireOwnNetwork(Weights weights, NetworkInstance instance) {
    Optional<Boolean> matches =
        NetworkProbe.matches(weights, shape -> trial(instance, new Shape(shape), 1));
    String trained = weights.metadata().getOrDefault("model", "");
    if (!matches.orElse(true)) {
      throw new IllegalArgumentException(
          "the weights belong to another network, which answers differently: serve them with that"
              + " network, or publish them with weightsWithNetwork");
    } else if (matches.isEmpty() && isOtherNetwork(trained)) {
      log.warn(
          "weights were trained with another network or CPU, so their answers may be wrong: publish"
              + " them with weightsWithNetwork model={}",
          trained);
    }
  }

  /** Returns whether {@code name} is the {@link #name} or {@link #exactName} of another network. */
  boolean isOtherNetwork(String name) {
    if (!ModelNameDigest.ends(name) || name.endsWith(identity) || name.endsWith(layout)) {
      return false;
    }
    try {
      return !name.contains(identity) || !name.endsWith(exactName(""));
    } catch (IllegalStateException | EngineException noExactName) {
      return true;
    }
  }

  private Model<Tensor, Tensor> openEmbedded(Weights weights) {
    try {
      Path script = Files.createTempFile("script", ".pt");
      try {
        Shape shape = EmbeddedScript.extract(weights, script);
        NetworkInstancePool own = new NetworkInstancePool(new ScriptSource(script));
        return serve(own.tied().restore(weights), shape);
      } finally {
        Files.delete(script);
      }
    } catch (IOException e) {
      throw new UncheckedIOException("the script of the weights cannot be unpacked: " + e, e);
    }
  }

  private static Model<Tensor, Tensor> serve(NetworkInstance instance, Shape input) {
    Optional<float[]> first = trial(instance, input, 1);
    if (first.isPresent()
        && !BatchNormCalibration.isClose(first.get(), trial(instance, input, 2).orElseThrow())) {
      instance.close();
      throw new IllegalArgumentException(
          "the network gives different answers to the same input. If it was traced in training"
              + " mode, its dropout is always on: use torch.jit.script instead");
    }
    return new ServedNetwork(instance, input);
  }

  /** The answer to a fixed input; empty if the network does not take that input. */
  private static Optional<float[]> trial(NetworkInstance instance, Shape input, long seed) {
    Shape batch = sample(input);
    return instance.compute(
        false,
        (network, arrays) -> {
          NDArray values = arrays.create(pattern(batch.size()), batch);
          try {
            NDList outputs = TorchRandomSeeder.seeded(seed, () -> applyToNumbers(network, values));
            return Optional.of(outputs.head().toType(DataType.FLOAT32, false).toFloatArray());
          } catch (RuntimeException e) {
            // Networks may refuse made-up numbers. Real requests report their own failures.
            return Optional.empty();
          }
        });
  }

  /**
   * Opens a file that {@link #save} has written.
   *
   * <p>The layers are compared, but DJL's format has no checksum for the weights.
   *
   * @throws IllegalArgumentException if the file cannot be read, or contains another network
   */
  public Model<Tensor, Tensor> open(Path file) {
    NetworkInstance instance = instances.read(manager -> read(manager, file));
    if (!ModelNameDigest.of(instance).equals(layout)) {
      instance.close();
      throw new IllegalArgumentException("file " + file + " contains another network");
    }
    return serve(instance, input);
  }

  private Block read(NDManager manager, Path file) {
    try {
      return instances.source().read(manager, file);
    } catch (IOException | MalformedModelException | RuntimeException e) {
      throw new IllegalArgumentException("file " + file + " is no model of this network: " + e, e);
    }
  }

  /**
   * Writes trained parameters to a file that {@link #open(Path)} and programs with the same version
   * of DJL can read. Replaces the file atomically and durably.
   *
   * @param parameters as for {@link #open(float[], List)}
   * @param calibration as for {@link #open(float[], List)}
   */
  public void save(float[] parameters, List<B> calibration, Path file) throws IOException {
    try (NetworkInstance instance = trained(parameters, calibration)) {
      Path parent = file.toAbsolutePath().getParent();
      if (!Files.isDirectory(parent)) {
        throw new NoSuchFileException(file.toString(), null, "its directory does not exist");
      }
      Path directory = Files.createTempDirectory(parent, ".model");
      Path written = directory.resolve("model");
      try {
        instances.source().write(instance.block(), written);
        sync(written, StandardOpenOption.WRITE);
        Files.move(
            written, file, StandardCopyOption.ATOMIC_MOVE, StandardCopyOption.REPLACE_EXISTING);
        // Windows cannot open a directory, and makes the move durable by itself.
        if (parent.getFileSystem().supportedFileAttributeViews().contains("posix")) {
          sync(parent, StandardOpenOption.READ);
        }
      } finally {
        Files.deleteIfExists(written);
        Files.delete(directory);
      }
    }
  }

  private static void sync(Path path, StandardOpenOption mode) throws IOException {
    try (FileChannel channel = FileChannel.open(path, mode)) {
      channel.force(true);
    }
  }

  /** A network of its own with these parameters. */
  private NetworkInstance trained(float[] parameters, List<B> calibration) {
    NetworkInstance instance = instances.create(0);
    try {
      instance.set(parameters);
      List<B> batches = calibration.stream().filter(batch -> !isEmpty(batch)).toList();
      // Each batch has its own seed, so that dropout does not always drop the same inputs.
      BatchNormCalibration.run(
          instance.tensors(),
          IntStream.range(0, batches.size()).boxed().toList(),
          index ->
              instance.compute(
                  true,
                  (network, arrays) ->
                      randomness.compute(
                          index, arrays, () -> loss(network, batches.get(index), arrays))));
      return instance;
    } catch (RuntimeException | Error e) {
      instance.close();
      throw e;
    }
  }

  /** Releases the memory of all networks; those in use follow as soon as they are idle. */
  @Override
  public void close() {
    instances.close();
  }

  @Override
  public String toString() {
    return "network " + layout + " with " + size + " parameters";
  }
}
