package io.quorate.serve;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.cluster.ClusterOptions;
import io.quorate.models.ModelFiles;
import io.quorate.models.ModelRegistry;
import io.quorate.models.RegistryOptions;
import io.quorate.onnx.OnnxModel;
import io.quorate.resilience.serving.Model;
import io.quorate.resilience.serving.ServingOptions;
import io.quorate.resilience.serving.Tensor;
import io.quorate.resilience.serving.Tensors;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;

/** Starts a node of a cluster, and opens its registry for ONNX models. */
final class ClusterModels {
  private ClusterModels() {}

  static Models open(ClusterOptions options, long memoryBytes, boolean allowsNan) {
    Cluster cluster = Cluster.open(options);
    try {
      ModelRegistry<Tensors, Tensors> registry =
          ModelRegistry.open(
              cluster,
              ClusterModels::load,
              RegistryOptions.defaults().withServing(ServingOptions.memory(memoryBytes)),
              answer ->
                  allowsNan || answer.byName().values().stream().noneMatch(ClusterModels::hasNan));
      // A node that was removed, or whose files cannot be used, never becomes ready.
      CompletableFuture<Void> ended =
          cluster
              .ended()
              .applyToEither(cluster.ready().thenCompose(ready -> cluster.ended()), end -> end);
      return new Models(RegistrySource.of(registry), ended, cluster::close);
    } catch (RuntimeException e) {
      cluster.close();
      throw e;
    }
  }

  /** Further files, such as weights, lie beside the one that the runtime opens. */
  private static Model<Tensors, Tensors> load(ModelFiles files) {
    List<String> all = files.names();
    List<String> models =
        all.stream().filter(name -> all.size() == 1 || name.endsWith(".onnx")).toList();
    if (models.size() != 1 && !models.contains("model.onnx")) {
      throw new IllegalArgumentException(
          "a version must have model.onnx or a single file NAME.onnx, had " + all);
    }
    String file = models.size() == 1 ? models.get(0) : "model.onnx";
    return OnnxModel.open(files.folder().resolve(file)).withHalfOutputs();
  }

  static boolean hasNan(Tensor tensor) {
    if (tensor.values() instanceof float[] floats) {
      return IntStream.range(0, floats.length).anyMatch(i -> Float.isNaN(floats[i]));
    }
    if (tensor.values() instanceof double[] doubles) {
      return IntStream.range(0, doubles.length).anyMatch(i -> Double.isNaN(doubles[i]));
    }
    if (tensor.type() == Tensor.Type.FP16 || tensor.type() == Tensor.Type.BF16) {
      short[] bits = (short[]) tensor.values();
      int infinity = tensor.type() == Tensor.Type.FP16 ? 0x7C00 : 0x7F80;
      return IntStream.range(0, bits.length).anyMatch(i -> (bits[i] & 0x7FFF) > infinity);
    }
    return false;
  }
}
