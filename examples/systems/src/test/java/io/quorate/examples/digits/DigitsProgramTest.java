package io.quorate.examples.digits;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.replication.training.Weights;
import java.io.InputStream;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import picocli.CommandLine;

/** Runs the program with digits that it draws itself. */
class DigitsProgramTest {
  private static int run(StringWriter out, String... arguments) {
    return new CommandLine(new DigitsProgram())
        .setOut(new PrintWriter(out))
        .setErr(new PrintWriter(out))
        .execute(arguments);
  }

  @Test
  void a_network_is_trained_and_deployed_although_a_process_is_killed(@TempDir Path directory)
      throws Exception {
    Path file = directory.resolve("digits.safetensors");
    StringWriter out = new StringWriter();
    assertThat(run(out, "--weights", file.toString())).as(out.toString()).isZero();
    try (InputStream in = Files.newInputStream(file)) {
      assertThat(Weights.read(in).tensor("1.running_var")).hasSize(8).doesNotContain(1);
    }
    assertThat(out.toString())
        .containsPattern("worker-1 \\(process \\d+\\) is killed")
        .contains("v2 answers all users")
        .containsPattern("v3 was rolled back after \\d+ calls; 2000 of 2000 users got an answer");
  }

  @Test
  void a_broken_line_is_named(@TempDir Path directory) throws Exception {
    Path file = Files.writeString(directory.resolve("digits.csv"), "digit,p0\n7,1\n");
    StringWriter out = new StringWriter();
    assertThat(run(out, "--data", file.toString())).isEqualTo(2);
    assertThat(out.toString()).contains("line 2: expected a digit and 784 pixels, found 2 cells");
  }
}
