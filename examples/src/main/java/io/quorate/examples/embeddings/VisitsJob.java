package io.quorate.examples.embeddings;

import io.quorate.core.Environment;
import io.quorate.core.EnvironmentOptions;
import io.quorate.core.NodeId;
import io.quorate.core.transport.Address;
import io.quorate.replication.data.DataFolder;
import io.quorate.replication.data.ExampleIndex;
import io.quorate.replication.data.FileBatchOptions;
import io.quorate.replication.data.FileBatches;
import io.quorate.replication.parameters.ParameterOptions;
import io.quorate.replication.parameters.ParameterStore;
import io.quorate.replication.training.TrainingOptions;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

/** The settings that all nodes of the job share. */
record VisitsJob(int areas, long seed) {
  static final NodeId MASTER = NodeId.of("master");

  /** The file with the positions of the visitors, in the directory shared by all nodes. */
  static final String INDEX = "visits.index";

  private static final int SHARDS = 8;
  private static final int VISITORS_A_SHARD = 32;

  NextAreaModel model() {
    return new NextAreaModel(areas);
  }

  TrainingOptions training() {
    return TrainingOptions.of("visits", "next-area-" + areas, SHARDS, seed)
        .withLimits(
            new TrainingOptions.Limits(Duration.ofSeconds(60), Duration.ofSeconds(2), 20, 3));
  }

  /** Counts the visitors in {@code data}, for all nodes. */
  CompletableFuture<ExampleIndex> count(Environment environment, Path data) {
    return FileBatches.count(environment, DataFolder.of(data), new VisitorFormat(), batches());
  }

  FileBatches<Visitor> batches(Environment environment, Path data, ExampleIndex index) {
    return FileBatches.open(
        environment, DataFolder.of(data), new VisitorFormat(), batches(), index);
  }

  private FileBatchOptions batches() {
    // Users are in no meaningful order, so one reader for each shard saves memory for rows.
    return FileBatchOptions.of(VISITORS_A_SHARD, SHARDS, seed).withInterleave(0);
  }

  /** Opens the tables on a node with {@code memoryBytes} for rows; 0 for a node without rows. */
  ParameterStore open(Environment environment, NextAreaModel model, long memoryBytes) {
    return ParameterStore.open(
        environment,
        training(),
        ParameterOptions.of(model.table()).withMemoryBytes(memoryBytes),
        () -> Optional.of(MASTER));
  }

  static Environment environment(NodeId id, Path directory) {
    return Environment.real(
        EnvironmentOptions.of(id, "embeddings-example")
            .withListen(new Address("127.0.0.1", 0))
            .insecure()
            .withDataDirectory(directory.resolve(id.value())));
  }
}
