package io.quorate.consensus.bench;

import io.quorate.consensus.bench.ShardedLoad.Turn;
import io.quorate.consensus.bench.ShardedLoad.Workload;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.function.ToDoubleFunction;

/**
 * Compares real clusters of 3 and 12 nodes on one machine: {@code ClusterScaling DIRECTORY SECONDS
 * ROUNDS}. Both run in this JVM and take turns, so they share the state of the JIT compiler and
 * each change of the machine's speed. Needs Linux.
 */
public final class ClusterScaling {
  private static final List<Integer> CALLERS_PER_NODE = List.of(64, 1_024);
  private static final int WARM_UPS = 2;

  /** Two consecutive turns of one workload. */
  private record Pair(Turn three, Turn twelve) {
    double ratio() {
      return twelve.capacity() / three.capacity();
    }
  }

  private ClusterScaling() {}

  public static void main(String[] arguments) throws Exception {
    Path directory = Path.of(arguments[0]);
    double seconds = Double.parseDouble(arguments[1]);
    int rounds = Integer.parseInt(arguments[2]);
    Map<Workload, List<Pair>> results = new LinkedHashMap<>();
    Disk.delete(directory);
    try (ShardedLoad three = new ShardedLoad(directory.resolve("three"), 3);
        ShardedLoad twelve = new ShardedLoad(directory.resolve("twelve"), 12)) {
      for (int round = -WARM_UPS; round < rounds; round++) {
        for (Workload workload : workloads()) {
          Pair pair = new Pair(three.run(workload, seconds), twelve.run(workload, seconds));
          if (round >= 0) {
            results.computeIfAbsent(workload, first -> new ArrayList<>()).add(pair);
          }
        }
      }
    } finally {
      Disk.delete(directory);
    }
    System.out.println(
        "| for each CPU second of the busiest node | callers a node | 3 nodes | 12 nodes | ratio"
            + " | lowest | highest | writes for a call, 3 and 12 nodes | messages | failed |");
    System.out.println("| --- ".repeat(10) + "|");
    results.forEach((workload, pairs) -> System.out.println(row(workload, pairs)));
  }

  /** Puts come first, and give each key a value. */
  private static List<Workload> workloads() {
    List<Workload> all = new ArrayList<>();
    for (boolean writes : List.of(true, false)) {
      for (boolean routed : List.of(false, true)) {
        CALLERS_PER_NODE.forEach(callers -> all.add(new Workload(writes, routed, callers)));
      }
    }
    return all;
  }

  private static String row(Workload workload, List<Pair> pairs) {
    return String.format(
        Locale.ROOT,
        "| %s%s | %,d | %,.0f | %,.0f | %.2f | %.2f | %.2f | %.2f and %.2f | %.2f and %.2f | %d |",
        workload.routed() ? "routed " : "",
        workload.writes() ? "puts" : "gets",
        workload.callersPerNode(),
        median(pairs, pair -> pair.three.capacity()),
        median(pairs, pair -> pair.twelve.capacity()),
        median(pairs, Pair::ratio),
        pairs.stream().mapToDouble(Pair::ratio).min().orElseThrow(),
        pairs.stream().mapToDouble(Pair::ratio).max().orElseThrow(),
        median(pairs, pair -> pair.three.writes()),
        median(pairs, pair -> pair.twelve.writes()),
        median(pairs, pair -> pair.three.messages()),
        median(pairs, pair -> pair.twelve.messages()),
        pairs.stream().mapToLong(pair -> pair.three.failures() + pair.twelve.failures()).sum());
  }

  private static double median(List<Pair> pairs, ToDoubleFunction<Pair> figure) {
    return pairs.stream().mapToDouble(figure).sorted().toArray()[pairs.size() / 2];
  }
}
