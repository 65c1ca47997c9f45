package io.quorate.torch.training;

import static io.quorate.torch.archive.ElementType.FP32;
import static io.quorate.torch.archive.ElementType.INT64;
import static java.lang.foreign.ValueLayout.JAVA_FLOAT;

import io.quorate.replication.training.Loss;
import io.quorate.replication.training.Replica;
import io.quorate.torch.archive.IndexGuards;
import io.quorate.torch.archive.InputSignature;
import io.quorate.torch.archive.PackageFile;
import io.quorate.torch.archive.RowRange;
import io.quorate.torch.binding.BatchUploader;
import io.quorate.torch.binding.CudaGraph;
import io.quorate.torch.binding.Device;
import io.quorate.torch.binding.DeviceTensor;
import io.quorate.torch.binding.HostBuffer;
import io.quorate.torch.binding.Program;
import io.quorate.torch.binding.ResourceScope;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Supplier;

/**
 * Runs the exported gradient. On a GPU with room for it, full batches replay a CUDA graph from the
 * second one on. For use on one lane.
 */
final class GradientProgram {
  /** The vectors that a worker may need beside a graph: a snapshot, and sums of shards. */
  private static final int SPARE_VECTORS = 8;

  private final Device device;
  private final Program program;
  private final List<DeviceTensor> weights;
  private final BatchUploader uploader;
  private final IndexGuards guards;
  private final int maxRows;
  private final boolean isRandom;
  private final long roomForGraph;

  /** The total, the loss, the weight, the total's largest magnitude, and the marks. */
  private final List<Program.Result> results;

  /** One for each result but the total. */
  private final List<HostBuffer> figures = new ArrayList<>();

  private final Optional<CudaGraph> graph;

  /** True once a full batch has run. A cold library would spoil the recording of a graph. */
  private boolean isWarm;

  private boolean hasTriedToRecord;
  private boolean isRecorded;

  GradientProgram(
      Device device, PackageFile file, List<DeviceTensor> weights, int size, ResourceScope scope) {
    InputSignature inputs = InputSignature.of(file.manifest());
    this.device = device;
    this.program = new Program(device, file);
    scope.defer(program::close);
    this.weights = weights;
    this.uploader = new BatchUploader(device, inputs, scope);
    this.guards = new IndexGuards(file.manifest());
    this.maxRows = inputs.maxRows();
    this.isRandom = file.manifest().flag("random");
    this.roomForGraph =
        file.manifest().number("workingBytes") + FP32.bytes() * SPARE_VECTORS * size;
    Program.Result number = new Program.Result(FP32);
    Program.Result marks = new Program.Result(INT64, guards.marks().shape(1, 1));
    this.results = List.of(new Program.Result(FP32, size), number, number, number, marks);
    for (Program.Result result : results.subList(1, results.size())) {
      long count = result == marks ? guards.marks().count(1, 1) : 1;
      figures.add(new HostBuffer(device, result.type(), count, scope));
    }
    this.graph = CudaGraph.create(device, file);
    graph.ifPresent(own -> scope.defer(own::close));
  }

  /**
   * Computes the gradient of some rows.
   *
   * @throws IllegalArgumentException if an index is invalid, or a result is not finite
   */
  Replica.Gradient compute(List<RowRange> batch, int rows, long seed) {
    try (ResourceScope scope = new ResourceScope()) {
      List<DeviceTensor> arguments = new ArrayList<>(weights);
      arguments.addAll(uploader.upload(batch, rows, 1, scope));
      Supplier<List<DeviceTensor>> run = () -> program.run(arguments, results);
      if (rows == maxRows && isWarm && !hasTriedToRecord && graph.isPresent()) {
        hasTriedToRecord = true;
        record(graph.get(), run);
      }
      boolean replays = rows == maxRows && isRecorded;
      Supplier<List<DeviceTensor>> launch =
          replays ? graph.orElseThrow()::replay : () -> scope.own(run.get());
      List<DeviceTensor> computed =
          isRandom ? device.settings().seeded(seed, launch) : launch.get();
      // The next replay overwrites its results.
      DeviceTensor total =
          replays ? scope.own(computed.getFirst().copy(FP32)) : computed.getFirst();
      for (int i = 0; i < figures.size(); i++) {
        figures.get(i).copyFrom(computed.get(i + 1));
      }
      device.await();
      isWarm |= rows == maxRows;
      return new Replica.Gradient(
          checkedLoss(), new TorchVector(device, total.view(0, total.count())));
    }
  }

  /** A graph keeps its own working memory, beside that of short batches. */
  private void record(CudaGraph empty, Supplier<List<DeviceTensor>> run) {
    if (device.freeBytes().orElseThrow() >= roomForGraph) {
      device.await();
      device.settings().withGenerator(() -> empty.record(run));
      isRecorded = true;
    }
  }

  private Loss checkedLoss() {
    Optional<IndexGuards.Violation> violation = guards.find(figures.getLast().memory(), 0, 1);
    if (violation.isPresent()) {
      throw new IllegalArgumentException("the batch is invalid: " + violation.get().message());
    }
    Loss loss = new Loss(figure(0), figure(1));
    if (!Float.isFinite(figure(2))) {
      throw new IllegalArgumentException(
          "the gradient must be finite, had "
              + figure(2)
              + ": check the batch for missing values, or lower the learning rate");
    }
    return loss;
  }

  private float figure(int index) {
    return figures.get(index).memory().get(JAVA_FLOAT, 0);
  }
}
