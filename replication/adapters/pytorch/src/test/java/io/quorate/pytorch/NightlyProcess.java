package io.quorate.pytorch;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.cluster.ClusterOptions;
import io.quorate.replication.training.Weights;
import io.quorate.resilience.Deadline;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.LocalDate;
import java.util.List;

/** Runs one night of {@link Nightly} for each line of its input, and prints the served answers. */
final class NightlyProcess {
  private NightlyProcess() {}

  public static void main(String[] args) throws IOException {
    Path folder = Path.of(args[2]);
    Cluster cluster = Cluster.open(ClusterOptions.of(args[0], args[1]));
    Nightly nightly = new Nightly(cluster, folder.resolve("network.pt"), folder);

    BufferedReader in =
        new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
    for (String line = in.readLine(); line != null; line = in.readLine()) {
      StringBuilder answers =
          new StringBuilder(night(nightly, line, folder.resolve(args[0] + ".safetensors")));
      for (double[] input : List.of(new double[] {7000, 30}, new double[] {3000, 60})) {
        for (float score : nightly.models.predict("churn", "ada", input, Deadline.none()).join()) {
          answers.append(' ').append(score);
        }
      }
      System.out.println(answers);
    }
    System.exit(0);
  }

  /** Returns the table version of the released model, or -1 if the night has released none. */
  private static String night(Nightly nightly, String repetition, Path file) throws IOException {
    try {
      Weights weights = nightly.train(LocalDate.of(2026, 12, 30), Integer.parseInt(repetition));
      nightly.release(weights);
      try (OutputStream out = Files.newOutputStream(file)) {
        weights.write(out);
      }
      return weights.lineage().get("data.version");
    } catch (IllegalStateException e) {
      System.err.println(e.getMessage());
      return "-1";
    }
  }
}
