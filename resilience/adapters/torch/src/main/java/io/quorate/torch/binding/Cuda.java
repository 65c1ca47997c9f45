package io.quorate.torch.binding;

import static java.lang.foreign.ValueLayout.ADDRESS;
import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.lang.foreign.ValueLayout.JAVA_LONG;

import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.util.Optional;

/** The first visible GPU, through NVIDIA's driver. Thread-safe. */
final class Cuda {
  private static final int STUB_LIBRARY = 34;
  private static final int NO_DEVICE = 100;
  private static final int CAPABILITY_MAJOR = 75;
  private static final int CAPABILITY_MINOR = 76;
  private static final int NON_BLOCKING = 1;

  private final NativeLibrary driver;
  private final NativeFunction setContext;
  private final NativeFunction synchronize;
  private final MemorySegment context;

  private Cuda(NativeLibrary driver) {
    this.driver = driver;
    this.setContext = driver.status("cuCtxSetCurrent", ADDRESS);
    this.synchronize = driver.status("cuStreamSynchronize", ADDRESS);
    try (Arena arena = Arena.ofConfined()) {
      MemorySegment result = arena.allocate(ADDRESS);
      require(
          driver, driver.status("cuDevicePrimaryCtxRetain", ADDRESS, JAVA_INT).integer(result, 0));
      this.context = result.get(ADDRESS, 0);
    }
  }

  /**
   * Opens the GPU; empty if the machine has none, or {@code CUDA_VISIBLE_DEVICES} hides all.
   *
   * @throws NativeFunction.FailedException if there is a GPU that cannot be used
   */
  static Optional<Cuda> open() {
    return NativeLibrary.installed("libcuda.so.1")
        .flatMap(driver -> {
          int code = driver.status("cuInit", JAVA_INT).integer(0);
          if (code == NO_DEVICE || code == STUB_LIBRARY) {
            return Optional.empty();
          }
          require(driver, code);
          return Optional.of(new Cuda(driver));
        });
  }

  /** The architecture, such as {@code sm90}. */
  String architecture() {
    NativeFunction attribute = driver.status("cuDeviceGetAttribute", ADDRESS, JAVA_INT, JAVA_INT);
    try (Arena arena = Arena.ofConfined()) {
      MemorySegment values = arena.allocate(JAVA_INT, 2);
      require(driver, attribute.integer(values, CAPABILITY_MAJOR, 0));
      require(driver, attribute.integer(values.asSlice(4), CAPABILITY_MINOR, 0));
      return "sm" + values.get(JAVA_INT, 0) + values.get(JAVA_INT, 4);
    }
  }

  /** Lets the calling thread launch kernels. */
  void enter() {
    require(driver, setContext.integer(context));
  }

  /** Creates a stream that does not wait for the default stream. */
  MemorySegment newStream() {
    enter();
    try (Arena arena = Arena.ofConfined()) {
      MemorySegment result = arena.allocate(ADDRESS);
      require(
          driver, driver.status("cuStreamCreate", ADDRESS, JAVA_INT).integer(result, NON_BLOCKING));
      return result.get(ADDRESS, 0);
    }
  }

  /** Waits for all work of a stream. After a failed kernel, this fails until the process ends. */
  void await(MemorySegment stream) {
    enter();
    require(driver, synchronize.integer(stream));
  }

  /** The memory that no process has taken, nor PyTorch's allocator has kept for reuse. */
  long freeBytes() {
    enter();
    try (Arena arena = Arena.ofConfined()) {
      MemorySegment values = arena.allocate(JAVA_LONG, 2);
      require(
          driver,
          driver.status("cuMemGetInfo_v2", ADDRESS, ADDRESS).integer(values, values.asSlice(8)));
      return values.get(JAVA_LONG, 0);
    }
  }

  private static void require(NativeLibrary driver, int code) {
    if (code != 0) {
      MemorySegment text = driver.status("cuGetErrorString", JAVA_INT, ADDRESS).create(code);
      throw new NativeFunction.FailedException(
          "CUDA reports the error " + code + ", " + NativeFunction.text(text).orElse("unknown"));
    }
  }
}
