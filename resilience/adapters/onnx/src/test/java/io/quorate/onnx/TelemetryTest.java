package io.quorate.onnx;

import static java.lang.foreign.ValueLayout.ADDRESS;
import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.resilience.serving.Tensor;
import io.quorate.resilience.serving.Tensors;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.Linker;
import java.lang.foreign.MemorySegment;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

/** Starts child processes. Only a child that starts with telemetry off loads the runtime. */
@Tag("slow")
@EnabledOnOs(OS.LINUX)
class TelemetryTest {
  @TempDir private Path home;

  /** Prints the variable as native code sees it, and whether the runtime is in the process. */
  static final class Child {
    public static void main(String[] arguments) throws IOException {
      switch (arguments[0]) {
        case "loader" ->
            OrtLibraryLoader.tryLoad(() -> {
              printVariable();
              return null;
            });
        case "model" -> {
          try (OnnxModel model = OnnxModel.open(TextGraphs.model("y Relu x"))) {
            model.predict(List.of(Tensors.of("x", Tensor.row(1, 2, 3, 4))));
          }
          printVariable();
        }
        default -> printVariable();
      }
      System.out.print(
          " " + Files.readString(Path.of("/proc/self/maps")).contains("libonnxruntime"));
    }

    @SuppressWarnings("restricted")
    private static void printVariable() {
      Linker linker = Linker.nativeLinker();
      try (Arena arena = Arena.ofConfined()) {
        MemorySegment value =
            (MemorySegment)
                linker
                    .downcallHandle(
                        linker.defaultLookup().findOrThrow("getenv"),
                        FunctionDescriptor.of(ADDRESS, ADDRESS))
                    .invokeExact(arena.allocateFrom(OrtTelemetrySwitch.VARIABLE));
        System.out.print(value.address() == 0 ? "unset" : value.reinterpret(64).getString(0));
      } catch (Throwable e) {
        throw new AssertionError(e);
      }
    }
  }

  private String run(String mode, Map<String, String> variables) throws Exception {
    ProcessBuilder child =
        new ProcessBuilder(
            Path.of(System.getProperty("java.home"), "bin", "java").toString(),
            "--enable-native-access=ALL-UNNAMED",
            "-XX:TieredStopAtLevel=1",
            "-Djava.io.tmpdir=" + home,
            "-cp",
            System.getProperty("java.class.path"),
            Child.class.getName(),
            mode);
    child.environment().clear();
    child.environment().putAll(variables);
    Stream.of("HOME", "XDG_CACHE_HOME", "TMPDIR")
        .forEach(name -> child.environment().put(name, home.toString()));
    Process process =
        child.directory(home.toFile()).redirectError(ProcessBuilder.Redirect.INHERIT).start();
    String output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
    assertThat(process.waitFor()).as(output).isZero();
    return output;
  }

  @Test
  void the_loader_sets_the_variable_before_it_loads_the_runtime() throws Exception {
    assertThat(run("loader", Map.of())).isEqualTo("1 false");
  }

  @Test
  void control_the_variable_is_unset_without_the_loader() throws Exception {
    assertThat(run("plain", Map.of())).isEqualTo("unset false");
  }

  @Test
  void a_value_of_the_user_stays() throws Exception {
    assertThat(run("loader", Map.of(OrtTelemetrySwitch.VARIABLE, "yes"))).isEqualTo("yes false");
  }

  @Test
  void a_runtime_with_the_variable_leaves_no_device_id_and_no_other_file() throws Exception {
    assertThat(run("model", Map.of(OrtTelemetrySwitch.VARIABLE, "1"))).isEqualTo("1 true");
    assertThat(home).isEmptyDirectory();
  }
}
