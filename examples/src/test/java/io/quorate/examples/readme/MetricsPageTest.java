package io.quorate.examples.readme;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;

/**
 * Compares the list of metrics with the main sources, in both directions.
 *
 * <p>A metric of a node is any literal in snake case in a file that uses metrics. A figure of the
 * resilience module is a literal that begins with {@code resilience.}, or a suffix in a file that
 * has a literal prefix.
 */
class MetricsPageTest {
  private static final Pattern USES_METRICS = Pattern.compile("[mM]etrics|Meters");
  private static final Pattern CODE = Pattern.compile("`([^`]+)`");
  private static final Pattern SUFFIX =
      Pattern.compile("(?:(?<![.\\w])(?:count|counter|gauge)\\(\\s*|prefix \\+ )\"([a-z.]+)\"");
  private static final String TOTAL = "_total";

  private static final List<String> SOURCES = MainSources.all();
  private static final List<String> PAGE =
      Readme.read(Readme.ROOT.resolve("examples/manual/reference/metrics.md")).lines();

  @Test
  void the_page_lists_exactly_the_metrics_of_a_node() {
    Set<String> listed = new TreeSet<>();
    for (String line : PAGE) {
      if (line.startsWith("- `")) {
        listed.addAll(matches(CODE, line.substring(0, line.indexOf(':'))));
      }
    }
    // The export appends the suffix to counters that are registered without it.
    List<String> exported =
        metricsInSources().stream()
            .map(name -> listed.contains(name + TOTAL) ? name + TOTAL : name)
            .distinct()
            .toList();

    assertThat(exported).contains("raft_leader_known");
    assertThat(listed).containsExactlyInAnyOrderElementsOf(exported);
  }

  @Test
  void the_page_lists_exactly_the_figures_of_the_resilience_module() {
    Set<String> listed = new TreeSet<>();
    for (String line : PAGE) {
      if (line.startsWith("| `resilience.")) {
        List<String> parts = matches(CODE, line);
        parts.stream().skip(1).forEach(suffix -> listed.add(parts.get(0) + suffix));
      }
    }
    Set<String> figures = figuresInSources();

    assertThat(figures).contains("resilience.guard.calls", "resilience.breaker.state");
    assertThat(listed).containsExactlyInAnyOrderElementsOf(figures);
  }

  private static List<String> metricsInSources() {
    return SOURCES.stream()
        .filter(source -> USES_METRICS.matcher(source).find())
        .flatMap(source -> MainSources.literalsOf(source).stream())
        .filter(literal -> literal.matches("[a-z]+(_[a-z0-9]+)+"))
        .toList();
  }

  private static Set<String> figuresInSources() {
    Set<String> names = new TreeSet<>();
    for (String source : SOURCES) {
      for (String literal : MainSources.literalsOf(source)) {
        if (literal.matches("resilience\\.[a-z.]*[a-z]")) {
          names.add(literal);
        } else if (literal.matches("resilience\\.[a-z.]*\\.")) {
          matches(SUFFIX, source).forEach(suffix -> names.add(literal + suffix));
        }
      }
    }
    return names;
  }

  private static List<String> matches(Pattern pattern, String text) {
    return pattern.matcher(text).results().map(found -> found.group(1)).toList();
  }
}
