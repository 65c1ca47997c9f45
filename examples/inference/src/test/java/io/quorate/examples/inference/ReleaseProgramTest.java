package io.quorate.examples.inference;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("campaign")
class ReleaseProgramTest {
  @Test
  void no_call_fails_through_a_crash_and_a_spoiled_release(@TempDir Path folder) throws Exception {
    ByteArrayOutputStream printed = new ByteArrayOutputStream();
    long failed =
        ReleaseProgram.run(folder, new PrintStream(printed, true, StandardCharsets.UTF_8));

    String report = printed.toString(StandardCharsets.UTF_8);
    System.out.print(report);
    assertThat(report).contains("stops at 1 of 3 processes");
    assertThat(failed).isZero();
  }
}
