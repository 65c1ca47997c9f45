package io.quorate.torch;

import io.quorate.resilience.serving.Tensor;
import io.quorate.resilience.serving.Tensors;
import io.quorate.torch.BatchPlanner.Piece;
import io.quorate.torch.BatchPlanner.Run;
import io.quorate.torch.archive.IndexGuards.Violation;
import io.quorate.torch.archive.PackageFile;
import io.quorate.torch.archive.RowRange;
import io.quorate.torch.archive.TensorSpec;
import io.quorate.torch.binding.BatchUploader;
import io.quorate.torch.binding.Device;
import io.quorate.torch.binding.DeviceTensor;
import io.quorate.torch.binding.HostBuffer;
import io.quorate.torch.binding.Lane;
import io.quorate.torch.binding.Program;
import io.quorate.torch.binding.ResourceScope;
import java.lang.foreign.MemorySegment;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.stream.Stream;

/** Computes one batch at a time, with its own thread, stream and buffers. */
final class ServingLane {
  private final Device device;
  private final ServingSpec spec;
  private final List<DeviceTensor> weights;
  private final Lane lane;
  private final Program program;
  private final BatchUploader uploader;

  /** The outputs and then the marks, and a buffer for each. */
  private final List<TensorSpec> results;

  private final List<HostBuffer> buffers = new ArrayList<>();

  /** Takes a lane of the device, which {@code scope} gives back with all other resources. */
  ServingLane(Device device, PackageFile file, List<DeviceTensor> weights, ResourceScope scope) {
    this.device = device;
    this.spec = ServingSpec.of(file.manifest());
    this.weights = weights;
    this.lane = device.lane();
    scope.defer(lane::close);
    this.program = lane.call(() -> new Program(device, file));
    scope.defer(program::close);
    this.uploader = lane.call(() -> new BatchUploader(device, spec.inputs(), scope));
    this.results =
        Stream.concat(spec.outputs().stream(), Stream.of(spec.guards().marks())).toList();
    for (TensorSpec result : results) {
      long count = result.count(spec.inputs().maxRows(), spec.inputs().maxLength());
      buffers.add(lane.call(() -> new HostBuffer(device, result.type(), count, scope)));
    }
  }

  void warmUp(List<Run> runs) {
    lane.run(() -> runs.forEach(this::execute));
  }

  /**
   * Answers each request, or refuses it with {@link ExportedModel#refusal}.
   *
   * @throws IllegalArgumentException if an index is invalid, and its request is unknown
   */
  List<Tensors> compute(List<RowRange> requests, List<Run> runs) {
    Tensors[] answers = new Tensors[requests.size()];
    lane.run(() -> {
      for (Run run : runs) {
        execute(run);
        int row = 0;
        for (Piece piece : run.pieces()) {
          int i = piece.request();
          answers[i] = answers[i] == null ? emptyAnswer(requests.get(i)) : answers[i];
          answers[i] = collect(run, piece, row, answers[i]);
          row += piece.range().rows();
        }
      }
    });
    return Arrays.asList(answers);
  }

  private void execute(Run run) {
    try (ResourceScope scope = new ResourceScope()) {
      List<RowRange> ranges = run.pieces().stream().map(Piece::range).toList();
      List<DeviceTensor> arguments = new ArrayList<>(weights);
      arguments.addAll(uploader.upload(ranges, run.rows(), run.length(), scope));
      List<Program.Result> shapes =
          results.stream()
              .map(each -> new Program.Result(each.type(), each.shape(run.rows(), run.length())))
              .toList();
      List<DeviceTensor> computed = scope.own(program.run(arguments, shapes));
      for (int i = 0; i < computed.size(); i++) {
        buffers.get(i).copyFrom(computed.get(i));
      }
      device.await();
    }
  }

  private Tensors emptyAnswer(RowRange request) {
    List<String> requested = request.input().requestedOutputs();
    SortedMap<String, Tensor> answer = new TreeMap<>();
    for (TensorSpec output : spec.outputs()) {
      if (requested.isEmpty() || requested.contains(output.name())) {
        int count = Math.toIntExact(output.count(request.rows(), request.length()));
        long[] shape = output.shape(request.rows(), request.length());
        answer.put(
            output.name(),
            Tensor.typed(output.type().tensorType(), output.type().newArray(count), shape));
      }
    }
    return new Tensors(answer);
  }

  /** Copies the results of a piece, which begins at {@code row} of the run, into its answer. */
  private Tensors collect(Run run, Piece piece, int row, Tensors answer) {
    RowRange range = piece.range();
    Optional<Violation> violation =
        spec.guards().find(buffers.getLast().memory(), row, range.rows());
    if (violation.isPresent()) {
      if (violation.get().knowsRow() || run.pieces().size() == 1) {
        return ExportedModel.refusal(violation.get().message());
      }
      // The message must not quote the value, which may be another caller's.
      throw new IllegalArgumentException("one of the batch's requests has an invalid index");
    }
    for (int i = 0; i < spec.outputs().size(); i++) {
      TensorSpec output = spec.outputs().get(i);
      Tensor target = answer.byName().get(output.name());
      if (target == null) {
        continue;
      }
      // Without independent rows, the run has only this request, and an output may have any shape.
      int lines = spec.independentRows() ? range.rows() : target.rows();
      long width = output.count(range.rows(), run.length()) / Math.max(1, lines);
      int own = (int) (output.count(range.rows(), range.length()) / Math.max(1, lines));
      MemorySegment memory = buffers.get(i).memory();
      for (int line = 0; line < lines; line++) {
        int to = (range.from() + line) * own;
        output.type().read(memory, (row + line) * width, target.values(), to, own);
      }
    }
    return answer;
  }
}
