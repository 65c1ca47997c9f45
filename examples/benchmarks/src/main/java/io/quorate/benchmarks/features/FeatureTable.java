package io.quorate.benchmarks.features;

import io.quorate.consensus.bench.Disk;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * Prints the cost of features beside a reference that is measured in the same run: {@code
 * FeatureTable DIRECTORY PYTHON SCRIPT [ROW...]}. The system property {@code seconds} sets the
 * length of a turn.
 */
public final class FeatureTable {
  private interface Row {
    List<FeatureFigure> measure() throws Exception;
  }

  private FeatureTable() {}

  public static void main(String[] arguments) throws Exception {
    Path directory = Path.of(arguments[0]);
    Turns turns = new Turns(Double.parseDouble(System.getProperty("seconds", "1.5")));
    Disk.delete(directory);
    try (FeatureCluster cluster = new FeatureCluster(Files.createDirectories(directory))) {
      TableFileRows tables =
          new TableFileRows(
              cluster.client(), new PythonTables(arguments[1], arguments[2], directory), turns);
      Map<String, Row> rows = rows(cluster, directory, tables, turns);
      List<String> chosen = List.of(arguments).subList(3, arguments.length);
      if (!rows.keySet().containsAll(chosen)) {
        throw new IllegalArgumentException("rows must be of " + rows.keySet() + ", were " + chosen);
      }
      System.out.println(
          "| feature | Quorate | reference | its figure | ratio | lowest | highest |");
      System.out.println("| --- ".repeat(7) + "|");
      for (String name : chosen.isEmpty() ? List.copyOf(rows.keySet()) : chosen) {
        rows.get(name).measure().forEach(System.out::println);
      }
    } finally {
      Disk.delete(directory);
    }
  }

  private static Map<String, Row> rows(
      FeatureCluster cluster, Path directory, TableFileRows tables, Turns turns) {
    CheckpointRows checkpoints = new CheckpointRows(cluster, directory, turns);
    CoordinationRows coordination = new CoordinationRows(cluster, directory, turns);
    StoreReadRows reads = new StoreReadRows(cluster, turns);
    Map<String, Row> rows = new LinkedHashMap<>();
    rows.put("large-files", checkpoints::largeFiles);
    rows.put("small-files", checkpoints::smallFiles);
    rows.put("counter", coordination::counter);
    rows.put("lock", coordination::lock);
    rows.put("semaphore", coordination::semaphore);
    rows.put("remote-gets", reads::remoteGets);
    rows.put("get-all", reads::getAll);
    rows.put("adam", new OptimizerRow(turns)::adam);
    rows.put("csv", tables::csv);
    rows.put("parquet", tables::parquet);
    addInterfaces(rows, cluster, directory, turns.times(0.15));
    return rows;
  }

  /** Many comparisons with short turns. Both sides of each run mostly the same code. */
  private static void addInterfaces(
      Map<String, Row> rows, FeatureCluster cluster, Path directory, Turns turns) {
    BlockingRows blocking = new BlockingRows(cluster, turns);
    rows.put("await", blocking::waits);
    rows.put("blocking-lock", blocking::locks);
    rows.put("blocking-permits", blocking::permits);
    rows.put("rings", new RingRows(turns.brief())::rings);
    rows.put("balancers", new BalancerRows(turns)::balancers);
    rows.put("subscribers", new SubscriberRows(turns)::subscribers);
    rows.put("outcomes", new OutcomeRows(directory, turns)::outcomes);
    rows.put("updates", new UpdateRows(cluster, turns)::updates);
    rows.put("spring-listeners", new SpringListenerRows(directory, turns)::listeners);
  }
}
