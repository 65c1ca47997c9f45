package io.quorate.torch.training;

import static io.quorate.torch.archive.ElementType.FP32;
import static io.quorate.torch.archive.ElementType.UINT8;

import io.quorate.replication.training.Loss;
import io.quorate.replication.training.Optimizer;
import io.quorate.replication.training.ParameterLayout;
import io.quorate.replication.training.Replica;
import io.quorate.replication.training.ReplicaVector;
import io.quorate.replication.training.StepContext;
import io.quorate.resilience.serving.Tensors;
import io.quorate.torch.Torch;
import io.quorate.torch.archive.InputSignature;
import io.quorate.torch.archive.Manifest;
import io.quorate.torch.archive.PackageFile;
import io.quorate.torch.archive.RowRange;
import io.quorate.torch.binding.Device;
import io.quorate.torch.binding.DeviceTensor;
import io.quorate.torch.binding.Lane;
import io.quorate.torch.binding.ResourceScope;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Supplier;

/**
 * A worker's copy of an exported network, on the device for which it was exported. Thread-safe.
 * <b>An export is native code: open only folders that you trust.</b>
 *
 * <p>A batch is a list of {@linkplain TrainingExport#example examples}, with at most the rows of
 * the export's example in all. The optimizer is one of Quorate's, except Adam with {@code amsGrad}.
 * It may have schedules, one level of groups, and one clipping around all of them.
 *
 * <p>The device holds three floats for each parameter, the frozen tensors, and the working memory
 * of a batch. A snapshot takes up to three more, and each sum of gradients one. If a GPU has room
 * for a second working memory, and the export is not {@code exact} and comes from this version of
 * PyTorch, full batches run as a CUDA graph.
 *
 * <p>PyTorch chooses its kernels for the whole process. After an {@code exact} export has been
 * opened, all programs of the process run deterministic kernels. On a CPU, such an export also uses
 * as many threads as PyTorch had during the export.
 *
 * <p>The random numbers of dropout follow from the job's seed, the step and the shard. In batch
 * normalization, each shard normalizes its own batch, and the running statistics follow the mean of
 * all shards. Frozen parameters do not decay.
 */
public final class TorchReplica implements Replica<List<Tensors>> {
  private final Device device;
  private final TrainingExport export;
  private final ResourceScope resources;
  private final Lane lane;
  private final ReplicaState state;
  private final GradientProgram gradient;
  private final UpdateProgram update;
  private boolean isClosed;

  private TorchReplica(Torch torch, TrainingExport export, ResourceScope scope) {
    this.export = export;
    this.resources = scope;
    PackageFile file = export.openGradient(); // It stays open, for the initial parameters.
    scope.defer(file::close);
    this.device = torch.installation().deviceFor(file);
    this.lane = device.lane();
    scope.defer(lane::close);
    Manifest manifest = file.manifest();
    device.settings().chooseKernels(manifest.flag("exact"), manifest.flag("tf32"));
    if (manifest.flag("exact") && !device.isGpu()) {
      lane.run(() -> device.settings().useThreads(manifest.integer("threads")));
    }
    this.state = onLane(() -> new ReplicaState(device, export, file, scope));
    this.gradient =
        onLane(() -> new GradientProgram(device, file, state.weights(), layout().size(), scope));
    try (PackageFile step = export.openUpdate()) {
      this.update = onLane(() -> new UpdateProgram(device, step, export.state().size(), scope));
    }
  }

  /**
   * Loads the programs and the initial weights of an export.
   *
   * @throws IllegalArgumentException if the export is damaged, or was made for another machine
   * @throws IllegalStateException if the GPU is full
   */
  public static TorchReplica open(Torch torch, TrainingExport export) {
    return ResourceScope.construct(scope -> new TorchReplica(torch, export, scope));
  }

  private synchronized <T> T onLane(Supplier<T> operations) {
    if (isClosed) {
      throw new IllegalStateException("the replica is closed");
    }
    return TorchVector.watching(() -> lane.call(operations));
  }

