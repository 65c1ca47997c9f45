package io.quorate.torch.training;

import io.quorate.torch.archive.Manifest;
import io.quorate.torch.archive.TensorSpec;
import java.util.ArrayList;
import java.util.List;

/**
 * A parameter or buffer in the package of a gradient. The frozen ones come last.
 *
 * @param index its place in the package, and among the program's arguments
 * @param savedAs its names in PyTorch's {@code state_dict}: several if it is tied, and none if it
 *     is not persistent
 */
record StoredWeight(int index, TensorSpec spec, Role role, List<String> savedAs) {
  enum Role {
    TRAINED,

    /** A buffer that each batch changes, such as the mean of a batch norm. */
    STATISTIC,

    FROZEN
  }

  static List<StoredWeight> allOf(Manifest manifest) {
    List<StoredWeight> weights = new ArrayList<>();
    for (Manifest section : manifest.sections("weight")) {
      Role role = section.parsed("role", Role::valueOf);
      List<String> savedAs = section.text("savedAs").lines().toList();
      weights.add(new StoredWeight(weights.size(), section.tensor(), role, savedAs));
    }
    return weights;
  }
}
