package io.quorate.torch.training;

import static io.quorate.torch.archive.ElementType.FP32;
import static java.lang.foreign.ValueLayout.JAVA_FLOAT;

import io.quorate.torch.archive.PackageFile;
import io.quorate.torch.archive.TensorSpec;
import io.quorate.torch.binding.Device;
import io.quorate.torch.binding.DeviceTensor;
import io.quorate.torch.binding.HostBuffer;
import io.quorate.torch.binding.Program;
import io.quorate.torch.binding.ResourceScope;
import io.quorate.torch.binding.WeightLoader;
import java.util.ArrayList;
import java.util.List;

/** Runs the exported update on a replica's state. For use on one lane. */
final class UpdateProgram {
  private static final List<Program.Result> RESULTS = List.of(new Program.Result(FP32, 1));

  private final Device device;
  private final Program program;

  /** The consecutive parts of each vector, and for each the tensors that own its blocks. */
  private final List<TensorSpec> parts;

  private final List<DeviceTensor> owners;
  private final DeviceTensor table;
  private final DeviceTensor maxNorm;
  private final HostBuffer hostTable;
  private final HostBuffer hostNorm;
  private final HostBuffer largest;

  UpdateProgram(Device device, PackageFile file, int tensors, ResourceScope scope) {
    this.device = device;
    this.program = new Program(device, file);
    scope.defer(program::close);
    this.parts = file.manifest().tensors("part");
    this.owners = WeightLoader.load(device, file, 0, scope);
    this.table = scope.own(device.allocate(FP32, tensors, UpdateRule.COEFFICIENTS));
    this.maxNorm = scope.own(device.allocate(FP32, 1));
    this.hostTable = new HostBuffer(device, FP32, table.count(), scope);
    this.hostNorm = new HostBuffer(device, FP32, 1, scope);
    this.largest = new HostBuffer(device, FP32, 1, scope);
  }

  /**
   * Changes the parameters and the optimizer's two vectors in place.
   *
   * @return false if a parameter is no longer finite
   */
  boolean apply(UpdatePlan plan, double weight, DeviceTensor total, List<DeviceTensor> state) {
    int at = 0;
    for (UpdateRule rule : plan.rules()) {
      for (double coefficient : rule.coefficients(weight)) {
        hostTable.memory().setAtIndex(JAVA_FLOAT, at++, (float) coefficient);
      }
    }
    hostNorm.memory().set(JAVA_FLOAT, 0, (float) plan.maxNorm());
    hostTable.copyTo(table);
    hostNorm.copyTo(maxNorm);
    try (ResourceScope scope = new ResourceScope()) {
      List<DeviceTensor> arguments = new ArrayList<>(List.of(table, maxNorm));
      long offset = 0;
      for (int i = 0; i < parts.size(); i++) {
        arguments.add(owners.get(i));
        for (DeviceTensor vector : List.of(state.get(0), total, state.get(1), state.get(2))) {
          arguments.add(scope.own(vector.view(offset, parts.get(i).shape())));
        }
        offset += parts.get(i).count();
      }
      largest.copyFrom(scope.own(program.run(arguments, RESULTS)).getFirst());
      device.await();
    }
    return Float.isFinite(largest.memory().get(JAVA_FLOAT, 0));
  }
}