  @Override
  public ParameterLayout layout() {
    return export.layout();
  }

  @Override
  public String frozenDigest() {
    return export.frozenDigest();
  }

  @Override
  public void check(Optimizer optimizer) {
    UpdatePlan.of(optimizer, 0, export);
  }

  /**
   * {@inheritDoc}
   *
   * @throws IllegalArgumentException if the batch does not fit the export or has an invalid index,
   *     or the result is not finite
   */
  @Override
  public Gradient gradient(List<Tensors> batch, StepContext context) {
    InputSignature inputs = export.inputs();
    List<RowRange> ranges = batch.stream().map(inputs::check).toList();
    long rows = ranges.stream().mapToLong(RowRange::rows).sum();
    if (rows == 0) {
      return new Gradient(Loss.NONE, newVector());
    }
    if (rows < inputs.minRows() || rows > inputs.maxRows()) {
      throw new IllegalArgumentException(
          "a shard's batch must have %d to %d rows, had %d. The export's example gives the most rows, and a batch norm may need two"
              .formatted(inputs.minRows(), inputs.maxRows(), rows));
    }
    long seed = context.random().nextLong();
    return onLane(() -> gradient.compute(ranges, (int) rows, seed));
  }

  /**
   * {@inheritDoc}
   *
   * @throws IllegalArgumentException if a parameter is NaN or infinite afterwards
   */
  @Override
  public void apply(ReplicaVector total, double weight, Optimizer optimizer, long step) {
    UpdatePlan plan = UpdatePlan.of(optimizer, step, export);
    DeviceTensor sum = tensorOf(total);
    boolean isFinite =
        onLane(() -> {
          boolean result = update.apply(plan, weight, sum, state.vectors());
          state.refreshWeights();
          return result;
        });
    if (!isFinite) {
      throw new IllegalArgumentException(
          "a parameter is NaN or infinite after step " + step + ": lower the learning rate");
    }
  }

  @Override
  public List<ReplicaVector> snapshot(int slots) {
    requireSlots(slots);
    return ResourceScope.construct(scope ->
        onLane(() -> {
          List<ReplicaVector> copies = new ArrayList<>();
          for (DeviceTensor vector : state.vectors().subList(0, 1 + slots)) {
            copies.add(new TorchVector(device, scope.own(vector.copy(FP32))));
          }
          return copies;
        }));
  }

  @Override
  public void restore(List<ReplicaVector> vectors) {
    requireSlots(Math.max(0, vectors.size() - 1));
    List<DeviceTensor> tensors = vectors.stream().map(this::tensorOf).toList();
    onLane(() -> {
      state.restore(tensors);
      return this;
    });
  }

  private static void requireSlots(int slots) {
    if (slots < 0 || slots > ReplicaState.SLOTS) {
      throw new IllegalArgumentException(
          "slots must be 0 to " + ReplicaState.SLOTS + ", was " + slots);
    }
  }

  private DeviceTensor tensorOf(ReplicaVector vector) {
    return TorchVector.tensorOf(vector, device, layout().size());
  }

  @Override
  public ReplicaVector newVector() {
    Supplier<DeviceTensor> zeros =
        () -> {
          DeviceTensor tensor = device.allocate(FP32, layout().size());
          tensor.zero();
          return tensor;
        };
    return new TorchVector(device, TorchVector.watching(() -> device.attempt(zeros)));
  }

  @Override
  @SuppressWarnings("restricted")
  public MemorySegment allocateBucket(long bytes, Arena arena) {
    DeviceTensor bucket =
        TorchVector.watching(() -> device.attempt(() -> device.allocateOnHost(UINT8, bytes)));
    return bucket.memory().reinterpret(arena, _ -> bucket.close());
  }

  /** Waits for a running computation, and frees the state. Vectors stay valid until they close. */
  @Override
  public synchronized void close() {
    isClosed = true;
    resources.close();
  }
}
