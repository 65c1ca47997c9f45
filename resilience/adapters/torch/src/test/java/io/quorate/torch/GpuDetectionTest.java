package io.quorate.torch;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.quorate.python.Python;
import java.nio.file.Path;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Opens a package for the CPU in a process whose GPU is the stand-in {@code driver.c}. */
class GpuDetectionTest {
  @TempDir static Path folder;
  private static Path cpuPackage;

  /** Prints the device and the outcome. The arguments are PyTorch's folder and the package. */
  static final class Replica {
    static void main(String[] arguments) {
      Torch torch = Torch.load(Path.of(arguments[0]));
      IO.println(torch + " " + torch.gpuBytes());
      ExportedModel.open(torch, Path.of(arguments[1])).close();
      IO.println("opened");
    }
  }

  @BeforeAll
  static void build() throws Exception {
    assumeTrue(Exports.torch().gpuBytes().isEmpty(), "the tests' exports are for a real GPU");
    cpuPackage = Exports.file("convolutions");
    String driver = folder.resolve("libcuda.so.1").toString();
    assertThat(
            run(new ProcessBuilder("gcc", "-shared", "-fPIC", "-o", driver, "src/test/c/driver.c")))
        .isEmpty();
  }

  private static String run(ProcessBuilder builder) throws Exception {
    Process process = builder.redirectErrorStream(true).start();
    String output = process.inputReader().readAllAsString();
    process.waitFor();
    return output;
  }

  private static String replica(int initResult) throws Exception {
    ProcessBuilder builder =
        new ProcessBuilder(
            Path.of(System.getProperty("java.home"), "bin", "java").toString(),
            "--enable-native-access=ALL-UNNAMED",
            "-XX:TieredStopAtLevel=1",
            "-cp",
            System.getProperty("java.class.path"),
            Replica.class.getName(),
            Python.environment().toString(),
            cpuPackage.toString());
    builder.environment().put("LD_LIBRARY_PATH", folder.toString());
    builder.environment().put("INIT_RESULT", Integer.toString(initResult));
    return run(builder);
  }

  @Test
  void a_process_with_a_gpu_does_not_fall_back_to_the_cpu() throws Exception {
    assertThat(replica(0))
        .contains("with a GPU (sm86) OptionalLong[" + (5L << 30) + "]")
        .contains("would leave the GPU (sm86) unused: set CUDA_VISIBLE_DEVICES")
        .doesNotContain("opened");
  }

  @Test
  void a_gpu_whose_driver_fails_is_not_taken_for_a_missing_one() throws Exception {
    assertThat(replica(803))
        .contains("cannot use the GPU: CUDA reports the error 803, the driver's words")
        .doesNotContain("opened");
  }

  @Test
  void a_process_whose_gpus_are_hidden_uses_the_cpu() throws Exception {
    assertThat(replica(100)).contains("without a GPU OptionalLong.empty", "opened");
  }
}
