package io.quorate.torch;

import io.quorate.torch.binding.Installation;
import java.nio.file.Path;
import java.util.Objects;
import java.util.OptionalLong;

/**
 * PyTorch's native libraries, loaded from an installation of PyTorch 2.10 or later on Linux. No
 * interpreter runs, and nothing is downloaded. Thread-safe.
 *
 * <p>A process loads one installation, which stays loaded, and uses the first GPU that {@code
 * CUDA_VISIBLE_DEVICES} shows. Start Java with {@code --enable-native-access=ALL-UNNAMED}.
 */
public final class Torch {
  private final Installation installation;

  private Torch(Installation installation) {
    this.installation = installation;
  }

  /**
   * Loads the libraries, unless this process has already loaded the same ones.
   *
   * @param folder a virtual environment or conda environment with PyTorch, or the folder that
   *     contains {@code libtorch.so}
   * @throws IllegalArgumentException if the libraries are missing or do not load, or others are
   *     loaded
   * @throws IllegalStateException if the machine has a GPU that cannot be used
   */
  public static Torch load(Path folder) {
    return new Torch(Installation.load(Objects.requireNonNull(folder, "folder")));
  }

  /** The GPU's free memory when the libraries were loaded; empty without a GPU. */
  public OptionalLong gpuBytes() {
    return installation.gpuBytes();
  }

  /** The binding, for Quorate's module that trains exported programs. */
  public Installation installation() {
    return installation;
  }

  /** The version and the device, such as {@code PyTorch 2.11.0 with a GPU (sm90)}. */
  @Override
  public String toString() {
    return "PyTorch "
        + installation.version()
        + installation
            .gpuArchitecture()
            .map(gpu -> " with a GPU (" + gpu + ")")
            .orElse(" without a GPU");
  }
}
