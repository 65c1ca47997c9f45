package io.quorate.examples.readme;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.util.List;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;

/** The examples of the Javadoc's overview are those that {@link OverviewExamples} compiles. */
class OverviewTest {
  private static final String OVERVIEW = "examples/overview.html";
  private static final String COMPILED =
      "examples/src/test/java/io/quorate/examples/readme/OverviewExamples.java";

  @Test
  void every_example_is_compiled() throws IOException {
    assertThat(withoutSpaces(read(COMPILED))).contains(examples());
  }

  @Test
  void every_linked_type_has_an_example() throws IOException {
    List<String> types = find("\\{@link \\S+ (\\w+)}");

    assertThat(types.stream().distinct()).hasSizeGreaterThanOrEqualTo(20);
    assertThat(String.join("\n", examples())).contains(types);
  }

  private static List<String> examples() throws IOException {
    return find("(?s)<pre>\\{@code(.*?)}</pre>").stream().map(OverviewTest::withoutSpaces).toList();
  }

  private static List<String> find(String regex) throws IOException {
    return Pattern.compile(regex).matcher(read(OVERVIEW)).results().map(m -> m.group(1)).toList();
  }

  private static String withoutSpaces(String code) {
    return code.replaceAll("\\s", "");
  }

  private static String read(String path) throws IOException {
    return Files.readString(Readme.ROOT.resolve(path));
  }
}
