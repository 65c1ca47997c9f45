package io.quorate.examples.readme;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

/** Checks that each guarantee of the manual names a test that exists. */
class GuaranteesPageTest {
  private static final String PAGE = "examples/manual/understand/guarantee-tests.md";
  private static final String HEADER = "| guarantee | test |";
  private static final Pattern ROW = Pattern.compile(".* \\| `(\\w+Test)\\.(\\w+)` \\|");

  private static List<Path> tests;

  @BeforeAll
  static void findTests() throws IOException {
    try (Stream<Path> files = Files.walk(Readme.ROOT)) {
      tests = files.filter(file -> file.toString().matches(".*/src/test/.*Test\\.java")).toList();
    }
  }

  @Test
  void every_guarantee_names_a_test_that_exists() {
    assertThat(guarantees()).hasSizeGreaterThan(20).allMatch(GuaranteesPageTest::namesTest);
  }

  @Test
  void a_missing_class_or_method_is_noticed() {
    String method = "a_missing_class_or_method_is_noticed";

    assertThat(namesTest("| Holds. | `GuaranteesPageTest." + method + "` |")).isTrue();
    assertThat(namesTest("| Holds. | `AbsentTest." + method + "` |")).isFalse();
    assertThat(namesTest("| Holds. | `GuaranteesPageTest.absent` |")).isFalse();
    assertThat(namesTest("| Holds. | `GuaranteesPageTest.findTests` |")).isFalse();
    assertThat(namesTest("| Holds. | |")).isFalse();
  }

  /** The rows of all tables of guarantees. */
  private static List<String> guarantees() {
    List<String> rows = new ArrayList<>();
    boolean inside = false;
    for (String line : Readme.read(Readme.ROOT.resolve(PAGE)).lines()) {
      if (inside && line.startsWith("|") && !line.startsWith("| ---")) {
        rows.add(line);
      }
      inside = line.equals(HEADER) || (inside && line.startsWith("|"));
    }
    return rows;
  }

  private static boolean namesTest(String row) {
    Matcher named = ROW.matcher(row);
    if (!named.matches()) {
      return false;
    }
    // Only further annotations may stand between the test's annotation and its method.
    Pattern method =
        Pattern.compile("@(Parameterized)?Test\\b[^;]*?\\bvoid " + named.group(2) + "\\(");
    return tests.stream()
        .filter(file -> file.endsWith(named.group(1) + ".java"))
        .anyMatch(file -> method.matcher(Readme.text(file)).find());
  }
}
