package io.quorate.benchmarks;

import io.quorate.consensus.bench.Disk;
import io.quorate.consensus.bench.Load;
import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.stream.Stream;

/**
 * Compares this build with the library's jars of an earlier one, without the peers: {@code
 * EarlierJarsTable DIRECTORY JARS [SECONDS ROUNDS [PRODUCT...]]}. The two builds warm up at the
 * same time, and then take turns. The system property {@code warm-up} acts as in {@link
 * SpeedTable}.
 */
public final class EarlierJarsTable {
  /** Keeps the earlier build's members off the ports of this one's. */
  private static final int PORT_OFFSET = 100;

  private static final List<String> MODULES =
      List.of("core", "partitioning", "resilience", "consensus", "replication");

  private record Case(BenchmarkSubject subject, String product) {}

  private static final List<Case> CASES =
      List.of(
          new Case(BenchmarkSubject.TOPICS_TUNED, "quorate-16-mib"),
          new Case(BenchmarkSubject.RETENTION, "quorate-tuned"),
          new Case(BenchmarkSubject.PROCESSES, "cluster"),
          new Case(BenchmarkSubject.LEADER, "cluster-leader"),
          new Case(BenchmarkSubject.FOLLOWER, "cluster-follower"),
          new Case(BenchmarkSubject.CLUSTER_SHARDS, "cluster-sharded"),
          new Case(BenchmarkSubject.CLUSTER_SHARDS, "cluster-store"),
          new Case(BenchmarkSubject.RAFT, "quorate"),
          new Case(BenchmarkSubject.STORE, "forced"));

  private final Path directory;
  private final String earlierClassPath;
  private final double seconds;
  private final int rounds;

  private EarlierJarsTable(Path directory, Path jars, double seconds, int rounds)
      throws IOException {
    this.directory = directory;
    this.earlierClassPath = jarsIn(jars) + File.pathSeparator + ProductProcess.CLASS_PATH;
    this.seconds = seconds;
    this.rounds = rounds;
  }

  public static void main(String[] arguments) throws IOException {
    if (arguments.length < 2 || arguments.length == 3) {
      throw new IllegalArgumentException("the arguments are JARS [SECONDS ROUNDS [PRODUCT...]]");
    }
    List<Case> named = Arrays.stream(arguments).skip(4).map(EarlierJarsTable::named).toList();
    EarlierJarsTable table =
        new EarlierJarsTable(
            Path.of(arguments[0]).toAbsolutePath(),
            Path.of(arguments[1]).toAbsolutePath(),
            arguments.length > 2 ? Double.parseDouble(arguments[2]) : 1,
            arguments.length > 2 ? Integer.parseInt(arguments[3]) : 5);
    System.out.printf(
        Locale.ROOT,
        "Against %s: %d rounds of %s s; load %.1f before.%n%n",
        arguments[1],
        table.rounds,
        table.seconds,
        Load.loadAverage());
    System.out.println(
        "| product | workload | in flight | this build | earlier build | ratio"
            + " | ratio for each CPU second | |");
    System.out.println("| --- ".repeat(8) + "|");
    for (Case each : named.isEmpty() ? CASES : named) {
      table.compare(each);
    }
  }

  private static Case named(String product) {
    List<String> products = CASES.stream().map(Case::product).toList();
    if (!products.contains(product)) {
      throw new IllegalArgumentException("PRODUCT must be of " + products + ", was " + product);
    }
    return CASES.get(products.indexOf(product));
  }

  /** Returns a class path. It precedes this build's, whose classes of the library it hides. */
  private static String jarsIn(Path folder) throws IOException {
    List<String> jars;
    try (Stream<Path> files = Files.list(folder)) {
      jars = files.map(Path::toString).filter(name -> name.endsWith(".jar")).sorted().toList();
    }
    for (String module : MODULES) {
      if (jars.stream().noneMatch(jar -> new File(jar).getName().startsWith("quorate-" + module))) {
        throw new IllegalArgumentException("JARS has no jar of quorate-" + module + ": " + folder);
      }
    }
    return String.join(File.pathSeparator, jars);
  }

  private void compare(Case each) throws IOException {
    BenchmarkSubject subject = each.subject();
    Disk.delete(directory);
    Files.createDirectories(directory);
    List<List<SpeedMeasurement>> ours = new ArrayList<>();
    List<List<SpeedMeasurement>> theirs = new ArrayList<>();
    for (int row = 0; row < subject.rows().size(); row++) {
      ours.add(new ArrayList<>());
      theirs.add(new ArrayList<>());
    }
    try (ProductProcess now =
            new ProductProcess(subject, each.product(), directory.resolve("now"));
        ProductProcess earlier =
            new ProductProcess(
                subject,
                each.product(),
                directory.resolve("earlier"),
                earlierClassPath,
                List.of("-D" + MemberProcesses.PORT_OFFSET + "=" + PORT_OFFSET))) {
      ProductProcess.warmUp(subject, each.product(), List.of(now, earlier));
      for (int round = 0; round < rounds; round++) {
        for (int row = 0; row < ours.size(); row++) {
          if (round % 2 == 0) {
            theirs.get(row).add(earlier.measure(row, seconds, true));
            ours.get(row).add(now.measure(row, seconds, true));
          } else {
            ours.get(row).add(now.measure(row, seconds, true));
            theirs.get(row).add(earlier.measure(row, seconds, true));
          }
        }
      }
    }
    Disk.delete(directory);
    for (int row = 0; row < ours.size(); row++) {
      print(each.product(), subject.rows().get(row), ours.get(row), theirs.get(row));
    }
  }

  private static void print(
      String product, SpeedRow row, List<SpeedMeasurement> ours, List<SpeedMeasurement> theirs) {
    ThroughputRatio ratio = ThroughputRatio.of(ours, theirs);
    System.out.printf(
        Locale.ROOT,
        "| %s | %s | %d | %s | %s | %s | %s | %s |%n",
        product,
        row.name(),
        row.depth(),
        SpeedMeasurement.median(ours),
        SpeedMeasurement.median(theirs),
        ratio,
        ThroughputRatio.ofRates(perCpuMicro(ours), perCpuMicro(theirs)),
        ratio.high() < 1 ? "SLOWER" : ratio.low() > 1 ? "faster" : "tie");
  }

  private static List<Double> perCpuMicro(List<SpeedMeasurement> outcomes) {
    return outcomes.stream().map(outcome -> 1 / outcome.cpu()).toList();
  }
}
