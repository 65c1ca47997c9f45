package io.quorate.examples.readme;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/**
 * Checks that {@code examples/benchmarks/run} has all tables named on the pages, and that its
 * programs exist.
 */
class BenchmarkTablesTest {
  private static final String RUN = "examples/benchmarks/run";
  private static final Pattern COMMAND = Pattern.compile(RUN + " ([a-z]\\S*[a-z])");
  private static final Pattern TABLE =
      Pattern.compile("(?m)^([a-z-]+); [^;\n]+; [^;\n]+; ([^;]+);");

  private static String read(Path path) {
    try {
      return Files.readString(path);
    } catch (IOException e) {
      throw new AssertionError(path + " cannot be read", e);
    }
  }

  private static List<MatchResult> tables() {
    return TABLE.matcher(read(Readme.ROOT.resolve(RUN))).results().toList();
  }

  private static List<Path> files(String ending) throws IOException {
    try (Stream<Path> files = Files.walk(Readme.ROOT)) {
      return files
          .filter(path -> path.toString().endsWith(ending))
          .filter(path -> !path.toString().contains("/target/"))
          .toList();
    }
  }

  @Test
  void every_table_that_a_page_names_can_be_printed() throws IOException {
    List<String> named =
        files(".md").stream()
            .flatMap(page -> COMMAND.matcher(read(page)).results())
            .map(command -> command.group(1))
            .toList();

    assertThat(named).hasSizeGreaterThan(10);
    assertThat(tables()).extracting(table -> table.group(1)).containsAll(named);
  }

  @Test
  void every_table_has_a_program() throws IOException {
    List<String> classes =
        files(".java").stream().map(path -> path.getFileName().toString()).toList();

    assertThat(tables())
        .hasSizeGreaterThan(20)
        .allSatisfy(table -> {
          String main = table.group(2).replaceAll(".*[.]", "");
          assertThat(main.matches("jmh|tables") || classes.contains(main + ".java"))
              .as(main)
              .isTrue();
        });
  }
}
