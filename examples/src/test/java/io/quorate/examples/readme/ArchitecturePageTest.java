package io.quorate.examples.readme;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

/** Compares the packages in the tables of {@code ARCHITECTURE.md} with those of the sources. */
class ArchitecturePageTest {
  private static final List<String> MODULES =
      List.of(
          "core",
          "partitioning",
          "resilience",
          "consensus",
          "replication",
          "replication/models",
          "consensus/adapters/cli");

  /** The second cell of a part's row; the first has the part's name in bold. */
  private static final Pattern PACKAGES_CELL = Pattern.compile("(?m)^\\| \\*\\*[^|]+\\|([^|]+)\\|");

  private static final Pattern QUOTED = Pattern.compile("`([^`]+)`");
  private static final String PAGE = Readme.text(Readme.ROOT.resolve("examples/ARCHITECTURE.md"));

  /** The packages that have a source file, without the prefix {@code io.quorate}. */
  private static final Set<String> PACKAGES = new TreeSet<>();

  @BeforeAll
  static void readPackages() throws IOException {
    for (String module : MODULES) {
      Path root = Readme.ROOT.resolve(module).resolve("src/main/java/io/quorate");
      try (Stream<Path> files = Files.walk(root)) {
        files
            .filter(file -> file.toString().endsWith(".java"))
            .map(file -> root.relativize(file.getParent()).toString().replace('/', '.'))
            .forEach(PACKAGES::add);
      }
    }
  }

  @Test
  void every_package_belongs_to_exactly_one_part() {
    assertThat(PACKAGES).contains("core", "consensus.raft.core", "models", "cli");
    assertThat(problemsOf(PAGE)).isEmpty();
  }

  @Test
  void a_missing_unknown_or_repeated_package_is_noticed() {
    assertThat(problemsOf(PAGE.replace("`core.wal`", "`core.journal`, `core.lsm`")))
        .containsExactly("missing: core.wal", "unknown: core.journal", "repeated: core.lsm");
  }

  private static List<String> problemsOf(String page) {
    List<String> listed =
        PACKAGES_CELL
            .matcher(page)
            .results()
            .flatMap(cell -> QUOTED.matcher(cell.group(1)).results())
            .map(quoted -> quoted.group(1))
            .toList();
    List<String> problems = new ArrayList<>();
    for (String name : PACKAGES) {
      if (!listed.contains(name)) {
        problems.add("missing: " + name);
      }
    }
    for (String name : new TreeSet<>(listed)) {
      if (!PACKAGES.contains(name)) {
        problems.add("unknown: " + name);
      } else if (listed.indexOf(name) != listed.lastIndexOf(name)) {
        problems.add("repeated: " + name);
      }
    }
    return problems;
  }
}
