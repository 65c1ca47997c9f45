package io.quorate.torch.binding;

import io.quorate.torch.archive.ElementType;
import java.lang.foreign.MemorySegment;

/** Memory of the host through which Java exchanges tensors with a device. For use on one lane. */
public final class HostBuffer {
  private final DeviceTensor tensor;
  private final MemorySegment memory;

  /** Allocates {@code count} elements, which {@code scope} frees. */
  public HostBuffer(Device device, ElementType type, long count, ResourceScope scope) {
    this.tensor = scope.own(device.allocateOnHost(type, count));
    this.memory = tensor.memory();
  }

  public MemorySegment memory() {
    return memory;
  }

  /** Queues a copy of this buffer's first elements to all of {@code target}. */
  public void copyTo(DeviceTensor target) {
    try (DeviceTensor part = tensor.view(0, target.shape())) {
      target.copyFrom(part);
    }
  }

  /** Queues a copy of {@code source} to this buffer's first elements, in row-major order. */
  public void copyFrom(DeviceTensor source) {
    try (DeviceTensor part = tensor.view(0, source.shape())) {
      part.copyFrom(source);
    }
  }
}
