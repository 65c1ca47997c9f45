package io.quorate.pytorch;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;

/** Runs the program of this module's page. */
class ReadmeTest {
  @Test
  void two_workers_learn_the_circle() throws Exception {
    ByteArrayOutputStream printed = new ByteArrayOutputStream();
    PrintStream before = System.out;
    System.setOut(new PrintStream(printed, true, StandardCharsets.UTF_8));
    try {
      Circle.main(new String[0]);
    } finally {
      System.setOut(before);
    }
    assertThat(printed.toString(StandardCharsets.UTF_8).lines())
        .containsExactly("inside", "outside");
  }

  @Test
  void the_page_shows_this_program() throws Exception {
    String program = Files.readString(Path.of("src/test/java/io/quorate/pytorch/Circle.java"));
    String main = program.substring(program.indexOf("  public static void main"));
    assertThat(Files.readString(Path.of("../../../examples/manual/integrations/pytorch.md")))
        .contains(main.substring(0, main.lastIndexOf('}')).stripTrailing().stripIndent());
  }

  @Test
  void the_page_of_the_nightly_job_shows_its_program() throws Exception {
    String program = Files.readString(Path.of("src/test/java/io/quorate/pytorch/Nightly.java"));
    assertThat(
            Files.readString(Path.of("../../../examples/manual/integrations/pytorch-nightly.md")))
        .contains(program.substring(program.indexOf("public final class")));
  }
}
