package io.quorate.serve;

import io.quorate.models.ModelFiles;
import io.quorate.onnx.OnnxFormat;
import io.quorate.onnx.OnnxModel;
import io.quorate.resilience.serving.Model;
import io.quorate.resilience.serving.ModelFormat;
import io.quorate.resilience.serving.Tensors;
import io.quorate.torch.Torch;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;

/**
 * The formats that this process opens. If a version has files of both, its packages are opened only
 * with {@code --torch}, and then always: its ONNX file would leave the GPU idle.
 */
final class ModelFormats {
  final BatchArguments batches;
  private final TorchFormat packages;

  ModelFormats(Optional<Torch> torch, BatchArguments batches) {
    this.batches = batches;
    this.packages = new TorchFormat(torch, batches);
  }

  /** The formats of a folder, the preferred one first. */
  List<ModelFormat<Tensors, Tensors>> ofFolder() {
    OnnxFormat onnx =
        OnnxFormat.of((name, model) -> configure(name, model).withRequestedOutputsOnly());
    return prefersPackages() ? List.of(packages, onnx) : List.of(onnx, packages);
  }

  private boolean prefersPackages() {
    return packages.torch().isPresent();
  }

  /** Opens a version of the registry. Further files, such as weights, lie beside the model's. */
  Model<Tensors, Tensors> open(ModelFiles files, boolean allowsNan) throws IOException {
    List<String> all = files.names();
    List<String> graphs = all.stream().filter(name -> name.endsWith(".onnx")).toList();
    List<Path> exported = packages.filesIn(files.folder());
    if (!exported.isEmpty() && (prefersPackages() || graphs.isEmpty())) {
      return packages.open(files.name(), exported);
    }
    List<String> models = all.size() == 1 ? all : graphs;
    if (models.size() != 1 && !models.contains("model.onnx")) {
      throw new IllegalArgumentException(
          "a version must have model.onnx, a single file NAME.onnx, or files NAME.pt2, had " + all);
    }
    String file = models.size() == 1 ? models.getFirst() : "model.onnx";
    return configure(files.name(), openInPlace(files.folder().resolve(file), allowsNan));
  }

  /** The check for NaN needs all outputs: a label looks valid even if its scores are NaN. */
  static OnnxModel openInPlace(Path file, boolean allowsNan) {
    OnnxModel model = OnnxModel.openInPlace(file).withHalfOutputs();
    return allowsNan ? model.withRequestedOutputsOnly() : model;
  }

  private OnnxModel configure(String name, OnnxModel opened) {
    OnnxModel model =
        batches.independentModels().contains(name) ? opened.withIndependentRows() : opened;
    Integer rows = batches.rowsByModel().get(name);
    return rows == null ? model : model.withBatchSize(rows);
  }
}
