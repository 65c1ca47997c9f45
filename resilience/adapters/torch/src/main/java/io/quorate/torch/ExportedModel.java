package io.quorate.torch;

import io.quorate.resilience.serving.BatchOptions;
import io.quorate.resilience.serving.BrokenDeviceException;
import io.quorate.resilience.serving.Model;
import io.quorate.resilience.serving.Signature;
import io.quorate.resilience.serving.Tensor;
import io.quorate.resilience.serving.Tensors;
import io.quorate.torch.archive.PackageFile;
import io.quorate.torch.archive.RowRange;
import io.quorate.torch.archive.TensorSpec;
import io.quorate.torch.binding.Device;
import io.quorate.torch.binding.DeviceTensor;
import io.quorate.torch.binding.ResourceScope;
import io.quorate.torch.binding.WeightLoader;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Semaphore;

/**
 * A network that {@code quorate_torch.export_serving} has written to a {@code .pt2} package.
 * Thread-safe. <b>A package is native code: open only files that you trust.</b>
 *
 * <p>Requests share a run only if the export has declared their rows independent. A request may
 * then have any number of rows. Otherwise it is computed alone, and has at most the export's {@code
 * max_rows}. An answer may take at most an eighth of the heap.
 *
 * <p>A GPU computes two batches at once, so that it never waits for the host. Batches are padded to
 * a few sizes, which all run once while the model opens. The CPU computes one batch at a time, with
 * the threads that {@code OMP_NUM_THREADS} allows.
 *
 * <p>{@link #close} leaves the model's memory on a GPU to later models of this process. The code of
 * each distinct export stays loaded; versions that differ only in their weights share it.
 *
 * <p>The export tries to refute independent rows: it computes each row alone, and beside rows that
 * are shuffled, huge, infinite or NaN. It guards the indices of embeddings, {@code one_hot}, {@code
 * gather}, {@code scatter} and their relatives, expressions such as {@code table[ids]}, and integer
 * divisions. It refuses a network with an index that it cannot guard. If texts of different lengths
 * share a batch, each caller gets outputs of its own length.
 */
public final class ExportedModel implements Model<Tensors, Tensors> {
  static final String KIND = "serving";

  private static final String REFUSAL = "quorate.refusal";
  private static final long MAX_ANSWER_BYTES = Runtime.getRuntime().maxMemory() / 8;

  private final ResourceScope resources;
  private final ServingSpec spec;
  private final BatchPlanner planner;
  private final int lanes;
  private final long bytes;

  /** There is an idle lane for each permit, until the model is closed. */
  private final Semaphore permits;

  private final Queue<ServingLane> idle = new ConcurrentLinkedQueue<>();

  private ExportedModel(Device device, PackageFile file, boolean asOnGpu, ResourceScope resources) {
    this.resources = resources;
    this.spec = ServingSpec.of(file.manifest());
    this.planner = new BatchPlanner(spec, asOnGpu);
    this.lanes = asOnGpu ? 2 : 1;
    this.permits = new Semaphore(lanes, true);
    List<DeviceTensor> weights =
        device.attempt(() -> WeightLoader.load(device, file, 0, resources));
    for (int i = 0; i < lanes; i++) {
      ServingLane lane = new ServingLane(device, file, weights, resources);
      lane.warmUp(planner.warmUps());
      idle.add(lane);
    }
    long laneBytes =
        file.manifest().number("workingBytes")
            + spec.inputs().bytes()
            + spec.answerBytes(spec.inputs().maxRows(), spec.inputs().maxLength());
    this.bytes =
        file.manifest().tensors("weight").stream().mapToLong(TensorSpec::bytes).sum()
            + lanes * laneBytes;
  }

  /** As {@link #open(Torch, List)}, with one package. */
  public static ExportedModel open(Torch torch, Path file) {
    return open(torch, List.of(file));
  }

  /**
   * Loads the first package that fits this machine, and warms it up. A process with a GPU takes
   * only a package for that GPU. The files are no longer needed afterwards.
   *
   * @param packages exports of one network for different devices
   * @throws IllegalArgumentException if a file is no serving package or is damaged, the signatures
   *     differ, or no package fits
   * @throws IllegalStateException if the GPU is full
   * @throws java.io.UncheckedIOException if a file cannot be read
   */
  public static ExportedModel open(Torch torch, List<Path> packages) {
    Path chosen = PackageChooser.choose(torch.installation(), packages);
    return open(torch, chosen, torch.gpuBytes().isPresent());
  }

