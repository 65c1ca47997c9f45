package io.quorate.spark;

import ai.djl.ndarray.types.Shape;
import io.quorate.core.Environment;
import io.quorate.core.EnvironmentOptions;
import io.quorate.core.NodeId;
import io.quorate.core.transport.Address;
import io.quorate.parquet.ParquetFormat;
import io.quorate.pytorch.TorchLoss;
import io.quorate.pytorch.TorchModel;
import io.quorate.replication.data.DataFolder;
import io.quorate.replication.data.FileBatchOptions;
import io.quorate.replication.data.FileBatches;
import io.quorate.replication.training.TrainingOptions;
import io.quorate.replication.training.TrainingWorker;
import java.io.OutputStream;
import java.nio.file.Path;
import java.util.List;

/**
 * A worker that trains a script on a table of Spark, until its input ends. Arguments: its name, the
 * address of the master, the script and the table.
 */
final class TableWorker {
  static final NodeId MASTER = NodeId.of("master");
  static final int FEATURES = 16;
  static final TrainingOptions JOB = TrainingOptions.of("table", "v1", 6, 1);

  record Example(float[] features, long label) {}

  private TableWorker() {}

  static Environment node(NodeId id) {
    return Environment.real(
        EnvironmentOptions.of(id, "table").withListen(new Address("127.0.0.1", 0)));
  }

  static TorchModel<List<Example>> model(Path script) {
    return TorchModel.load(
        script,
        new Shape(64, FEATURES),
        (network, rows, arrays) ->
            TorchLoss.crossEntropy(
                network.apply(
                    arrays.create(rows.stream().map(Example::features).toArray(float[][]::new))),
                arrays.create(rows.stream().mapToLong(Example::label).toArray())));
  }

  static FileBatches<Example> batches(Environment node, Path table) {
    ParquetFormat<Example> format =
        ParquetFormat.of(
            List.of("features", "label"),
            row -> new Example(row.floats("features"), row.integer("label")));
    FileBatchOptions options = FileBatchOptions.of(64, JOB.shards(), 1);
    return FileBatches.open(node, DataFolder.of(table), format, options).join();
  }

  public static void main(String[] args) throws Exception {
    try (Environment node = node(NodeId.of(args[0]));
        TorchModel<List<Example>> model = model(Path.of(args[2]))) {
      node.transport().setPeer(MASTER, Address.parse(args[1]));
      TrainingWorker.builder(node, JOB, model.gradient(), batches(node, Path.of(args[3])))
          .parameters(model.size())
          .master(MASTER)
          .open();
      System.in.transferTo(OutputStream.nullOutputStream());
    }
  }
}
