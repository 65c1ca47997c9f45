package io.quorate.examples.readme;

import static org.assertj.core.api.Assertions.assertThat;

import java.math.BigDecimal;
import java.math.RoundingMode;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.regex.MatchResult;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;

/** Compares each figure of the README's performance table with the table that its row links to. */
class ReadmeFiguresTest {
  private static final Pattern NUMBER = Pattern.compile("\\d+(,\\d{3})*(\\.\\d+)?");
  private static final Pattern LINK = Pattern.compile("\\[(.+)\\]\\((.+)#(.+)\\)");
  private static final int RESULT = 2;

  @Test
  void every_figure_equals_its_source() {
    assertThat(rows()).isNotEmpty();
    for (List<String> row : rows()) {
      assertThat(numbers(row.get(RESULT))).as(row.get(0)).isEqualTo(measured(row));
    }
  }

  @Test
  void a_change_of_any_figure_is_found() {
    for (List<String> row : rows()) {
      String result = row.get(RESULT);
      List<MatchResult> figures = NUMBER.matcher(result).results().toList();
      assertThat(figures).as(row.get(0)).isNotEmpty();
      for (MatchResult figure : figures) {
        String changed = new StringBuilder(result).insert(figure.start(), '1').toString();

        assertThat(numbers(changed)).as(changed).isNotEqualTo(measured(row));
      }
    }
  }

  /** The rows of the performance table, without its header. */
  private static List<List<String>> rows() {
    return Section.of("README.md", "performance").rows().stream().map(Row::cells).toList();
  }

  /** The figures that a row must show, in their order. */
  private static List<BigDecimal> measured(List<String> row) {
    Matcher link = LINK.matcher(row.get(0));
    assertThat(link.matches()).as("'%s' links to a section", row.get(0)).isTrue();
    Section source = Section.of(link.group(2), link.group(3));
    return switch (link.group(1)) {
      case "call through a closed circuit breaker" -> breaker(source);
      case "linearizable quorum store, fsynced, 50 % reads, 256 in flight" -> quorum(source);
      case "Raft writes of 100 B, fsynced, 64 in flight" -> puts(source, "64");
      case "the same, one at a time" -> puts(source, "1");
      case "linearizable reads, 256 in flight" -> reads(source);
      case "rows of a parameter table, fetched and updated, one copy" -> parameters(source);
      case "durable topic, 4,096 messages of 100 B, 1 KiB or 16 KiB in flight" -> topics(source);
      case "longest wait for a quorum store with a frozen replica" -> longestWaits(source);
      default -> throw new AssertionError("add the source cells of '" + link.group(1) + "' here");
    };
  }

  private static List<BigDecimal> breaker(Section source) {
    Row row = source.row("closed breaker, failure rate");
    return List.of(row.figure("Quorate"), row.figure("resilience4j"));
  }

  private static List<BigDecimal> quorum(Section source) {
    return List.of(source.row("50 % reads, 100 B", "256").figure("ratio"));
  }

  private static List<BigDecimal> puts(Section source, String inFlight) {
    return List.of(source.row("puts, 100 B", inFlight).figure("ratio"));
  }

  private static List<BigDecimal> reads(Section source) {
    Row best = source.row("linearizable reads, 100 B", "256");
    assertThat(best.cell("best peer")).startsWith("microraft");
    Row other = source.row("sofa-jraft", "linearizable reads, 100 B", "256");
    return List.of(other.figure("ratio"), best.figure("ratio"));
  }

  private static List<BigDecimal> parameters(Section source) {
    BigDecimal own = source.row("`ParameterStore`, one copy").figure("rows/s");
    BigDecimal peer = source.row("Hazelcast `IMap`, no backup").figure("rows/s");
    return List.of(own.divide(peer, 1, RoundingMode.HALF_UP));
  }

  private static List<BigDecimal> topics(Section source) {
    List<BigDecimal> ratios = new ArrayList<>();
    for (String size : List.of("100 B", "1 KiB", "16 KiB")) {
      ratios.add(source.row("messages, " + size, "4096").figure("ratio"));
    }
    return ratios;
  }

  private static List<BigDecimal> longestWaits(Section source) {
    Row row = source.row("a member is frozen");
    return List.of(row.figure("Quorate, ms"), row.figure("Hazelcast, ms"));
  }

  private static List<BigDecimal> numbers(String text) {
    List<BigDecimal> numbers = new ArrayList<>();
    Matcher number = NUMBER.matcher(text);
    while (number.find()) {
      numbers.add(new BigDecimal(number.group().replace(",", "")));
    }
    return numbers;
  }

  /** A row of a table, with the names of its columns. */
  private record Row(List<String> columns, List<String> cells) {
    String cell(String column) {
      assertThat(columns).contains(column);
      return cells.get(columns.indexOf(column));
    }

    /** The first number in a cell. */
    BigDecimal figure(String column) {
      return numbers(cell(column)).get(0);
    }

    boolean beginsWith(List<String> first) {
      return cells.size() >= first.size() && cells.subList(0, first.size()).equals(first);
    }
  }

  /** The rows of all tables between a heading and the next heading. */
  private record Section(List<Row> rows) {
    static Section of(String path, String anchor) {
      List<Row> rows = new ArrayList<>();
      List<String> columns = List.of();
      boolean inside = false;
      for (String line : Readme.read(Readme.ROOT.resolve(path)).lines()) {
        List<String> anchors = new Readme(path, List.of(line)).anchors();
        inside = anchors.isEmpty() ? inside : anchors.contains(anchor);
        if (!inside || !line.startsWith("|")) {
          columns = List.of();
        } else if (columns.isEmpty()) {
          columns = cells(line);
        } else if (!line.matches("[|: -]+")) {
          rows.add(new Row(columns, cells(line)));
        }
      }
      return new Section(rows);
    }

    private static List<String> cells(String line) {
      return Arrays.stream(line.substring(1).split("\\|")).map(String::strip).toList();
    }

    /** The only row that begins with these cells. */
    Row row(String... first) {
      List<Row> found = rows.stream().filter(row -> row.beginsWith(List.of(first))).toList();
      assertThat(found).as("rows that begin with %s", List.of(first)).hasSize(1);
      return found.get(0);
    }
  }
}
