package io.quorate.torch.training;

import static io.quorate.torch.archive.ElementType.BF16;
import static io.quorate.torch.archive.ElementType.FP32;

import io.quorate.replication.training.BrokenReplicaException;
import io.quorate.replication.training.ReplicaVector;
import io.quorate.resilience.serving.BrokenDeviceException;
import io.quorate.torch.archive.ElementType;
import io.quorate.torch.binding.Device;
import io.quorate.torch.binding.DeviceTensor;
import io.quorate.torch.binding.ResourceScope;
import java.lang.foreign.MemorySegment;
import java.util.function.Consumer;
import java.util.function.Supplier;

/**
 * A vector of floats on a device. Values change their precision on the device, so that only the
 * smaller type crosses the bus.
 */
final class TorchVector implements ReplicaVector {
  private final Device device;
  private volatile DeviceTensor tensor;

  TorchVector(Device device, DeviceTensor tensor) {
    this.device = device;
    this.tensor = tensor;
  }

  /** The tensor of a vector that a replica on {@code device} has created, with this size. */
  static DeviceTensor tensorOf(ReplicaVector vector, Device device, long size) {
    if (vector instanceof TorchVector own && own.device == device && own.size() == size) {
      return own.tensor;
    }
    throw new IllegalArgumentException("vector must belong to this replica, was " + vector);
  }

  /** Runs a computation, and reports a broken device as training expects it. */
  static <T> T watching(Supplier<T> computation) {
    try {
      return computation.get();
    } catch (BrokenDeviceException e) {
      throw new BrokenReplicaException(e.getMessage(), e);
    }
  }

  private void perform(Consumer<ResourceScope> operations) {
    try (ResourceScope scope = new ResourceScope()) {
      watching(() ->
          device.attempt(() -> {
            operations.accept(scope);
            return this;
          }));
    }
  }

  @Override
  public long size() {
    return tensor.count();
  }

  @Override
  public void add(ReplicaVector other) {
    perform(scope -> {
      DeviceTensor before = tensor;
      tensor = before.plus(tensorOf(other, device, size()));
      scope.own(before);
    });
  }

  @Override
  public void add(long from, Precision precision, MemorySegment bucket) {
    perform(scope -> {
      DeviceTensor part = part(from, precision, bucket, scope);
      part.copyFrom(scope.own(part.plus(onDevice(precision, bucket, scope))));
    });
  }

  @Override
  public void write(long from, Precision precision, MemorySegment bucket) {
    perform(scope -> {
      DeviceTensor part = part(from, precision, bucket, scope);
      switch (precision) {
        case FLOAT32 -> part.write(0, FP32, bucket);
        case BFLOAT16 -> part.copyFrom(onDevice(precision, bucket, scope));
      }
    });
  }

  @Override
  public void read(long from, Precision precision, MemorySegment bucket) {
    perform(scope -> {
      DeviceTensor part = part(from, precision, bucket, scope);
      switch (precision) {
        case FLOAT32 -> part.read(0, FP32, bucket);
        case BFLOAT16 -> scope.own(part.copy(BF16)).read(0, BF16, bucket);
      }
    });
  }

  @Override
  public void round(long from, long count) {
    perform(scope -> {
      DeviceTensor part = scope.own(tensor.view(from, count));
      part.copyFrom(scope.own(part.copy(BF16)));
    });
  }

  private DeviceTensor part(
      long from, Precision precision, MemorySegment bucket, ResourceScope scope) {
    return scope.own(tensor.view(from, bucket.byteSize() / precision.bytes()));
  }

  private DeviceTensor onDevice(Precision precision, MemorySegment bucket, ResourceScope scope) {
    ElementType type = precision == Precision.FLOAT32 ? FP32 : BF16;
    if (!device.isGpu() && bucket.isNative()) {
      return scope.own(device.wrap(type, bucket));
    }
    DeviceTensor values = scope.own(device.allocate(type, bucket.byteSize() / type.bytes()));
    values.write(0, type, bucket);
    return values;
  }

  @Override
  public void close() {
    tensor.close();
  }
}
