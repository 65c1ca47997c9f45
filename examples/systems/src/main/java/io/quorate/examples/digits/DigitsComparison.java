package io.quorate.examples.digits;

import java.io.IOException;
import java.io.PrintWriter;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;

/**
 * Trains and serves the same network with the Deep Java Library alone and with this library.
 *
 * <p>DJL trains on batches of 256 digits. This library trains on 8 shards of 32 digits, with a
 * master and a worker in one process. For serving, 32 callers in the same process send requests
 * without pause. DJL uses a predictor for each thread, and this library a {@code ModelServer}. Over
 * HTTP, both run behind the JDK's web server.
 */
@Command(
    name = "compare",
    description = "Trains and serves the network with DJL alone and with this library, in turns.",
    mixinStandardHelpOptions = true)
final class DigitsComparison implements Callable<Integer> {
  @Spec private CommandSpec spec;

  @Option(
      names = "--data",
      paramLabel = "FILE",
      defaultValue = "",
      description = "The file, as for digits.")
  private String data;

  @Option(
      names = "--rounds",
      paramLabel = "N",
      defaultValue = "3",
      description = "Default: ${DEFAULT-VALUE}.")
  private int rounds;

  @Override
  public Integer call() throws Exception {
    PrintWriter out = spec.commandLine().getOut();
    out.printf("%-24s %12s %12s%n", "median of " + rounds, "DJL alone", "this library");
    compare(
        out, "train", List.of("s until 95 % are right", "CPU s until then", "steps until then"));
    compare(out, "serve", List.of("answers a second", "p50 in ms", "p99 in ms"));
    compare(out, "http", List.of("over HTTP, a second", "p50 in ms", "p99 in ms"));
    return 0;
  }

  private void compare(PrintWriter out, String task, List<String> figures) throws Exception {
    List<List<double[]>> results = List.of(new ArrayList<>(), new ArrayList<>());
    for (int round = 0; round < rounds; round++) {
      // The order of the contestants alternates, since a machine may become slower or faster.
      for (int turn = 0; turn < 2; turn++) {
        int which = (round + turn) % 2;
        results
            .get(which)
            .add(run(which == 0 ? DjlContestant.class : QuorateContestant.class, task));
      }
    }
    for (int i = 0; i < figures.size(); i++) {
      int figure = i;
      out.printf(Locale.ROOT, "%-24s", figures.get(i));
      for (List<double[]> runs : results) {
        double[] sorted = runs.stream().mapToDouble(run -> run[figure]).sorted().toArray();
        out.printf(Locale.ROOT, " %12.2f", sorted[sorted.length / 2]);
      }
      out.println();
    }
    out.flush();
  }

  /** Runs a contestant in its own process, which prints its figures as the last line. */
  private double[] run(Class<?> contestant, String task) throws IOException, InterruptedException {
    ProcessBuilder builder =
        new ProcessBuilder(
            Path.of(System.getProperty("java.home"), "bin", "java").toString(),
            "-Xmx1g",
            // DJL would send telemetry.
            "-DOPT_OUT_TRACKING=true",
            "-cp",
            System.getProperty("java.class.path"),
            contestant.getName(),
            task,
            data);
    builder.environment().put("DJL_OFFLINE", "true");
    Process process = builder.redirectError(ProcessBuilder.Redirect.INHERIT).start();
    String output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
    if (process.waitFor() != 0) {
      throw new IllegalStateException(contestant.getSimpleName() + " failed: " + output);
    }
    String[] words = output.strip().lines().reduce("", (first, second) -> second).split(" ");
    double[] figures = new double[words.length];
    for (int i = 0; i < words.length; i++) {
      figures[i] = Double.parseDouble(words[i]);
    }
    return figures;
  }
}
