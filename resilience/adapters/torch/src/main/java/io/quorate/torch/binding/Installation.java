package io.quorate.torch.binding;

import io.quorate.torch.archive.Manifest;
import io.quorate.torch.archive.PackageFile;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;

/** The one libtorch of this process, and the devices on which it can run programs. Thread-safe. */
public final class Installation {
  /** The step for a user who wants the CPU on a machine with a GPU. */
  public static final String HIDE_GPU = "set CUDA_VISIBLE_DEVICES to an empty value to use the CPU";

  private static Installation loaded;

  private final Path folder;
  private final Libtorch libtorch;
  private final Device cpu;
  private final Optional<Cuda> cuda;
  private final Optional<Device> gpu;
  private final OptionalLong gpuBytes;
  private final Set<String> instructions;

  private Installation(Path folder) throws IOException {
    this.folder = folder;
    this.libtorch = new Libtorch(folder);
    this.cpu = new Device(libtorch, Optional.empty());
    this.cuda = Cuda.open();
    this.gpu =
        cuda.filter(_ -> Files.exists(folder.resolve("libtorch_cuda.so")))
            .map(_ -> new Device(libtorch, cuda));
    this.gpuBytes = cuda.stream().mapToLong(Cuda::freeBytes).findAny();
    this.instructions =
        Set.copyOf(Arrays.asList(Files.readString(Path.of("/proc/cpuinfo")).split("\\s+")));
  }

  /** As {@link io.quorate.torch.Torch#load}. */
  public static synchronized Installation load(Path environment) {
    try {
      Path folder =
          Libtorch.locate(environment)
              .orElseThrow(() ->
                  new IllegalArgumentException(
                      "it has no libtorch.so. Name the folder of PyTorch for Linux, as"
                          + " `python -c 'import torch; print(torch.__path__[0])'` prints it"));
      if (loaded == null) {
        loaded = new Installation(folder);
      } else if (!loaded.folder.equals(folder)) {
        throw new IllegalArgumentException("this process has already loaded " + loaded.folder);
      }
      return loaded;
    } catch (IllegalArgumentException e) {
      throw new IllegalArgumentException(
          "cannot load PyTorch from " + environment + ": " + e.getMessage(), e);
    } catch (NativeFunction.FailedException e) {
      throw new IllegalStateException("cannot use the GPU: " + e.getMessage() + "; " + HIDE_GPU, e);
    } catch (IOException e) {
      throw new UncheckedIOException("cannot load PyTorch from " + environment + ": " + e, e);
    }
  }

  public String version() {
    return libtorch.version;
  }

  /** The GPU's free memory at the time of loading; empty without a GPU. */
  public OptionalLong gpuBytes() {
    return gpuBytes;
  }

  /** The GPU's architecture, such as {@code sm90}; empty without a GPU. */
  public Optional<String> gpuArchitecture() {
    return cuda.map(Cuda::architecture);
  }

  /** The reason why this machine cannot run a package; empty if it can. */
  public Optional<String> obstacle(PackageFile file) {
    Manifest manifest = file.manifest();
    String device = manifest.text("device");
    String machine = System.getProperty("os.arch").replace("amd64", "x86_64");
    List<String> missing =
        Arrays.stream(manifest.text("instructions").split(" "))
            .filter(name -> !name.isEmpty() && !instructions.contains(name))
            .toList();
    String obstacle;
    if (!isForCpu(file) && !gpuArchitecture().equals(Optional.of(device))) {
      obstacle =
          "a GPU of the architecture %s, but this process has %s"
              .formatted(device, gpuArchitecture().orElse("no GPU"));
    } else if (!isForCpu(file) && gpu.isEmpty()) {
      obstacle = "a PyTorch with CUDA, but " + folder + " has one for the CPU";
    } else if (!manifest.text("machine").equals(machine)) {
      obstacle = "a processor of the kind " + manifest.text("machine") + ", but this is " + machine;
    } else if (!missing.isEmpty()) {
      obstacle = "the instructions " + missing + ", which this processor lacks";
    } else {
      return Optional.empty();
    }
    return Optional.of(file.path() + " needs " + obstacle);
  }

  public static boolean isForCpu(PackageFile file) {
    return file.manifest().text("device").equals("cpu");
  }

  /**
   * The device that runs a package.
   *
   * @throws IllegalArgumentException if there is an {@link #obstacle}
   */
  public Device deviceFor(PackageFile file) {
    Optional<String> obstacle = obstacle(file);
    if (obstacle.isPresent()) {
      throw new IllegalArgumentException(obstacle.get() + ". Export it on a machine like this one");
    }
    return isForCpu(file) ? cpu : gpu.orElseThrow();
  }
}
