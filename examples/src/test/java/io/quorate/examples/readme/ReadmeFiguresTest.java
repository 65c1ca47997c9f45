package io.quorate.examples.readme;

import static org.assertj.core.api.Assertions.assertThat;

import java.math.BigDecimal;
import java.math.RoundingMode;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.function.UnaryOperator;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;

/** Compares each figure of the README's performance table with the table that its row links to. */
class ReadmeFiguresTest {
  private static final Pattern NUMBER = Pattern.compile("\\d+(,\\d{3})*(\\.\\d+)?");
  private static final Pattern LINK = Pattern.compile("\\[(.+)\\]\\((.+)#(.+)\\)");
  private static final int QUORATE = 2;
  private static final int PEER = 3;
  private static final int RATIO = 4;

  @Test
  void every_figure_equals_its_source() {
    assertThat(rows()).hasSizeBetween(1, 10);
    for (List<String> row : rows()) {
      assertThat(quoted(row)).as(row.get(0)).isEqualTo(measured(row, line -> line));
    }
  }

  @Test
  void a_change_of_any_figure_in_its_source_table_is_found() {
    for (List<String> row : rows()) {
      List<BigDecimal> figures = quoted(row);
      assertThat(figures).as(row.get(0)).isNotEmpty();
      for (BigDecimal figure : figures) {
        String cell = String.format(Locale.ROOT, "%,." + figure.scale() + "f |", figure);
        List<BigDecimal> changed = measured(row, line -> line.replace("| " + cell, "| 1" + cell));

        assertThat(changed)
            .as(row.get(0))
            .contains(new BigDecimal("1" + figure))
            .isNotEqualTo(figures);
      }
    }
  }

  @Test
  void the_ratio_of_two_times_is_higher_if_quorate_needs_less() {
    assertThat(rows())
        .filteredOn(ReadmeFiguresTest::isCpuTime)
        .isNotEmpty()
        .allSatisfy(row -> {
          List<BigDecimal> times = quoted(row);
          assertThat(numbers(row.get(RATIO)))
              .containsExactly(times.get(1).divide(times.get(0), 2, RoundingMode.HALF_UP));
        });
  }

  @Test
  void a_range_that_includes_one_is_called_a_tie() {
    assertThat(rows())
        .map(row -> row.get(RATIO))
        .filteredOn(result -> result.contains(" to "))
        .isNotEmpty()
        .allSatisfy(result -> {
          List<BigDecimal> figures = numbers(result);
          assertThat(result.startsWith("tie"))
              .isEqualTo(figures.get(1).doubleValue() <= 1 && figures.get(2).doubleValue() >= 1);
        });
  }

  /** The rows of the performance table, without its header. */
  private static List<List<String>> rows() {
    return Section.of("README.md", "performance", line -> line).rows().stream()
        .map(Row::cells)
        .toList();
  }

  private static boolean isCpuTime(List<String> row) {
    return row.get(0).contains("CPU time");
  }

  /** The figures that a row takes from its source. The sources of CPU times have no ratios. */
  private static List<BigDecimal> quoted(List<String> row) {
    return numbers(String.join(" ", row.subList(QUORATE, (isCpuTime(row) ? PEER : RATIO) + 1)));
  }

  /** The figures that a row must show, in their order. */
  private static List<BigDecimal> measured(List<String> row, UnaryOperator<String> edit) {
    Matcher link = LINK.matcher(row.get(0));
    assertThat(link.matches()).as("'%s' links to a section", row.get(0)).isTrue();
    Section source = Section.of(link.group(2), link.group(3), edit);
    return switch (link.group(1)) {
      case "serving: an ONNX model with 1 million parameters, over HTTP" ->
          rates(source.row("dense", "52 s", "FastAPI with batches"), "Quorate", "peer");
      case "training: a step with 1 million parameters on two nodes" ->
          figures(
              source.row("1 million"),
              "Quorate's step, ms",
              "DDP's step, ms",
              "ratio of speeds",
              "lowest",
              "highest");
      case "Raft: fsynced puts of 100 B on the leader of three processes, with TLS" ->
          rates(source.row("puts, 100 B", "256"), "Quorate", "peer");
      case "sharded store: puts of 100 B on three nodes" ->
          rates(source.row("puts, 100 B", "256"), "shards", "one group");
      case "quorum store: YCSB A, fsynced" ->
          rates(source.with("hazelcast, ops/s").row("YCSB A, 1000 B"), "Quorate", "hazelcast");
      case "topics: messages of 100 B, three replicas, fsynced" ->
          rates(source.row("messages, 100 B", "4096"), "Quorate", "Kafka without syncs");
      case "locks: holders of one lock, with 64 callers" ->
          rates(source.row("a holder of a lock", "64"), "Quorate", "Curator");
      case "circuit breaker: CPU time of a timed call" ->
          figures(
              source.row("closed breaker, failure rate and slow calls"), "Quorate", "resilience4j");
      case "idle node: CPU time in each second" ->
          List.of(
              source.row("Quorate").figure("CPU, ms a second"),
              source.row("jgroups-raft, timeout of 300 ms").figure("CPU, ms a second"));
      default -> throw new AssertionError("add the source cells of '" + link.group(1) + "' here");
    };
  }

  /** The throughput of two contenders, and their ratio with its range. */
  private static List<BigDecimal> rates(Row row, String ours, String peer) {
    return figures(row, ours + ", ops/s", peer + ", ops/s", "ratio", "lowest", "highest");
  }

  private static List<BigDecimal> figures(Row row, String... columns) {
    return Arrays.stream(columns).map(row::figure).toList();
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
    static Section of(String path, String anchor, UnaryOperator<String> edit) {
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
          rows.add(new Row(columns, cells(edit.apply(line))));
        }
      }
      return new Section(rows);
    }

    private static List<String> cells(String line) {
      return Arrays.stream(line.substring(1).split("\\|")).map(String::strip).toList();
    }

    /** The rows of the tables that have this column. */
    Section with(String column) {
      return new Section(rows.stream().filter(row -> row.columns().contains(column)).toList());
    }

    /** The only row that begins with these cells. */
    Row row(String... first) {
      List<Row> found = rows.stream().filter(row -> row.beginsWith(List.of(first))).toList();
      assertThat(found).as("rows that begin with %s", List.of(first)).hasSize(1);
      return found.get(0);
    }
  }
}
