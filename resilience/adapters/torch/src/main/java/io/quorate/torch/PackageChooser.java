package io.quorate.torch;

import io.quorate.resilience.serving.Signature;
import io.quorate.torch.archive.PackageFile;
import io.quorate.torch.binding.Installation;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/** Chooses the package of a version that this machine runs. */
final class PackageChooser {
  private PackageChooser() {}

  /**
   * Returns the first package that fits. A process with a GPU takes no package for the CPU.
   *
   * @throws IllegalArgumentException if none fits, or their signatures differ
   */
  static Path choose(Installation installation, List<Path> packages) {
    if (packages.isEmpty()) {
      throw new IllegalArgumentException("packages must name at least one file, was empty");
    }
    Signature first = ExportedModel.signatureOf(packages.getFirst());
    List<Path> fitting = new ArrayList<>();
    List<String> obstacles = new ArrayList<>();
    for (Path path : packages) {
      try (PackageFile file = PackageFile.open(path, ExportedModel.KIND)) {
        Signature own = ServingSpec.of(file.manifest()).signature();
        if (!own.equals(first)) {
          throw new IllegalArgumentException(
              "the packages of a version must have one signature, but %s has %s, and %s has %s"
                  .formatted(packages.getFirst(), first, path, own));
        }
        fallback(installation, file)
            .or(() -> installation.obstacle(file))
            .ifPresentOrElse(obstacles::add, () -> fitting.add(path));
      }
    }
    if (fitting.isEmpty()) {
      throw new IllegalArgumentException(
          String.join("; ", obstacles) + ". Export a package on a machine like this one");
    }
    return fitting.getFirst();
  }

  private static Optional<String> fallback(Installation installation, PackageFile file) {
    return installation
        .gpuArchitecture()
        .filter(_ -> Installation.isForCpu(file))
        .map(gpu ->
            "%s would leave the GPU (%s) unused: %s"
                .formatted(file.path(), gpu, Installation.HIDE_GPU));
  }
}
