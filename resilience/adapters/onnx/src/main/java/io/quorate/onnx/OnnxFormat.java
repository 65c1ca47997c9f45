package io.quorate.onnx;

import io.quorate.resilience.serving.Model;
import io.quorate.resilience.serving.ModelFormat;
import io.quorate.resilience.serving.Tensors;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import java.util.function.BiFunction;

/**
 * ONNX files in a {@link io.quorate.resilience.serving.ModelFolder}. Outputs of 16-bit floats keep
 * their type. Thread-safe.
 *
 * @since 0.5.0
 */
public final class OnnxFormat implements ModelFormat<Tensors, Tensors> {
  private final BiFunction<String, OnnxModel, OnnxModel> configure;

  private OnnxFormat(BiFunction<String, OnnxModel, OnnxModel> configure) {
    this.configure = configure;
  }

  /** Creates a format that passes each opened model, with its name, through {@code configure}. */
  public static OnnxFormat of(BiFunction<String, OnnxModel, OnnxModel> configure) {
    return new OnnxFormat(Objects.requireNonNull(configure, "configure"));
  }

  @Override
  public String suffix() {
    return ".onnx";
  }

  /** The file in which PyTorch's exporter stores the weights. */
  @Override
  public List<Path> companionsOf(Path file) {
    return List.of(file.resolveSibling(file.getFileName() + ".data"));
  }

  @Override
  public long bytes(List<Path> files) throws IOException {
    return ModelOutline.totalBytes(files.getFirst());
  }

  @Override
  public Model<Tensors, Tensors> open(String name, List<Path> files) {
    return configure.apply(name, OnnxModel.open(files.getFirst()).withHalfOutputs());
  }
}
