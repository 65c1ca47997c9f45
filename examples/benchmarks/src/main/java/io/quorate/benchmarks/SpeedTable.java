package io.quorate.benchmarks;

import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.DoubleSummaryStatistics;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;

/**
 * Compares stores and topics with their best peers and with the latest release, in one run: {@code
 * SpeedTable DIRECTORY SECONDS ROUNDS [SUBJECT...]}. Each product has its own process. In each
 * round the products take turns; the others are closed meanwhile. Every figure is the median of the
 * rounds. The system property {@code released} names the folder with the jars of the release.
 */
public final class SpeedTable {
  private static final String RELEASED = "released";

  private record Cell(String row, String product) {}

  private final Subject subject;
  private final Map<Cell, List<Outcome>> outcomes = new LinkedHashMap<>();

  /** Operations per second, as the second driver has measured them. */
  private final Map<Cell, List<Double>> crossChecks = new LinkedHashMap<>();

  private final List<double[]> machine = new ArrayList<>();

  private SpeedTable(Subject subject) {
    this.subject = subject;
  }

  public static void main(String[] arguments) throws Exception {
    Path directory = Files.createDirectories(Path.of(arguments[0]));
    int rounds = Integer.parseInt(arguments[2]);
    List<Subject> named =
        Arrays.stream(arguments)
            .skip(3)
            .map(name -> Subject.valueOf(name.toUpperCase(Locale.ROOT)))
            .toList();
    for (Subject subject : named.isEmpty() ? List.of(Subject.values()) : named) {
      SpeedTable table = new SpeedTable(subject);
      table.measure(directory, arguments[1], rounds);
      table.print(rounds);
    }
  }

  private void measure(Path directory, String seconds, int rounds) throws IOException {
    String today = System.getProperty("java.class.path");
    String release = Path.of(System.getProperty(RELEASED), "*") + File.pathSeparator + today;
    List<String> names = new ArrayList<>(List.of(subject.ours, RELEASED));
    names.addAll(subject.peers);
    Map<String, ProductProcess> processes = new LinkedHashMap<>();
    try {
      for (String name : names) {
        boolean old = name.equals(RELEASED);
        String product = old ? subject.ours : name;
        Path files = directory.resolve(name);
        processes.put(
            name, new ProductProcess(old ? release : today, subject, product, files, seconds));
      }
      for (int round = 1; round <= rounds; round++) {
        for (String name : names) {
          System.err.printf("round %d of %d: %s%n", round, rounds, name);
          processes.get(name).next().forEach(line -> add(name, line.split(";")));
        }
      }
    } finally {
      processes.values().forEach(ProductProcess::close);
    }
  }

  private void add(String product, String[] fields) {
    if (fields[0].equals("machine")) {
      machine.add(Arrays.stream(fields).skip(1).mapToDouble(Double::parseDouble).toArray());
    } else if (fields[0].equals("row")) {
      Cell cell = new Cell(fields[1], product);
      outcomes.computeIfAbsent(cell, key -> new ArrayList<>()).add(Outcome.decode(fields[2]));
      if (fields.length > 3) {
        crossChecks.computeIfAbsent(cell, key -> new ArrayList<>()).add(Double.valueOf(fields[3]));
      }
    }
  }

  private void print(int rounds) {
    System.out.printf(
        Locale.ROOT,
        "%n%s: Java %s, %d processors; median of %d rounds in turns; load %s, fsync of 4 KiB %s us,"
            + " round trip of 100 B %s us%n%n",
        subject.name().toLowerCase(Locale.ROOT),
        Runtime.version(),
        Runtime.getRuntime().availableProcessors(),
        rounds,
        range(0),
        range(1),
        range(2));
    System.out.println(
        "| | in flight | Quorate: per s; p50; p99; CPU; allocation | best peer: the same | ratio"
            + " | ratio with the second driver | ratio to the other peers"
            + " | CPU; allocation, relative to the release |");
    System.out.println("| --- | --- | --- | --- | --- | --- | --- | --- |");
    subject.rows().forEach(row -> print(row.toString()));
  }

  private void print(String row) {
    Outcome ours = median(row, subject.ours);
    Outcome released = median(row, RELEASED);
    String best =
        subject.peers.stream()
            .filter(peer -> outcomes.containsKey(new Cell(row, peer)))
            .max(Comparator.comparingDouble(peer -> median(row, peer).perSecond()))
            .orElseThrow();
    List<String> others =
        subject.peers.stream()
            .filter(peer -> !peer.equals(best) && outcomes.containsKey(new Cell(row, peer)))
            .map(peer -> peer + " " + ratio(ours.perSecond(), median(row, peer).perSecond()))
            .toList();
    Optional<Double> bestCrossCheck =
        subject.peers.stream().flatMap(peer -> crossCheck(row, peer).stream()).max(Double::compare);
    System.out.printf(
        Locale.ROOT,
        "| %s | %s | %s %s | %s | %s | %s | %s; %s |%n",
        row,
        ours,
        best,
        median(row, best),
        ratio(ours.perSecond(), median(row, best).perSecond()),
        bestCrossCheck
            .map(peer -> ratio(crossCheck(row, subject.ours).orElseThrow(), peer))
            .orElse("-"),
        String.join(", ", others),
        ratio(ours.cpu(), released.cpu()),
        ratio(ours.bytes(), released.bytes()));
  }

  private Outcome median(String row, String product) {
    return Outcome.median(outcomes.get(new Cell(row, product)));
  }

  private Optional<Double> crossCheck(String row, String product) {
    List<Double> rounds = crossChecks.getOrDefault(new Cell(row, product), List.of());
    return rounds.stream().sorted().skip(rounds.size() / 2).findFirst();
  }

  private static String ratio(double one, double other) {
    return String.format(Locale.ROOT, "%.2f", one / other);
  }

  private String range(int figure) {
    DoubleSummaryStatistics values =
        machine.stream().mapToDouble(each -> each[figure]).summaryStatistics();
    return String.format(Locale.ROOT, "%.0f to %.0f", values.getMin(), values.getMax());
  }
}
