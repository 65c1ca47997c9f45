package io.quorate.examples.readme;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.process.Jvm;
import io.quorate.examples.Ports;
import io.quorate.examples.readme.Readme.Block;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The first program of the first README, whose nodes meet those of no other test. */
class UseItTest {
  private static final Readme README = Readme.read(Readme.ROOT.resolve("README.md"));

  @TempDir private Path directory;

  @Test
  void the_program_of_the_readme_prints_what_the_readme_says() throws Exception {
    Snippet snippet = new Snippet(inPrivate(program()));
    assertThat(snippet.compile(directory)).isEmpty();

    String printed = snippet.output(directory);

    assertThat(printed).isNotEmpty();
    assertThat(String.join("\n", README.lines())).contains("prints `" + printed + "`");
  }

  @Test
  @Tag("slow")
  void it_logs_a_few_lines_and_no_warning() throws Exception {
    assertThat(new Snippet(inPrivate(program())).compile(directory)).isEmpty();
    Jvm jvm =
        Jvm.quick(
            "-Dorg.slf4j.simpleLogger.defaultLogLevel=info",
            // A busy machine may block an event loop.
            "-Dorg.slf4j.simpleLogger.log.io.quorate.core.runtime=off");

    Process hello = jvm.withClasses(directory).process("Hello").redirectErrorStream(true).start();

    assertThat(hello.inputReader().lines().toList())
        .anyMatch(line -> line.contains("INFO"))
        .noneMatch(line -> line.contains("WARN") || line.contains("ERROR"))
        .hasSizeLessThan(20);
    assertThat(hello.waitFor()).isZero();
  }

  /** The program on free ports, with its files in the directory of this test. */
  private Block inPrivate(Block program) {
    int[] ports = Ports.free(3);
    String text =
        program
            .text()
            .replace(
                "of(name, members)",
                "of(name, members).withDirectory(java.nio.file.Path.of(\"" + directory + "\", name))");
    for (int i = 0; i < ports.length; i++) {
      text = text.replace(":740" + (i + 1) + (i < 2 ? "," : "\""), ":" + ports[i] + (i < 2 ? "," : "\""));
    }
    return new Block(program.readme(), program.line(), program.language(), program.mark(), text);
  }

  /** The program: run by this test alone. */
  static Block program() {
    return README.blocks().stream()
        .filter(block -> block.language().equals("java") && block.text().contains("main("))
        .findFirst()
        .orElseThrow();
  }
}
