package io.quorate.examples.readme;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

/**
 * Checks that the names between backquotes in the prose of the pages exist. A name in mixed case
 * must occur in the sources, and in {@code Type.member} the type must have that member. Names of
 * other libraries count if a source uses them.
 */
class PageNamesTest {
  /** Names of other products, and one placeholder, that no source uses. */
  private static final Set<String> FOREIGN =
      Set.of(
          "AutoNonVariableTypeMode",
          "Context.taskWrapping",
          "EnableScheduling",
          "LongSerializer",
          "MyService",
          "SchedulerLock",
          "lockAtLeastFor",
          "lockAtMostFor",
          "mavenLocal",
          "replaceConfiguration",
          "serverAuth",
          "trainParam");

  private static final Pattern SOURCE = Pattern.compile(".*\\.(java|kt|proto|py|xml|ya?ml)");
  private static final Pattern SKIPPED =
      Pattern.compile("(.*/)?(target/.*|\\.git/.*|PageNamesTest\\.java)");

  private static final Pattern FENCED = Pattern.compile("(?ms)^ *```.*?^ *```");

  /** The first cell of a row that compares with another library, such as "Curator `Name`". */
  private static final Pattern OTHER_LIBRARY =
      Pattern.compile("(?m)^\\| (Hazelcast|Curator|jetcd|Redisson|resilience4j)\\b[^|\\n]*+");

  private static final Pattern QUOTED = Pattern.compile("`([^`]++)`");

  /** Strings, and variables that are passed as arguments. */
  private static final Pattern PLACEHOLDER =
      Pattern.compile("\"[^\"]*+\"|(?<=\\(|, )[a-z]\\w*+(?=[,)])");

  /** A dotted name that is not part of a path, a flag or a property's value. */
  private static final Pattern NAME =
      Pattern.compile("(?<![\\w./$=+-])(?<![^:]:)[A-Za-z]\\w*+(\\.[A-Za-z]\\w*+)*+");

  private static final Pattern FILE = Pattern.compile(".*\\.(java|json|md|xml|yaml)");
  private static final Pattern MIXED_CASE = Pattern.compile("(?=.*[a-z]).*[A-Z].*");

  private static final SourceIndex SOURCES = new SourceIndex();

  @BeforeAll
  static void readSources() throws IOException {
    try (Stream<Path> files = Files.walk(Readme.ROOT)) {
      for (Path file : files.filter(PageNamesTest::isSource).toList()) {
        if (file.toString().endsWith(".java")) {
          SOURCES.addJava(Readme.text(file));
        } else {
          SOURCES.addText(Readme.text(file));
        }
      }
    }
  }

  @Test
  void every_name_in_the_prose_of_a_page_exists() {
    List<String> missing = new ArrayList<>();
    int checked = 0;
    for (Readme page : Readme.all()) {
      String text = String.join("\n", page.lines());
      missingIn(text).forEach(name -> missing.add(page.path() + ": " + name));
      checked += namesIn(text).size();
    }

    assertThat(missing).as("names that are neither in the sources nor in FOREIGN").isEmpty();
    assertThat(checked).isGreaterThan(1_000);
  }

  @Test
  void a_type_or_method_that_does_not_exist_is_noticed() {
    assertThat(missingIn("Open a `QuorumShop` with `e -> e.withTimeZoneOf(\"eu\")`."))
        .containsExactly("QuorumShop", "e.withTimeZoneOf");
  }

  @Test
  void a_member_of_another_type_is_noticed() {
    assertThat(missingIn("`RingOptions.withOnDisk`, `QuorumOptions.Limits.in` and `Duration.join`"))
        .containsExactly("RingOptions.withOnDisk", "QuorumOptions.Limits.in", "Duration.join");
  }

  @Test
  void inherited_members_record_components_and_jdk_names_are_accepted() {
    String text = "`QuorumStore.ready()`, `QuorumOptions.Limits.maxHints`, `Duration.ofDays(1)`";

    assertThat(namesIn(text)).hasSize(3);
    assertThat(missingIn(text)).isEmpty();
  }

  @Test
  void comments_parameters_and_method_bodies_declare_no_members() {
    SourceIndex index = new SourceIndex();

    index.addJava("/** oldName */ class Shop { void sell(int price) { pack('}'); } int stock; }");

    assertThat(index.hasWord("oldName")).isFalse();
    assertThat(List.of("sell", "price", "pack", "stock"))
        .filteredOn(member -> index.hasMember("Shop", member))
        .containsExactly("sell", "stock");
  }

  private static boolean isSource(Path file) {
    String path = Readme.ROOT.relativize(file).toString();
    return SOURCE.matcher(path).matches()
        && !SKIPPED.matcher(path).matches()
        && Files.isRegularFile(file);
  }

  private static List<String> missingIn(String page) {
    return namesIn(page).stream().filter(name -> !FOREIGN.contains(name) && !exists(name)).toList();
  }

  private static List<String> namesIn(String page) {
    String prose = OTHER_LIBRARY.matcher(FENCED.matcher(page).replaceAll("")).replaceAll("");
    return QUOTED
        .matcher(prose)
        .results()
        .map(quoted -> PLACEHOLDER.matcher(quoted.group(1)).replaceAll(""))
        .flatMap(code -> NAME.matcher(code).results())
        .map(MatchResult::group)
        .filter(name -> MIXED_CASE.matcher(name).matches() && !FILE.matcher(name).matches())
        .toList();
  }

  private static boolean exists(String name) {
    String[] parts = name.split("\\.", -1);
    for (int i = 0; i < parts.length; i++) {
      boolean found =
          i > 0 && SOURCES.knowsType(parts[i - 1])
              ? SOURCES.hasMember(parts[i - 1], parts[i])
              : !MIXED_CASE.matcher(parts[i]).matches() || SOURCES.hasWord(parts[i]);
      if (!found) {
        return false;
      }
    }
    return true;
  }
}
