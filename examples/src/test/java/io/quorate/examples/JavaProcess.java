package io.quorate.examples;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.process.Jvm;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/** Runs short programs in processes of their own, which must end by themselves. */
public final class JavaProcess {
  private JavaProcess() {}

  /**
   * Returns the lines that {@code program} prints. Its temporary files are in {@code directory}.
   */
  public static List<String> run(
      Path directory, List<String> options, Class<?> program, String... arguments)
      throws IOException, InterruptedException {
    Jvm jvm =
        Jvm.of()
            .withOptions(options)
            .withOptions(List.of("-Xmx1g", "-Djava.io.tmpdir=" + directory));
    Path errors = directory.resolve("errors");
    Process process = jvm.process(program, arguments).redirectError(errors.toFile()).start();
    try {
      byte[] output = process.getInputStream().readAllBytes();
      assertThat(process.waitFor()).as(() -> read(errors)).isZero();
      return new String(output, StandardCharsets.UTF_8).lines().toList();
    } finally {
      process.destroyForcibly();
    }
  }

  /** The source of {@code type}, a class of the tests. */
  public static Path sourceOf(Class<?> type) {
    return Path.of("src/test/java", type.getName().replace('.', '/') + ".java");
  }

  private static String read(Path file) {
    try {
      return Files.readString(file);
    } catch (IOException e) {
      return file + " cannot be read: " + e;
    }
  }
}
