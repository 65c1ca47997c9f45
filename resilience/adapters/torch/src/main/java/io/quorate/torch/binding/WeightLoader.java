package io.quorate.torch.binding;

import io.quorate.torch.archive.PackageFile;
import io.quorate.torch.archive.TensorSpec;
import java.util.ArrayList;
import java.util.List;

/** Copies the weights of a package to a device. Call it inside {@link Device#attempt}. */
public final class WeightLoader {
  private WeightLoader() {}

  /** Loads the weights from index {@code first} on into new tensors, which {@code scope} frees. */
  public static List<DeviceTensor> load(
      Device device, PackageFile file, int first, ResourceScope scope) {
    List<TensorSpec> specs = file.manifest().tensors("weight");
    List<DeviceTensor> weights = new ArrayList<>();
    for (int i = first; i < specs.size(); i++) {
      weights.add(scope.own(device.allocate(specs.get(i).type(), specs.get(i).shape())));
      copy(file, i, specs.get(i), weights.getLast());
    }
    return weights;
  }

  /** Overwrites {@code target} with the weight of this index. */
  public static void copy(PackageFile file, int index, TensorSpec spec, DeviceTensor target) {
    file.readWeight(
        index,
        spec,
        (chunk, offset) -> target.write(offset / spec.type().bytes(), spec.type(), chunk));
  }
}
