package io.quorate.benchmarks;

import java.lang.management.ManagementFactory;
import java.util.Collection;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import org.openjdk.jmh.infra.BenchmarkParams;
import org.openjdk.jmh.profile.GCProfiler;
import org.openjdk.jmh.results.Result;
import org.openjdk.jmh.results.RunResult;
import org.openjdk.jmh.runner.Runner;
import org.openjdk.jmh.runner.options.CommandLineOptions;
import org.openjdk.jmh.runner.options.Options;
import org.openjdk.jmh.runner.options.OptionsBuilder;

/** Runs benchmarks, selected by JMH's own arguments, and prints the results as one table. */
public final class JmhTable {
  private JmhTable() {}

  public static void main(String[] arguments) throws Exception {
    Options options =
        new OptionsBuilder()
            .parent(new CommandLineOptions(arguments))
            .addProfiler(CpuProfiler.class)
            .addProfiler(GCProfiler.class)
            .build();
    double loadBefore = load();
    Collection<RunResult> results = new Runner(options).run();
    System.out.printf(
        Locale.ROOT,
        "%n%s Load %.1f to %.1f.%n%n",
        System.getProperty("machine", ""),
        Math.min(loadBefore, load()),
        Math.max(loadBefore, load()));
    System.out.println("| benchmark | score | least processor time | median | allocated |");
    System.out.println("|---|---|---|---|---|");
    for (RunResult result : results) {
      Result<?> score = result.getPrimaryResult();
      System.out.printf(
          Locale.ROOT,
          "| %s | %,.1f ± %,.1f %s | %s | %,.1f ns | %s |%n",
          name(result.getParams()),
          score.getScore(),
          score.getScoreError(),
          score.getScoreUnit(),
          secondary(result, CpuProfiler.LABEL, "ns"),
          result.getSecondaryResults().get(CpuProfiler.LABEL).getStatistics().getPercentile(50),
          secondary(result, "gc.alloc.rate.norm", "B"));
    }
  }

  private static double load() {
    return ManagementFactory.getOperatingSystemMXBean().getSystemLoadAverage();
  }

  private static String name(BenchmarkParams benchmark) {
    String full = benchmark.getBenchmark();
    String method = full.substring(full.lastIndexOf('.', full.lastIndexOf('.') - 1) + 1);
    Map<String, String> parameters = new TreeMap<>();
    benchmark.getParamsKeys().forEach(key -> parameters.put(key, benchmark.getParam(key)));
    return method + (parameters.isEmpty() ? "" : " " + parameters);
  }

  /** The result of a profiler; JMH puts a mark before some names. */
  private static String secondary(RunResult result, String label, String unit) {
    return result.getSecondaryResults().entrySet().stream()
        .filter(entry -> entry.getKey().endsWith(label))
        .map(entry -> String.format(Locale.ROOT, "%,.1f %s", entry.getValue().getScore(), unit))
        .findFirst()
        .orElse("");
  }
}
