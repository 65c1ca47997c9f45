package io.quorate.torch.training;

import static io.quorate.torch.archive.ElementType.FP32;

import io.quorate.replication.training.ParameterLayout;
import io.quorate.torch.archive.PackageFile;
import io.quorate.torch.binding.Device;
import io.quorate.torch.binding.DeviceTensor;
import io.quorate.torch.binding.ResourceScope;
import io.quorate.torch.binding.WeightLoader;
import java.util.ArrayList;
import java.util.List;

/** The tensors of a replica on its device. For use on one lane. */
final class ReplicaState {
  /** The optimizer's vectors that the exported update has. */
  static final int SLOTS = 2;

  /** Kernels expect each argument at a multiple of 16 bytes. */
  private static final int ALIGNMENT = 4;

  /** The parameters, and then the slots. */
  private final List<DeviceTensor> vectors = new ArrayList<>();

  /** For each tensor of the layout, its place in the parameters. */
  private final List<DeviceTensor> views = new ArrayList<>();

  /** The gradient's weights: the views, or copies of the unaligned ones, and the frozen tensors. */
  private final List<DeviceTensor> weights = new ArrayList<>();

  private final PackageFile file;
  private final List<StoredWeight> stored;

  ReplicaState(Device device, TrainingExport export, PackageFile file, ResourceScope scope) {
    this.file = file;
    this.stored = export.state();
    for (int i = 0; i <= SLOTS; i++) {
      vectors.add(scope.own(device.allocate(FP32, export.layout().size())));
    }
    for (ParameterLayout.Entry entry : export.layout().entries()) {
      long[] shape = stored.get(views.size()).spec().shape();
      views.add(scope.own(vectors.getFirst().view(entry.from(), shape)));
      boolean isAligned = entry.from() % ALIGNMENT == 0;
      weights.add(isAligned ? views.getLast() : scope.own(device.allocate(FP32, shape)));
    }
    weights.addAll(WeightLoader.load(device, file, stored.size(), scope));
    restore(List.of());
  }

  List<DeviceTensor> vectors() {
    return vectors;
  }

  List<DeviceTensor> weights() {
    return weights;
  }

  /** Replaces the vectors. Missing slots become zero, and missing parameters the initial ones. */
  void restore(List<DeviceTensor> given) {
    if (given.isEmpty()) {
      stored.forEach(
          each -> WeightLoader.copy(file, each.index(), each.spec(), views.get(each.index())));
    }
    for (int i = 0; i < vectors.size(); i++) {
      if (i < given.size()) {
        vectors.get(i).copyFrom(given.get(i));
      } else if (i > 0) {
        vectors.get(i).zero();
      }
    }
    refreshWeights();
  }

  /** Call this after each change of the parameters. */
  void refreshWeights() {
    for (int i = 0; i < views.size(); i++) {
      if (weights.get(i) != views.get(i)) {
        weights.get(i).copyFrom(views.get(i));
      }
    }
  }
}
