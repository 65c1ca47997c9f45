package io.quorate.examples.readme;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.examples.LibraryModules;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

/** Compares the parts in the tables of {@code architecture.md} with the sources. */
class ArchitecturePageTest {
  private static final List<String> MODULES =
      Stream.concat(
              LibraryModules.FOLDERS.stream(),
              Stream.of("replication/models", "consensus/adapters/cli"))
          .toList();

  /** The first three cells of a part's row: its name in bold, its packages, and "may use". */
  private static final Pattern ROW =
      Pattern.compile("(?m)^\\| \\*\\*([^*]+)\\*\\*[^|]*\\|([^|]+)\\|([^|]+)\\|");

  /** The package of an imported or fully qualified type, unless it begins a string. */
  private static final Pattern USE = Pattern.compile("(?<!\")io\\.quorate\\.([a-z0-9.]+)\\.[A-Z]");

  private static final Pattern COMMENT = Pattern.compile("(?m)^ *(/\\*|\\*|//).*$");
  private static final Pattern QUOTED = Pattern.compile("`([^`]+)`");
  private static final String PAGE =
      Readme.text(Readme.ROOT.resolve("examples/manual/understand/architecture.md"));

  /** The packages that each package uses, all without the prefix {@code io.quorate}. */
  private static final Map<String, Set<String>> USES = new TreeMap<>();

  private static final Set<String> PACKAGES = USES.keySet();

  /** One row of the page. The names of parts are in lower case. */
  private record Part(String name, List<String> packages, List<String> mayUse) {
    static Part of(MatchResult row) {
      String name = row.group(1).toLowerCase(Locale.ROOT);
      String cell = row.group(3).replaceAll(" \\([^)]*\\)", "").strip().toLowerCase(Locale.ROOT);
      List<String> mayUse = cell.isEmpty() ? List.of() : List.of(cell.split(", ", -1));
      return new Part(name, firstGroups(QUOTED, row.group(2)), mayUse);
    }
  }

  @BeforeAll
  static void readPackages() throws IOException {
    for (String module : MODULES) {
      Path root = Readme.ROOT.resolve(module).resolve("src/main/java/io/quorate");
      try (Stream<Path> files = Files.walk(root)) {
        for (Path file : files.filter(each -> each.toString().endsWith(".java")).toList()) {
          String name = root.relativize(file.getParent()).toString().replace('/', '.');
          String code = COMMENT.matcher(Readme.text(file)).replaceAll("");
          USES.computeIfAbsent(name, absent -> new TreeSet<>()).addAll(firstGroups(USE, code));
        }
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

  @Test
  void every_part_uses_only_the_parts_that_its_row_names() {
    assertThat(wrongUsesOf(PAGE)).isEmpty();
  }

  @Test
  void a_forbidden_use_or_an_unknown_part_is_noticed() {
    assertThat(wrongUsesOf(PAGE.replace("| environment |", "| weather |")))
        .contains("unknown part: weather", "storage may not use environment: core.wal uses core");
  }

  private static List<String> wrongUsesOf(String page) {
    List<Part> parts = partsOf(page);
    List<String> names = parts.stream().map(Part::name).toList();
    Map<String, String> owners = new HashMap<>();
    parts.forEach(part -> part.packages().forEach(name -> owners.put(name, part.name())));
    List<String> problems = new ArrayList<>();
    for (Part part : parts) {
      for (String name : part.mayUse()) {
        if (!names.contains(name)) {
          problems.add("unknown part: " + name);
        }
      }
      for (String user : part.packages()) {
        for (String used : USES.getOrDefault(user, Set.of())) {
          String owner = owners.getOrDefault(used, "an unlisted package");
          boolean isImplied = owner.equals(part.name()) || isUseOfCore(user, used);
          if (!isImplied && !part.mayUse().contains(owner)) {
            problems.add(part.name() + " may not use " + owner + ": " + user + " uses " + used);
          }
        }
      }
    }
    return problems;
  }

  private static boolean isUseOfCore(String user, String used) {
    return user.matches("(consensus|replication|models|cli)\\b.*") && used.matches("core\\b.*");
  }

  private static List<Part> partsOf(String page) {
    return ROW.matcher(page).results().map(Part::of).toList();
  }

  private static List<String> firstGroups(Pattern pattern, String text) {
    return pattern.matcher(text).results().map(found -> found.group(1)).toList();
  }

  private static List<String> problemsOf(String page) {
    List<String> listed = partsOf(page).stream().flatMap(part -> part.packages().stream()).toList();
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
