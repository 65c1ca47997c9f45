package io.quorate.serve;

import io.quorate.resilience.serving.Model;
import io.quorate.resilience.serving.ModelFormat;
import io.quorate.resilience.serving.Tensors;
import io.quorate.torch.ExportedModel;
import io.quorate.torch.Torch;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.stream.Stream;

/**
 * PyTorch's exported packages. A version may have one for each kind of device.
 *
 * @param torch empty if the operator has not allowed packages, which are then refused
 */
record TorchFormat(Optional<Torch> torch, BatchArguments batches)
    implements ModelFormat<Tensors, Tensors> {
  @Override
  public String suffix() {
    return ".pt2";
  }

  @Override
  public List<Path> filesIn(Path version) throws IOException {
    if (!Files.isDirectory(version) || !Files.isReadable(version)) {
      return List.of();
    }
    try (Stream<Path> entries = Files.list(version)) {
      return entries.filter(this::isPackage).sorted().toList();
    } catch (NoSuchFileException deletedMeanwhile) {
      return List.of();
    }
  }

  private boolean isPackage(Path file) {
    String name = file.getFileName().toString();
    return name.endsWith(suffix()) && !name.startsWith(".") && Files.isRegularFile(file);
  }

  /** Only one of the packages is loaded, and none if they are refused. */
  @Override
  public long bytes(List<Path> files) throws IOException {
    long bytes = 0;
    for (Path file : files) {
      bytes = Math.max(bytes, Files.size(file));
    }
    return torch.isPresent() ? bytes : 0;
  }

  @Override
  public Model<Tensors, Tensors> open(String name, List<Path> files) {
    if (torch.isEmpty()) {
      throw new IllegalArgumentException(
          files.getFirst().getFileName()
              + " of model "
              + name
              + " is a package of PyTorch, which is native code; if you trust its authors, start"
              + " the server with --torch FOLDER, the Python environment that has PyTorch");
    }
    Model<Tensors, Tensors> model = ExportedModel.open(torch.orElseThrow(), files);
    OptionalInt rows = batches.rowsOf(name);
    return rows.isPresent() ? new LimitedBatchModel<>(model, rows.getAsInt()) : model;
  }
}
