package io.quorate.consensus;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;

/** The counter on the page "Without a Cluster" is the code that {@link ProcessTest} runs. */
class ReadmeTest {
  @Test
  void the_counter_of_the_readme_is_the_one_that_is_tested() throws IOException {
    String source =
        Files.readString(Path.of("src/test/java/io/quorate/consensus/CounterExample.java"));
    String shown = source.substring(source.indexOf("final class")).strip();

    assertThat(Files.readString(Path.of("../examples/manual/build/without-a-cluster.md")))
        .contains(shown);
  }
}
