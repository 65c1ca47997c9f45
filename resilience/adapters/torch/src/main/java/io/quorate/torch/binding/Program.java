package io.quorate.torch.binding;

import static java.lang.foreign.ValueLayout.ADDRESS;
import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.lang.foreign.ValueLayout.JAVA_LONG;

import io.quorate.torch.archive.ElementType;
import io.quorate.torch.archive.PackageFile;
import java.lang.foreign.Arena;
import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.MemorySegment;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Queue;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;

/** An instance of a program that AOTInductor has compiled, for one lane at a time. */
public final class Program implements AutoCloseable {
  /** The type and shape that a result is known to have. */
  public record Result(ElementType type, long... shape) {}

  /** An instance never unloads its kernels from a GPU, so closed instances are reused. */
  private static final Map<NativeLibrary, Queue<MemorySegment>> IDLE = new ConcurrentHashMap<>();

  private final Device device;
  private final long workingBytes;
  private final NativeFunction run;
  private final Optional<NativeFunction> lastError;
  private final Queue<MemorySegment> idle;
  private final MemorySegment container;

  /**
   * Loads the program of a package. Call this on a lane.
   *
   * @throws IllegalArgumentException if its library does not load
   */
  public Program(Device device, PackageFile file) {
    this.device = device;
    this.workingBytes = file.manifest().number("workingBytes");
    NativeLibrary library = link(device, file);
    this.run =
        library.status(
            "AOTInductorModelContainerRunSingleThreaded",
            ADDRESS,
            ADDRESS,
            JAVA_LONG,
            ADDRESS,
            JAVA_LONG,
            ADDRESS,
            ADDRESS);
    this.lastError =
        library.find("AOTInductorGetLastError", FunctionDescriptor.of(JAVA_INT, ADDRESS));
    this.idle = IDLE.computeIfAbsent(library, _ -> new ConcurrentLinkedQueue<>());
    this.container = Optional.ofNullable(idle.poll()).orElseGet(() -> newContainer(library));
  }

  private static NativeLibrary link(Device device, PackageFile file) {
    byte[] code = file.program();
    try {
      return NativeLibrary.of(code);
    } catch (IllegalArgumentException e) {
      throw new IllegalArgumentException(
          "cannot load %s, which PyTorch %s has exported, into PyTorch %s: %s"
              .formatted(
                  file.path(),
                  file.manifest().text("pytorch"),
                  device.libtorch.version,
                  e.getMessage()),
          e);
    }
  }

  private MemorySegment newContainer(NativeLibrary library) {
    try (Arena arena = Arena.ofConfined()) {
      MemorySegment result = arena.allocate(ADDRESS);
      library
          .status("AOTInductorModelContainerCreateWithDevice", ADDRESS, JAVA_LONG, ADDRESS, ADDRESS)
          .check(result, 1L, arena.allocateFrom(device.kind()), MemorySegment.NULL);
      return result.get(ADDRESS, 0);
    }
  }

  /**
   * Queues the program on the calling lane. The caller closes the results.
   *
   * @param inputs must have exactly the types and shapes that the package declares
   */
  public List<DeviceTensor> run(List<DeviceTensor> inputs, List<Result> results) {
    try (Arena arena = Arena.ofConfined()) {
      MemorySegment in = arena.allocate(ADDRESS, inputs.size());
      MemorySegment out = arena.allocate(ADDRESS, results.size());
      for (int i = 0; i < inputs.size(); i++) { // The program deletes the handles that it gets.
        device.libtorch.newHandle.check(inputs.get(i).handle(), in.asSlice(ADDRESS.byteSize() * i));
      }
      int code =
          run.integer(
              container,
              in,
              (long) inputs.size(),
              out,
              (long) results.size(),
              device.stream(),
              MemorySegment.NULL);
      if (code != 0) {
        throw new NativeFunction.FailedException("the program has failed: " + reason());
      }
      List<DeviceTensor> tensors = new ArrayList<>(results.size());
      for (Result result : results) {
        MemorySegment handle = out.getAtIndex(ADDRESS, tensors.size());
        tensors.add(new DeviceTensor(device, result.type(), result.shape(), handle));
      }
      return tensors;
    }
  }

  private String reason() {
    return lastError
        .flatMap(function -> NativeFunction.text(function.create()))
        .or(() -> device.shortage(workingBytes))
        .orElse("PyTorch has written the reason to the standard error stream");
  }

  /** Call this once. */
  @Override
  public void close() {
    idle.add(container);
  }
}
