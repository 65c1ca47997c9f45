package io.quorate.benchmarks;

import io.quorate.consensus.bench.Disk;
import io.quorate.consensus.bench.Load;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.LocalDate;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.function.Function;

/**
 * Compares stores and topics with their peers: {@code SpeedTable DIRECTORY SECONDS ROUNDS
 * [TABLE...]}. Each product has its own process, and the products take turns in each row of each
 * round. Each table is printed and saved as {@code DIRECTORY/TABLE.md}; {@code
 * DIRECTORY/ratios.svg} shows all tables in the directory. The system property {@code warm-up}
 * replaces the seconds of each warm-up, and {@code machine} is printed above each table.
 */
public final class SpeedTable {
  private record Cell(SpeedRow row, String product) {}

  private final BenchmarkSubject subject;
  private final Map<Cell, List<SpeedMeasurement>> outcomes = new HashMap<>();

  private SpeedTable(BenchmarkSubject subject) {
    this.subject = subject;
  }

  public static void main(String[] arguments) throws Exception {
    Path directory = Files.createDirectories(Path.of(arguments[0]).toAbsolutePath());
    double seconds = Double.parseDouble(arguments[1]);
    int rounds = Integer.parseInt(arguments[2]);
    List<BenchmarkSubject> named =
        Arrays.stream(arguments).skip(3).map(BenchmarkSubject::named).toList();
    for (BenchmarkSubject subject : named.isEmpty() ? List.of(BenchmarkSubject.values()) : named) {
      String machine =
          String.format(
              Locale.ROOT,
              "fsync %.0f µs, round trip %.0f µs, load %.1f before",
              Disk.fsyncMicros(directory),
              LoopbackRoundTrip.medianMicros(),
              Load.loadAverage());
      SpeedTable table = new SpeedTable(subject);
      table.measure(directory.resolve(subject.word()), seconds, rounds);
      String text =
          String.format(
              Locale.ROOT,
              "`%s`, %s: %d rounds of %s s; %s. %s%n%n%s",
              subject.word(),
              LocalDate.now(),
              rounds,
              arguments[1],
              machine,
              System.getProperty("machine", ""),
              table.markdown());
      System.out.println(text);
      Files.writeString(directory.resolve(subject.word() + ".md"), text);
      RatioChart.draw(directory);
    }
  }

  private void measure(Path directory, double seconds, int rounds) throws IOException {
    Map<String, ProductProcess> processes = new LinkedHashMap<>();
    Map<String, Path> files = new HashMap<>();
    Files.createDirectories(directory);
    try {
      for (String product : subject.products) {
        files.put(product, directory.resolve(product.replaceAll("\\W", "")));
        Disk.delete(files.get(product));
        processes.put(product, new ProductProcess(subject, product, files.get(product)));
        ProductProcess.warmUp(subject, product, List.of(processes.get(product)));
      }
      for (int round = 1; round <= rounds; round++) {
        System.err.printf("%s: round %d of %d%n", subject.word(), round, rounds);
        for (SpeedRow row : subject.rows()) {
          for (String product : subject.products) {
            outcomes
                .computeIfAbsent(new Cell(row, product), cell -> new ArrayList<>())
                .add(processes.get(product).measure(subject.rows().indexOf(row), seconds, true));
          }
        }
      }
    } finally {
      processes.values().forEach(ProductProcess::close);
    }
    files.values().forEach(Disk::delete);
  }

  private String markdown() {
    StringBuilder text = new StringBuilder();
    text.append("| | in flight | Quorate | best peer | ratio | ratio to the other peers |\n");
    text.append("|---".repeat(6)).append("|\n");
    subject.rows().forEach(row -> text.append(line(row)));
    if (subject == BenchmarkSubject.LIMIT) {
      text.append("\n| product | in flight | share of its limit |\n| --- | --- | --- |\n");
      for (String product : subject.products) {
        subject.rows().stream().skip(1).forEach(row -> text.append(shareOfLimit(product, row)));
      }
    }
    if (subject.rows().getFirst().what() == SpeedRow.What.PUBLISH) {
      text.append("\n| product | workload | bytes written for each published byte |\n");
      text.append("| --- | --- | --- |\n");
      for (SpeedRow row : subject.rows()) {
        subject.products.forEach(product -> text.append(writtenBytes(product, row)));
      }
    }
    return text.toString();
  }

  /** The mean of all rounds, since snapshots and new files make single rounds uneven. */
  private String writtenBytes(String product, SpeedRow row) {
    double written =
        outcomes.get(new Cell(row, product)).stream()
            .mapToDouble(SpeedMeasurement::written)
            .average()
            .orElseThrow();
    return String.format(
        Locale.ROOT, "| %s | %s | %.1f |\n", product, row.name(), written / row.value().length);
  }

  /** The limit is the rate of the first row, which has one call in flight, times the depth. */
  private String shareOfLimit(String product, SpeedRow row) {
    List<Double> limits =
        outcomes.get(new Cell(subject.rows().get(0), product)).stream()
            .map(lone -> lone.perSecond() * row.depth())
            .toList();
    List<Double> rates =
        outcomes.get(new Cell(row, product)).stream().map(SpeedMeasurement::perSecond).toList();
    return String.format(
        Locale.ROOT,
        "| %s | %d | %s |\n",
        product,
        row.depth(),
        ThroughputRatio.ofRates(rates, limits));
  }

  /** The best peer has the lowest ratio. The bare program is a bound, and comes last. */
  private String line(SpeedRow row) {
    List<SpeedMeasurement> ours = outcomes.get(new Cell(row, subject.products.get(0)));
    Function<String, ThroughputRatio> ratio =
        peer -> ThroughputRatio.of(ours, outcomes.get(new Cell(row, peer)));
    List<String> peers =
        subject.products.stream()
            .skip(1)
            .sorted(
                Comparator.comparing((String peer) -> peer.startsWith("bare"))
                    .thenComparingDouble(peer -> ratio.apply(peer).median()))
            .toList();
    List<String> others = new ArrayList<>();
    for (String peer : peers.subList(1, peers.size())) {
      long failed = SpeedMeasurement.median(outcomes.get(new Cell(row, peer))).failed();
      others.add(peer + " " + ratio.apply(peer) + (failed == 0 ? "" : " FAILED " + failed));
    }
    String best = peers.get(0);
    return String.format(
        Locale.ROOT,
        "| %s | %d | %s | %s: %s | %s | %s |\n",
        row.name(),
        row.depth(),
        SpeedMeasurement.median(ours),
        best,
        SpeedMeasurement.median(outcomes.get(new Cell(row, best))),
        ratio.apply(best),
        String.join(", ", others));
  }
}
