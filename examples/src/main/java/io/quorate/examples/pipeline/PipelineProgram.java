package io.quorate.examples.pipeline;

import static io.quorate.core.Blocking.await;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.cluster.ClusterOptions;
import io.quorate.core.Environment;
import io.quorate.examples.cli.Arguments;
import io.quorate.examples.cli.JarVersionProvider;
import io.quorate.examples.cli.TemporaryDirectory;
import io.quorate.examples.tabular.Row;
import io.quorate.examples.tabular.Table;
import io.quorate.examples.tabular.TableException;
import io.quorate.examples.tabular.TableReader;
import io.quorate.examples.tabular.TabularModel;
import io.quorate.replication.data.DataFolder;
import io.quorate.resilience.Deadline;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;

/**
 * Runs a {@link ClassifierPipeline} on three nodes in this process, and measures the served model.
 * Then tries to release a version that was trained on shuffled labels.
 */
@Command(
    name = "pipeline",
    description = "Train from a partitioned table, publish, release and predict.",
    mixinStandardHelpOptions = true,
    versionProvider = JarVersionProvider.class)
public final class PipelineProgram implements Callable<Integer> {
  private static final int HIDDEN_UNITS = 64;

  @Spec private CommandSpec spec;

  @Option(
      names = "--data",
      required = true,
      paramLabel = "FILE",
      description = "A CSV file with labelled rows; may be gzipped.")
  private Path data;

  @Option(
      names = "--epochs",
      defaultValue = "20",
      description = "Passes over the table (default: ${DEFAULT-VALUE}).")
  private int epochs;

  @Override
  public Integer call() throws IOException {
    Arguments.require(spec, "--epochs", epochs, 1, 10_000);
    Table table;
    try {
      table = TableReader.read(data, Optional.empty());
    } catch (TableException e) {
      throw Arguments.refused(spec, e.getMessage());
    }
    try (TemporaryDirectory directory = TemporaryDirectory.create("quorate-pipeline")) {
      DataFolder partitions = PartitionedTable.write(table, directory.path().resolve("table"));
      print(
          "%,d rows in %d partitions, one for each label",
          table.training().size(), partitions.files().size());
      List<Environment> nodes = Environment.local(directory.path(), "a", "b", "c");
      try {
        Table shuffled = ShuffledLabelsRelease.shuffled(table);
        run(
            nodes,
            table,
            partitions,
            PartitionedTable.write(shuffled, directory.path().resolve("shuffled")));
      } finally {
        nodes.forEach(Environment::close);
      }
    }
    return 0;
  }

  static TabularModel networkFor(Table table) {
    return new TabularModel(table.features(), HIDDEN_UNITS, table.labels().size());
  }

  private void run(
      List<Environment> nodes, Table table, DataFolder partitions, DataFolder shuffled) {
    String members =
        nodes.stream()
            .map(node -> node.self() + "=" + node.transport().address())
            .collect(Collectors.joining(","));
    List<Cluster> clusters =
        nodes.stream()
            .map(node -> Cluster.open(node, ClusterOptions.of(node.self().value(), members)))
            .toList();
    List<ClassifierPipeline> pipelines =
        clusters.stream()
            .map(cluster -> new ClassifierPipeline(cluster, partitions, networkFor(table), epochs))
            .toList();
    print("trained %s", await(pipelines.get(0).trained));
    pipelines.forEach(pipeline -> await(pipeline.released));
    print("version %s is released on %d nodes", ClassifierPipeline.VERSION, pipelines.size());

    int right = 0;
    for (int i = 0; i < table.heldOut().size(); i++) {
      Row row = table.heldOut().get(i);
      int label =
          await(
              pipelines
                  .get(i % pipelines.size())
                  .models
                  .predict(
                      ClassifierPipeline.MODEL,
                      "user-" + i,
                      table.unscaled(row.text()),
                      Deadline.after(Duration.ofMinutes(1))));
      right += label == row.label() ? 1 : 0;
    }
    print(
        "accuracy as served: %.3f on %,d held-out rows",
        (double) right / table.heldOut().size(), table.heldOut().size());

    releaseShuffled(
        IntStream.range(0, clusters.size())
            .mapToObj(i ->
                new ShuffledLabelsRelease(
                    clusters.get(i), pipelines.get(i).models, table, shuffled))
            .toList());
  }

  private void releaseShuffled(List<ShuffledLabelsRelease> nodes) {
    nodes.forEach(node -> await(node.published));
    print("shuffled labels, with a gate: %s", await(nodes.get(0).withGate()));
    CompletableFuture<String> result = nodes.get(0).withoutGate();
    while (!result.isDone()) {
      nodes.forEach(ShuffledLabelsRelease::serveOneUser);
    }
    print("shuffled labels, without a gate: %s", await(result));
  }

  private void print(String format, Object... values) {
    spec.commandLine().getOut().println(String.format(Locale.ROOT, format, values));
  }
}
