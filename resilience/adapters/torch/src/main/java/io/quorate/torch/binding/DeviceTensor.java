package io.quorate.torch.binding;

import static java.lang.foreign.ValueLayout.JAVA_LONG;

import io.quorate.torch.archive.ElementType;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicReference;

/**
 * A tensor of libtorch, on a device or in the host's memory beside it. Its memory is freed when the
 * tensor and all its views are closed. Operations belong inside {@link Device#attempt}.
 */
public final class DeviceTensor implements AutoCloseable {
  private final Device device;
  private final ElementType type;
  private final long[] shape;
  private final AtomicReference<MemorySegment> handle;

  DeviceTensor(Device device, ElementType type, long[] shape, MemorySegment handle) {
    this.device = device;
    this.type = type;
    this.shape = shape;
    this.handle = new AtomicReference<>(handle);
  }

  static long count(long[] shape) {
    long count = 1;
    for (long size : shape) {
      count = Math.multiplyExact(count, size);
    }
    return count;
  }

  /** The strides of a contiguous tensor. */
  static MemorySegment strides(Arena arena, long[] shape) {
    MemorySegment strides = arena.allocate(JAVA_LONG, shape.length);
    long stride = 1;
    for (int i = shape.length - 1; i >= 0; i--) {
      strides.setAtIndex(JAVA_LONG, i, stride);
      stride *= Math.max(1, shape[i]);
    }
    return strides;
  }

  MemorySegment handle() {
    MemorySegment open = handle.get();
    if (open == null) {
      throw new IllegalStateException("the tensor is closed");
    }
    return open;
  }

  long[] shape() {
    return shape;
  }

  /** The number of elements. */
  public long count() {
    return count(shape);
  }

  /** The elements from {@code offset} on, in another shape. This tensor must be contiguous. */
  public DeviceTensor view(long offset, long... part) {
    Objects.checkFromIndexSize(offset, count(part), count());
    try (Arena arena = Arena.ofConfined()) {
      MemorySegment sizes = arena.allocateFrom(JAVA_LONG, part);
      MemorySegment view =
          device.libtorch.view.create(
              handle(), (long) part.length, sizes, strides(arena, part), offset);
      return new DeviceTensor(device, type, part, view);
    }
  }

  /** The memory of a tensor on the host, which is valid until the tensor is closed. */
  @SuppressWarnings("restricted")
  public MemorySegment memory() {
    return device.libtorch.dataPointer.create(handle()).reinterpret(count() * type.bytes());
  }

  /** Queues a copy, which converts the type if necessary. */
  public void copyFrom(DeviceTensor source) {
    device.libtorch.copy.check(handle(), source.handle(), 1);
  }

  /** Queues a copy to a new tensor on the device. */
  public DeviceTensor copy(ElementType converted) {
    DeviceTensor copy = device.allocate(converted, shape);
    try {
      copy.copyFrom(this);
      return copy;
    } catch (RuntimeException e) {
      copy.close();
      throw e;
    }
  }

  /** Copies any memory of the host to the elements from {@code offset} on, and waits for that. */
  public void write(long offset, ElementType given, MemorySegment memory) {
    try (Arena arena = Arena.ofConfined()) {
      MemorySegment source =
          memory.isNative() ? memory : arena.allocate(memory.byteSize(), 8).copyFrom(memory);
      try (DeviceTensor host = device.wrap(given, source);
          DeviceTensor part = view(offset, host.count())) {
        part.copyFrom(host);
        device.await();
      }
    }
  }

  /** Copies the elements from {@code offset} on to any memory of the host, and waits for that. */
  public void read(long offset, ElementType wanted, MemorySegment memory) {
    try (Arena arena = Arena.ofConfined()) {
      MemorySegment target = memory.isNative() ? memory : arena.allocate(memory.byteSize(), 8);
      try (DeviceTensor host = device.wrap(wanted, target);
          DeviceTensor part = view(offset, host.count())) {
        host.copyFrom(part);
        device.await();
      }
      if (!memory.isNative()) {
        memory.copyFrom(target);
      }
    }
  }

  public void zero() {
    device.libtorch.zero.check(handle());
  }

  /** Queues an addition into a new tensor. The C interface has no addition in place. */
  public DeviceTensor plus(DeviceTensor other) {
    return new DeviceTensor(device, type, shape, device.add.create(handle(), other.handle(), 1.0));
  }

  /** Does nothing the second time. */
  @Override
  public void close() {
    MemorySegment open = handle.getAndSet(null);
    if (open != null) {
      device.free(open);
    }
  }
}
