package io.quorate.examples.pipeline;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.cluster.ClusterOptions;
import io.quorate.examples.tabular.Table;
import io.quorate.examples.tabular.TableReader;
import io.quorate.replication.data.DataFolder;
import java.nio.file.Path;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

/**
 * One node of the pipeline. The node {@code a} releases and prints; the others serve until killed.
 */
final class PipelineProcess {
  private PipelineProcess() {}

  /** Takes the node's entry, all entries, the data file, and the folder with both tables. */
  public static void main(String[] arguments) throws Exception {
    String name = arguments[0].split("=", -1)[0];
    Table table = TableReader.read(Path.of(arguments[2]), Optional.empty());
    Path folder = Path.of(arguments[3]);
    try (Cluster cluster =
        Cluster.open(
            ClusterOptions.of(arguments[0], arguments[1]).withDirectory(folder.resolve(name)))) {
      ClassifierPipeline pipeline =
          new ClassifierPipeline(
              cluster,
              DataFolder.of(folder.resolve("table")),
              PipelineProgram.networkFor(table),
              20);
      pipeline.released.join();
      ShuffledLabelsRelease release =
          new ShuffledLabelsRelease(
              cluster, pipeline.models, table, DataFolder.of(folder.resolve("shuffled")));
      release.published.join();
      CompletableFuture<String> result = new CompletableFuture<>();
      if (name.equals("a")) {
        System.out.println(release.withGate().join());
        result = release.withoutGate();
      }
      while (!result.isDone()) {
        release.serveOneUser();
        Thread.sleep(1);
      }
      System.out.println(result.join());
    }
  }
}
