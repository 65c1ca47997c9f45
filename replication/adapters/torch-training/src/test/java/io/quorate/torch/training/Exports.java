package io.quorate.torch.training;

import io.quorate.python.Python;
import io.quorate.replication.training.AdamOptions;
import io.quorate.replication.training.BatchSource;
import io.quorate.replication.training.Optimizer;
import io.quorate.replication.training.ParameterGroup;
import io.quorate.replication.training.ParameterLayout;
import io.quorate.resilience.serving.Tensors;
import io.quorate.torch.Torch;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;

/**
 * The exports of {@code trained.py}, made once for all tests. The property {@code torch.exports}
 * names a folder that already has them.
 */
final class Exports {
  private static Path folder;
  private static Torch torch;

  private Exports() {}

  static synchronized Path folder() throws Exception {
    if (folder == null) {
      Python.require("torch", "transformers", "safetensors", "pyarrow");
      Path target = Path.of(System.getProperty("torch.exports", "target/exports"));
      if (System.getProperty("torch.exports") == null) {
        Files.createDirectories(target);
        Python.run("trained.py", "export", target, "transformer", "convolutions", "gpt2");
      }
      torch = Torch.load(Python.environment());
      folder = target;
    }
    return folder;
  }

  static Torch torch() throws Exception {
    folder();
    return torch;
  }

  static TrainingExport export(String name) throws Exception {
    return TrainingExport.read(folder().resolve(name));
  }

  static TorchReplica replica(String name) throws Exception {
    return TorchReplica.open(torch(), export(name));
  }

  /** The eight batches on which eager PyTorch trains. Two of them are short. */
  static List<List<Tensors>> batches(String name) throws Exception {
    TrainingExport export = export(name);
    return Files.readAllLines(folder().resolve(name + ".txt")).stream()
        .map(line -> Arrays.stream(line.split("\\|")).map(row -> example(export, row)).toList())
        .toList();
  }

  private static Tensors example(TrainingExport export, String row) {
    return export.example(
        Arrays.stream(row.split(";"))
            .map(input -> Arrays.stream(input.split(" ")).mapToLong(Long::parseLong).toArray())
            .toArray());
  }

  /** The {@link #batches}, dealt to the shards in turn. */
  static BatchSource<List<Tensors>> source(String name) throws Exception {
    List<List<Tensors>> batches = batches(name);
    return new BatchSource<>() {
      @Override
      public List<Tensors> batch(long epoch, long step, int shard, int shards) {
        return batches.get((int) ((step * shards + shard) % batches.size()));
      }

      @Override
      public long stepsPerEpoch() {
        return batches.size();
      }
    };
  }

  /** The optimizer that {@code trained.py} uses. */
  static Optimizer optimizer(String name) throws Exception {
    ParameterLayout layout = export(name).layout();
    AdamOptions adam = AdamOptions.of(0.01, 0.1).withEpsilon(1e-4);
    return switch (name) {
      case "transformer" ->
          Optimizer.grouped(
                  layout,
                  Optimizer.adamW(adam),
                  ParameterGroup.of(
                      "vectors",
                      tensor -> layout.find(tensor).orElseThrow().shape().size() == 1,
                      Optimizer.adamW(adam.withWeightDecay(0))))
              .clipped(1);
      case "convolutions" -> Optimizer.momentum(0.05, 0.9);
      default -> Optimizer.adam(adam.withRate(0.02).withWeightDecay(0));
    };
  }
}