  /** With {@code asOnGpu}, the CPU has the lanes and the padding of a GPU too. */
  static ExportedModel open(Torch torch, Path path, boolean asOnGpu) {
    try (PackageFile file = PackageFile.open(path, KIND)) {
      Device device = torch.installation().deviceFor(file);
      return ResourceScope.construct(scope -> new ExportedModel(device, file, asOnGpu, scope));
    }
  }

  /**
   * Reads the inputs and outputs of a package, without running its code.
   *
   * @throws IllegalArgumentException if the file is no serving package
   */
  public static Signature signatureOf(Path file) {
    try (PackageFile open = PackageFile.open(file, KIND)) {
      return ServingSpec.of(open.manifest()).signature();
    }
  }

  /**
   * Computes one request.
   *
   * @throws IllegalArgumentException if the input does not fit the signature, or has an invalid
   *     index
   */
  public Tensors answer(Tensors input) {
    Tensors answer = predict(List.of(input)).getFirst();
    checkAnswer(answer);
    return answer;
  }

  /**
   * {@inheritDoc}
   *
   * <p>The answer to a request with an invalid index has no outputs, and fails {@link
   * #checkAnswer}. If the export could not tell to which row such an index belongs, the whole call
   * fails, and a server repeats it with smaller batches.
   *
   * @throws BrokenDeviceException if the GPU can no longer compute
   */
  @Override
  public List<Tensors> predict(List<Tensors> inputs) {
    List<RowRange> requests = inputs.stream().map(this::checked).toList();
    permits.acquireUninterruptibly();
    try {
      ServingLane lane = idle.poll();
      if (lane == null) {
        throw new IllegalStateException("the model is closed");
      }
      try {
        return lane.compute(requests, planner.plan(requests));
      } finally {
        idle.add(lane);
      }
    } finally {
      permits.release();
    }
  }

  @Override
  public void check(Tensors input) {
    checked(input);
  }

  private RowRange checked(Tensors input) {
    RowRange request = spec.inputs().check(input);
    if (request.rows() < 1 || request.rows() > maxRows()) {
      String range = spec.independentRows() ? "at least 1" : "1 to " + maxRows();
      throw new IllegalArgumentException("rows must be " + range + ", were " + request.rows());
    }
    long answerBytes = spec.answerBytes(request.rows(), request.length());
    if (answerBytes > MAX_ANSWER_BYTES) {
      throw new IllegalArgumentException(
          "the answer must take at most %d bytes, an eighth of the heap, but needs %d; send smaller requests, or raise the heap"
              .formatted(MAX_ANSWER_BYTES, answerBytes));
    }
    return request;
  }

  /** An answer that {@link #checkAnswer} refuses with this message. */
  static Tensors refusal(String message) {
    return Tensors.of(REFUSAL, Tensor.of(new String[] {message}, 1));
  }

  @Override
  public void checkAnswer(Tensors answer) {
    Tensor refusal = answer.byName().get(REFUSAL);
    if (refusal != null && refusal.values() instanceof String[] message) {
      throw new IllegalArgumentException(message[0]);
    }
  }

  @Override
  public int rows(Tensors input) {
    return input.rows();
  }

  @Override
  public int maxRows() {
    return spec.independentRows() ? Integer.MAX_VALUE : spec.inputs().maxRows();
  }

  /**
   * The export's {@code max_rows} on a GPU, unless the server has another than its default size.
   */
  @Override
  public int chooseBatchRows(int configured) {
    if (!spec.independentRows()) {
      return 1;
    }
    boolean isDefault = configured == BatchOptions.defaults().maxRows();
    return planner.pads() && isDefault ? spec.inputs().maxRows() : configured;
  }

  @Override
  public int concurrency() {
    return lanes;
  }

  /** The weights and the buffers, and on a GPU the memory that the largest batches need. */
  @Override
  public long bytes() {
    return bytes;
  }

  @Override
  public Optional<Signature> signature() {
    return Optional.of(spec.signature());
  }

  /** Waits for running computations, and frees the memory. */
  @Override
  public void close() {
    permits.acquireUninterruptibly(lanes);
    try {
      idle.clear();
      resources.close();
    } finally {
      permits.release(lanes);
    }
  }
}
