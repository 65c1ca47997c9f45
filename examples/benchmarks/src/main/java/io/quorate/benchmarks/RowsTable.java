package io.quorate.benchmarks;

import io.quorate.replication.peers.TableComparison;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;

/**
 * Prints the table of {@link TableComparison}: {@code RowsTable ROUNDS [ROW...]}. As in {@link
 * SpeedTable}, each product has its own JVM with default settings, and the products take turns in
 * each round.
 */
public final class RowsTable {
  private enum Row {
    BARE("plain requests with as many bytes, two copies", "bare", 2, 0),
    ONE_COPY("`ParameterStore`, one copy", "quorate", 1, 200),
    NO_BACKUP("Hazelcast `IMap`, no backup", "hazelcast", 1, 0),
    TWO_COPIES("`ParameterStore`, two copies", "quorate", 2, 200),
    ONE_BACKUP("Hazelcast `IMap`, one backup", "hazelcast", 2, 0),
    ON_DISK("`ParameterStore`, two copies, a tenth of the rows in memory", "quorate", 2, 4);

    final String title;
    final String product;
    final String request;

    Row(String title, String product, int copies, int mebibytes) {
      this.title = title;
      this.product = product;
      this.request = product + " " + copies + " " + mebibytes + "\n";
    }
  }

  private final Map<String, Process> processes = new HashMap<>();

  private RowsTable() {}

  public static void main(String[] arguments) throws IOException {
    int rounds = Integer.parseInt(arguments[0]);
    List<Row> named = Arrays.stream(arguments).skip(1).map(Row::valueOf).toList();
    RowsTable table = new RowsTable();
    Map<Row, List<Double>> rates = new EnumMap<>(Row.class);
    try {
      for (int round = 1; round <= rounds; round++) {
        System.err.printf("rows: round %d of %d%n", round, rounds);
        for (Row row : named.isEmpty() ? List.of(Row.values()) : named) {
          rates.computeIfAbsent(row, first -> new ArrayList<>()).add(table.measure(row));
        }
      }
    } finally {
      table.processes.values().forEach(Process::destroyForcibly);
    }
    print(rates);
  }

  private double measure(Row row) throws IOException {
    Process process = processes.get(row.product);
    if (process == null) {
      process =
          new ProcessBuilder(ProductProcess.java(TableComparison.class))
              .redirectError(ProcessBuilder.Redirect.INHERIT)
              .start();
      processes.put(row.product, process);
    }
    process.outputWriter().append(row.request).flush();
    return process
        .inputReader()
        .lines()
        .filter(line -> line.startsWith(TableComparison.RESULT))
        .findFirst()
        .map(line -> Double.valueOf(line.substring(TableComparison.RESULT.length())))
        .orElseThrow(() -> new IOException(row.product + " has ended without a result"));
  }

  private static void print(Map<Row, List<Double>> rates) {
    System.out.println("| | rows/s | lowest | highest |\n| --- | --- | --- | --- |");
    rates.forEach((row, rounds) -> {
      List<Double> sorted = rounds.stream().sorted().toList();
      System.out.printf(
          Locale.ROOT,
          "| %s | %,.0f | %,.0f | %,.0f |%n",
          row.title,
          sorted.get(sorted.size() / 2),
          sorted.get(0),
          sorted.get(sorted.size() - 1));
    });
    printRatio("one copy", rates.get(Row.ONE_COPY), rates.get(Row.NO_BACKUP));
    printRatio("two copies", rates.get(Row.TWO_COPIES), rates.get(Row.ONE_BACKUP));
  }

  private static void printRatio(String copies, List<Double> ours, List<Double> theirs) {
    if (ours != null && theirs != null) {
      System.out.printf(
          "%nRatio to Hazelcast with %s: %s.%n", copies, ThroughputRatio.ofRates(ours, theirs));
    }
  }
}
