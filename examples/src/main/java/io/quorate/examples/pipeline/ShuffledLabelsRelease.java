package io.quorate.examples.pipeline;

import static io.quorate.core.Blocking.await;
import static io.quorate.examples.pipeline.ClassifierPipeline.MODEL;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.examples.tabular.Row;
import io.quorate.examples.tabular.Table;
import io.quorate.examples.tabular.TabularModel;
import io.quorate.models.ModelRegistry;
import io.quorate.models.ReleaseGate;
import io.quorate.models.ReleaseOptions;
import io.quorate.models.RolledBackException;
import io.quorate.replication.data.DataFolder;
import io.quorate.resilience.Deadline;
import io.quorate.resilience.serving.Model;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.stream.IntStream;

/**
 * One node's part in the release of a version that was trained on shuffled labels. That version
 * neither fails nor is slow, so only a gate or its outcomes can stop it.
 */
final class ShuffledLabelsRelease {
  private static final String VERSION = "2";
  private static final ReleaseOptions PLAN = ReleaseOptions.defaults();

  final CompletableFuture<Void> published;
  private final ModelRegistry<float[], Integer> models;
  private final Table table;
  private final String node;
  private int calls;

  /** Trains on {@code shuffled} for one epoch, and publishes the result. */
  ShuffledLabelsRelease(
      Cluster cluster, ModelRegistry<float[], Integer> models, Table table, DataFolder shuffled) {
    this.models = models;
    this.table = table;
    this.node = cluster.environment().self().value();
    TabularModel network = PipelineProgram.networkFor(table);
    this.published =
        ClassifierPipeline.train(cluster, ClassifierPipeline.job("shuffled"), shuffled, network, 1)
            .thenApply(model -> model.weights(ClassifierPipeline.layoutOf(network)))
            .thenCompose(weights -> models.publish(MODEL, VERSION, weights));
  }

  /** The same table, with the labels of its training rows in a random order. */
  static Table shuffled(Table table) {
    List<Integer> labels = new ArrayList<>(table.training().stream().map(Row::label).toList());
    Collections.shuffle(labels, new Random(1));
    List<Row> rows = new ArrayList<>();
    for (Row row : table.training()) {
      rows.add(new Row(row.text(), labels.get(rows.size()), row.features()));
    }
    return new Table(
        table.label(), table.columns(), table.labels(), table.scaling(), rows, table.heldOut());
  }

  /** Releases the version through a gate, and describes the result. */
  CompletableFuture<String> withGate() {
    return describe(models.release(MODEL, VERSION, PLAN, ReleaseGate.of(this::accuracy)));
  }

  /** The same after overriding the gate. Keep calling {@link #serveOneUser} meanwhile. */
  CompletableFuture<String> withoutGate() {
    return describe(
        models.overrideGate(MODEL, VERSION).thenCompose(_ -> models.release(MODEL, VERSION, PLAN)));
  }

  private double accuracy(Model<float[], Integer> model) {
    List<Row> rows = table.heldOut();
    List<Integer> guesses =
        model.predict(rows.stream().map(row -> table.unscaled(row.text())).toList());
    return IntStream.range(0, rows.size())
        .map(i -> guesses.get(i) == rows.get(i).label() ? 1 : 0)
        .average()
        .orElseThrow();
  }

  /** Answers the next held-out row, and reports whether the answer was right. */
  void serveOneUser() {
    Row row = table.heldOut().get(Math.floorMod(calls++, table.heldOut().size()));
    Deadline deadline = Deadline.after(Duration.ofMinutes(1));
    ModelRegistry.Answer<Integer> answer =
        await(models.answer(MODEL, node + calls, table.unscaled(row.text()), deadline));
    models.reportOutcome(MODEL, answer.receipt(), answer.value() == row.label() ? 1 : 0);
  }

  private static CompletableFuture<String> describe(CompletableFuture<Void> release) {
    return release
        .thenApply(done -> "version " + VERSION + " was released")
        .exceptionally(failure -> {
          if (failure.getCause() instanceof RolledBackException reason) {
            return reason.getMessage();
          }
          throw new CompletionException(failure.getCause());
        });
  }
}
