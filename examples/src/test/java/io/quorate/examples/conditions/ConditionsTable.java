package io.quorate.examples.conditions;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.EnumMap;
import java.util.EnumSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Prints the table of components and conditions, with the reason of each failure.
 *
 * <p>Arguments select components and conditions, as in {@code sharded far}. {@code far+pauses}
 * selects a pair, and {@code seed=7} another seed. The exit status is 1 if a cell fails.
 */
public final class ConditionsTable {
  private static final String SEED = "seed=";

  private final Map<Cell, Findings> results = new LinkedHashMap<>();

  ConditionsTable() {}

  public static void main(String... args) {
    ConditionsTable table = new ConditionsTable();
    boolean failed = false;
    for (Cell cell : select(args)) {
      Findings findings = table.run(cell);
      System.out.println(cell.name() + ": " + findings.summary());
      failed |= !findings.failures().isEmpty();
    }
    System.out.println();
    System.out.print(table.text());
    System.exit(failed ? 1 : 0);
  }

  /** The cells that the arguments select; all single conditions if there are no arguments. */
  static List<Cell> select(String... args) {
    List<Component> components = new ArrayList<>();
    List<List<Condition>> columns = new ArrayList<>();
    long seed = 1;
    for (String argument : args) {
      if (argument.startsWith(SEED)) {
        seed = Long.parseLong(argument.substring(SEED.length()));
      } else if (Component.ALL.stream().anyMatch(known -> known.name().equals(argument))) {
        components.add(Component.named(argument));
      } else {
        columns.add(Arrays.stream(argument.split("\\+")).map(ConditionsTable::condition).toList());
      }
    }
    if (columns.isEmpty()) {
      for (Condition condition : Condition.values()) {
        columns.add(List.of(condition));
      }
    }
    List<Cell> cells = new ArrayList<>();
    for (Component component : components.isEmpty() ? Component.ALL : components) {
      for (List<Condition> column : columns) {
        cells.add(new Cell(component, column, seed));
      }
    }
    return cells;
  }

  /** Runs a cell, unless the table has its result already. */
  Findings run(Cell cell) {
    return results.computeIfAbsent(cell, Cell::run);
  }

  /** The table of single conditions, then the pairs, then the reasons of failures. */
  String text() {
    StringBuilder text = new StringBuilder(grid());
    results.forEach((cell, findings) -> {
      if (cell.conditions().size() > 1) {
        text.append(cell.name() + " " + SEED + cell.seed() + ": " + findings.summary() + "\n");
      }
    });
    text.append("\ns safety, l latency, p progress, w waste, b bounds, r rest, q silence\n");
    text.append("A capital marks a failed check, and a dash a check that was not made.\n\n");
    for (Map.Entry<Cell, Findings> result : results.entrySet()) {
      for (Map.Entry<Check, String> failure : result.getValue().failures().entrySet()) {
        String check = failure.getKey().name().toLowerCase(Locale.ROOT);
        text.append(result.getKey().name() + ", " + check + ": " + failure.getValue() + "\n");
      }
    }
    return text.toString();
  }

  private String grid() {
    Set<Condition> columns = EnumSet.noneOf(Condition.class);
    Map<String, Map<Condition, String>> rows = new LinkedHashMap<>();
    results.forEach((cell, findings) -> {
      if (cell.conditions().size() == 1) {
        columns.add(cell.conditions().get(0));
        rows.computeIfAbsent(cell.component().name(), name -> new EnumMap<>(Condition.class))
            .put(cell.conditions().get(0), findings.summary());
      }
    });
    StringBuilder text = new StringBuilder(line("", columns.stream().map(Condition::label)));
    rows.forEach((name, row) ->
        text.append(line(name, columns.stream().map(key -> row.getOrDefault(key, "")))));
    return text.toString();
  }

  private static String line(String name, Stream<String> entries) {
    return Stream.concat(Stream.of(name), entries)
            .map(entry -> String.format(Locale.ROOT, "%-15s", entry))
            .collect(Collectors.joining())
            .stripTrailing()
        + "\n";
  }

  private static Condition condition(String label) {
    return Arrays.stream(Condition.values())
        .filter(condition -> condition.label().equals(label))
        .findFirst()
        .orElseThrow(
            () -> new IllegalArgumentException("no component or condition is called " + label));
  }
}
