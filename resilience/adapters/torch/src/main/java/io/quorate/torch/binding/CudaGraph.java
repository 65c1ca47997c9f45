package io.quorate.torch.binding;

import static java.lang.foreign.ValueLayout.ADDRESS;

import io.quorate.torch.archive.PackageFile;
import java.lang.foreign.Arena;
import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.MemorySegment;
import java.util.List;
import java.util.Optional;
import java.util.function.Supplier;

/**
 * A recording of a program's kernels, which one call launches again. Each replay reads the same
 * input tensors and overwrites the same results. For use on one lane.
 */
public final class CudaGraph implements AutoCloseable {
  private final NativeLibrary library;
  private final NativeFunction replay;
  private final MemorySegment graph;
  private List<DeviceTensor> results = List.of();

  private CudaGraph(NativeLibrary library) {
    this.library = library;
    this.replay = function("replay");
    try (Arena arena = Arena.ofConfined()) {
      MemorySegment result = arena.allocate(ADDRESS);
      check(function("create"), result);
      this.graph = result.get(ADDRESS, 0);
    }
  }

  /**
   * Creates an empty graph, if the package's program can be recorded. The support for graphs is C++
   * code, so it fits only the version of PyTorch that has exported it.
   */
  public static Optional<CudaGraph> create(Device device, PackageFile file) {
    return file.manifest().text("pytorch").equals(device.libtorch.version)
        ? file.graphLibrary().map(NativeLibrary::of).map(CudaGraph::new)
        : Optional.empty();
  }

  /** Records a program that has already run on this lane with these shapes. Computes nothing. */
  public void record(Supplier<List<DeviceTensor>> program) {
    check(function("begin"), graph);
    try {
      results = program.get();
    } finally {
      check(function("end"), graph);
    }
  }

  /** Queues the kernels. The results belong to this graph. */
  public List<DeviceTensor> replay() {
    check(replay, graph);
    return results;
  }

  private NativeFunction function(String action) {
    return library.function("quorate_graph_" + action, FunctionDescriptor.of(ADDRESS, ADDRESS));
  }

  private static void check(NativeFunction function, MemorySegment argument) {
    Optional<String> error = NativeFunction.text(function.pointer(argument));
    if (error.isPresent()) {
      throw new NativeFunction.FailedException("a CUDA graph has failed: " + error.get());
    }
  }

  /** Call this once. */
  @Override
  public void close() {
    results.forEach(DeviceTensor::close);
    check(function("delete"), graph);
  }
}
