package io.quorate.torch.binding;

import io.quorate.torch.archive.InputSignature;
import io.quorate.torch.archive.RowRange;
import io.quorate.torch.archive.TensorSpec;
import java.lang.foreign.MemorySegment;
import java.util.ArrayList;
import java.util.List;

/**
 * Joins rows into the inputs of a program. Each batch lies at the same place on the device, as a
 * {@link CudaGraph} requires. For use on one lane.
 */
public final class BatchUploader {
  private record Input(TensorSpec spec, HostBuffer host, DeviceTensor device) {}

  private final List<Input> inputs = new ArrayList<>();

  /** Allocates the memory for the largest batch, which {@code scope} frees. */
  public BatchUploader(Device device, InputSignature signature, ResourceScope scope) {
    for (TensorSpec spec : signature.tensors()) {
      long count = spec.count(signature.maxRows(), signature.maxLength());
      HostBuffer host = new HostBuffer(device, spec.type(), count, scope);
      inputs.add(new Input(spec, host, scope.own(device.allocate(spec.type(), count))));
    }
  }

  /**
   * Queues the copy of a batch. Shorter sequences are padded with zeros, and missing rows repeat
   * the first row. Without any rows, the batch consists of zeros.
   *
   * @return the inputs, which {@code scope} closes
   */
  public List<DeviceTensor> upload(
      List<RowRange> ranges, int rows, int length, ResourceScope scope) {
    List<DeviceTensor> tensors = new ArrayList<>(inputs.size());
    for (Input input : inputs) {
      fill(input, ranges, rows, length);
      DeviceTensor tensor = scope.own(input.device().view(0, input.spec().shape(rows, length)));
      input.host().copyTo(tensor);
      tensors.add(tensor);
    }
    return tensors;
  }

  private static void fill(Input input, List<RowRange> ranges, int rows, int length) {
    TensorSpec spec = input.spec();
    MemorySegment memory = input.host().memory();
    long width = spec.count(1, length);
    long rowBytes = spec.bytes(1, length);
    if (ranges.isEmpty() || spec.isSequence()) {
      memory.asSlice(0, rows * rowBytes).fill((byte) 0);
    }
    long row = 0;
    for (RowRange range : ranges) {
      Object values = range.input().get(spec.name()).values();
      int own = (int) spec.count(1, range.length());
      for (int i = range.from(); i < range.from() + range.rows(); i++) {
        spec.type().write(values, i * own, memory, row++ * width, own);
      }
    }
    for (; row < rows; row++) {
      MemorySegment.copy(memory, 0, memory, row * rowBytes, rowBytes);
    }
  }
}
