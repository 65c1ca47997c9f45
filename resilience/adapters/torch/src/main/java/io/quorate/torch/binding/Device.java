package io.quorate.torch.binding;

import static java.lang.foreign.ValueLayout.ADDRESS;
import static java.lang.foreign.ValueLayout.JAVA_DOUBLE;
import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.lang.foreign.ValueLayout.JAVA_LONG;

import io.quorate.resilience.serving.BrokenDeviceException;
import io.quorate.torch.archive.ElementType;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.function.Supplier;

/**
 * The CPU or a GPU. Thread-safe.
 *
 * <p>On a GPU, operations on tensors are only queued: on the stream of a {@link Lane}, and on the
 * default stream from other threads. They all run inside {@link #attempt}, which returns when they
 * are complete. So any thread may use or free a tensor afterwards, without events between streams.
 */
public final class Device {
  private static final int HOST = -1;

  final Libtorch libtorch;
  final NativeFunction add;

  private final Optional<Cuda> cuda;
  private final int hostType;
  private final int type;
  private final ThreadLocal<MemorySegment> stream =
      ThreadLocal.withInitial(() -> MemorySegment.NULL);

  /** PyTorch keeps memory for each stream and plans for each thread, so lanes are reused. */
  private final Deque<Lane> idleLanes = new ArrayDeque<>();

  private ProcessSettings settings;
  private volatile boolean isBroken;

  Device(Libtorch libtorch, Optional<Cuda> cuda) {
    this.libtorch = libtorch;
    this.cuda = cuda;
    NativeLibrary library = libtorch.library;
    this.hostType = library.status("aoti_torch_device_type_cpu").integer();
    this.type = library.status("aoti_torch_device_type_" + kind()).integer();
    this.add =
        library.status(
            "aoti_torch_" + kind() + "_add_Tensor", ADDRESS, ADDRESS, JAVA_DOUBLE, ADDRESS);
  }

  public boolean isGpu() {
    return cuda.isPresent();
  }

  /** PyTorch's name for this kind of device. */
  String kind() {
    return isGpu() ? "cuda" : "cpu";
  }

  /** The free memory of a GPU; empty for the CPU. */
  public OptionalLong freeBytes() {
    return cuda.stream().mapToLong(Cuda::freeBytes).findAny();
  }

  public synchronized ProcessSettings settings() {
    if (settings == null) {
      settings = new ProcessSettings(libtorch.library, isGpu());
    }
    return settings;
  }

  /** Takes a lane for the caller alone, until the caller closes it. */
  public synchronized Lane lane() {
    return idleLanes.isEmpty() ? new Lane(this) : idleLanes.pop();
  }

  synchronized void release(Lane lane) {
    idleLanes.push(lane);
  }

  /** Gives the calling thread a stream of its own, for the rest of its life. */
  void useOwnStream() {
    if (cuda.isPresent()) {
      stream.set(cuda.get().newStream());
      libtorch
          .library
          .status("aoti_torch_create_cuda_stream_guard", ADDRESS, JAVA_INT, ADDRESS)
          .create(stream.get(), 0);
    }
  }

  MemorySegment stream() {
    return stream.get();
  }

  /** Waits for the operations that the calling thread has queued. */
  public void await() {
    cuda.ifPresent(gpu -> gpu.await(stream.get()));
  }

  /**
   * Runs operations on tensors, and waits until they are complete.
   *
   * @throws BrokenDeviceException if the GPU can no longer compute
   * @throws IllegalStateException if an operation has failed, and the device still works
   */
  public <T> T attempt(Supplier<T> operations) {
    try {
      cuda.ifPresent(Cuda::enter);
      T result = operations.get();
      await();
      return result;
    } catch (NativeFunction.FailedException failure) {
      try {
        await();
      } catch (NativeFunction.FailedException broken) {
        isBroken = true;
        throw new BrokenDeviceException(
            "the GPU is unusable until this process ends: " + broken.getMessage(), failure);
      }
      throw failure;
    }
  }

  /**
   * Frees a tensor, unless the GPU is broken: libtorch would then throw from a destructor, which
   * ends the process.
   */
  void free(MemorySegment handle) {
    if (!isBroken) {
      libtorch.delete.check(handle);
    }
  }

  /** Allocates a tensor on this device. Its elements are undefined. */
  public DeviceTensor allocate(ElementType element, long... shape) {
    try {
      return create(libtorch.empty, element, shape, type, isGpu() ? 0 : HOST);
    } catch (NativeFunction.FailedException e) {
      long bytes = DeviceTensor.count(shape) * element.bytes();
      throw new NativeFunction.FailedException(shortage(bytes).orElse(e.getMessage()));
    }
  }

  /** Describes a full GPU, if it has less than {@code bytes} of free memory. */
  Optional<String> shortage(long bytes) {
    return cuda.map(Cuda::freeBytes)
        .filter(free -> free < bytes)
        .map(free ->
            "the GPU is full: %d MiB are needed, and %d MiB are free"
                .formatted(Math.ceilDiv(bytes, 1 << 20), free >> 20));
  }

  /** Allocates a tensor that Java can access. Beside a GPU, its memory is pinned. */
  public DeviceTensor allocateOnHost(ElementType element, long... shape) {
    return create(isGpu() ? libtorch.emptyPinned : libtorch.empty, element, shape, hostType, HOST);
  }

  /** A vector over native memory of the host, which must outlive it. */
  public DeviceTensor wrap(ElementType element, MemorySegment memory) {
    long[] shape = {memory.byteSize() / element.bytes()};
    try (Arena arena = Arena.ofConfined()) {
      MemorySegment sizes = arena.allocateFrom(JAVA_LONG, shape);
      MemorySegment strides = DeviceTensor.strides(arena, shape);
      int code = libtorch.code(element);
      MemorySegment handle =
          libtorch.fromBlob.create(memory, 1L, sizes, strides, 0L, code, hostType, HOST);
      return new DeviceTensor(this, element, shape, handle);
    }
  }

  private DeviceTensor create(
      NativeFunction function, ElementType element, long[] shape, int place, int index) {
    try (Arena arena = Arena.ofConfined()) {
      MemorySegment sizes = arena.allocateFrom(JAVA_LONG, shape);
      MemorySegment strides = DeviceTensor.strides(arena, shape);
      MemorySegment handle =
          function.create(
              (long) shape.length, sizes, strides, libtorch.code(element), place, index);
      return new DeviceTensor(this, element, shape, handle);
    }
  }
}
