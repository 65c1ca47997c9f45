package io.quorate.torch.training;

import io.quorate.replication.training.ParameterLayout;
import io.quorate.replication.training.TrainingModel;
import io.quorate.replication.training.Weights;
import io.quorate.resilience.serving.Tensors;
import io.quorate.torch.archive.InputSignature;
import io.quorate.torch.archive.PackageFile;
import io.quorate.torch.archive.TensorSpec;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Supplier;

/**
 * The folder that {@code quorate_torch.export_training} has written. This class runs no native
 * code, so it also works on a machine without PyTorch. Immutable and thread-safe.
 */
public final class TrainingExport {
  private final Path folder;
  private final InputSignature inputs;
  private final List<StoredWeight> state;
  private final ParameterLayout layout;
  private final String frozenDigest;
  private final String device;

  private TrainingExport(Path folder, PackageFile gradient) {
    this.folder = folder;
    this.inputs = InputSignature.of(gradient.manifest());
    this.frozenDigest = gradient.manifest().text("frozenDigest");
    this.device = gradient.manifest().text("device");
    this.state =
        StoredWeight.allOf(gradient.manifest()).stream()
            .takeWhile(weight -> weight.role() != StoredWeight.Role.FROZEN)
            .toList();
    this.layout = layoutOf(state.stream().map(StoredWeight::spec).toList());
  }

  /**
   * Reads the description of an export.
   *
   * @throws IllegalArgumentException if the folder has no export, or a damaged one
   */
  public static TrainingExport read(Path folder) {
    Path file = folder.resolve("gradient.pt2");
    if (!Files.exists(file)) {
      throw new IllegalArgumentException(
          "folder must be a result of quorate_torch.export_training, but " + file + " is missing");
    }
    try (PackageFile gradient = PackageFile.open(file, "gradient")) {
      return new TrainingExport(folder, gradient);
    }
  }

  static ParameterLayout layoutOf(List<TensorSpec> tensors) {
    List<ParameterLayout.Entry> entries = new ArrayList<>();
    for (TensorSpec tensor : tensors) {
      List<Integer> shape = Arrays.stream(tensor.shape()).mapToObj(Math::toIntExact).toList();
      int from = entries.isEmpty() ? 0 : entries.getLast().to();
      entries.add(new ParameterLayout.Entry(tensor.name(), shape, from));
    }
    return new ParameterLayout(entries);
  }

  /**
   * The tensors that training changes, with PyTorch's names: the trained parameters, and statistics
   * such as those of batch norms. A tied tensor appears once.
   */
  public ParameterLayout layout() {
    return layout;
  }

  /** The most rows that one shard's batch may have: those of the export's example. */
  public int maxRows() {
    return inputs.maxRows();
  }

  /**
   * Creates one example for a batch, for instance in the parser of a {@code FileBatches}.
   *
   * @param values one for each input, in the order of the export's example: a number, or an array
   *     of primitive numbers in row-major order. An array of the input's own type is not copied.
   *     Other values are converted; integers only if they fit
   * @throws IllegalArgumentException if a value has another size, or does not fit its type
   */
  public Tensors example(Object... values) {
    return ExampleConverter.convert(inputs.tensors(), values);
  }

  /**
   * All that PyTorch's {@code state_dict} has: the tensors of {@code model}, and the frozen tensors
   * and buffers of this export. Python reads the {@linkplain Weights#write file} with {@code
   * safetensors.torch.load_model}. The counter {@code num_batches_tracked} keeps its first value.
   *
   * @throws IllegalArgumentException if the model has another size than the {@link #layout}
   */
  public Weights weights(TrainingModel model) {
    try (PackageFile gradient = openGradient()) {
      return StateDictAssembler.assemble(gradient, model.weights(layout));
    }
  }

  /**
   * Writes the export's serving package with the weights of {@code model}. An {@code
   * ExportedModel}, {@code quorate-serve} and the model registry open that file. It appears whole
   * or not at all.
   *
   * @throws IllegalArgumentException if the model has another size than the {@link #layout}
   * @throws IllegalStateException if the export was called without {@code serving}
   */
  public void writeServingPackage(TrainingModel model, Path file) throws IOException {
    Path source = folder.resolve("serving.pt2");
    if (!Files.exists(source)) {
      throw new IllegalStateException(
          source + " is missing: pass serving=Serving(...) to export_training");
    }
    Weights trained = model.weights(layout);
    try (PackageFile serving = openBesideGradient(source, "serving")) {
      List<TensorSpec> stored = serving.manifest().tensors("weight");
      Map<Integer, Supplier<byte[]>> replaced = new HashMap<>();
      for (int i = 0; i < stored.size(); i++) {
        String name = stored.get(i).name();
        if (layout.find(name).isPresent()) {
          replaced.put(i, () -> bytesOf(trained.tensor(name)));
        }
      }
      serving.writeCopy(file, replaced);
    }
  }

  private static byte[] bytesOf(float[] values) {
    ByteBuffer bytes = ByteBuffer.allocate(Math.multiplyExact(values.length, Float.BYTES));
    bytes.order(ByteOrder.LITTLE_ENDIAN).asFloatBuffer().put(values);
    return bytes.array();
  }

  PackageFile openGradient() {
    return openBesideGradient(folder.resolve("gradient.pt2"), "gradient");
  }

  PackageFile openUpdate() {
    return openBesideGradient(folder.resolve("update.pt2"), "update");
  }

  /** The files of another network would read memory in other shapes. */
  private PackageFile openBesideGradient(Path path, String kind) {
    PackageFile file = PackageFile.open(path, kind);
    if (!file.manifest().optional("frozenDigest").orElse("").equals(frozenDigest)
        || !file.manifest().text("device").equals(device)) {
      file.close();
      throw new IllegalArgumentException(
          path + " belongs to another export: copy or replace the folder as a whole");
    }
    return file;
  }

  InputSignature inputs() {
    return inputs;
  }

  /** The tensors of the {@link #layout}. */
  List<StoredWeight> state() {
    return state;
  }

  String frozenDigest() {
    return frozenDigest;
  }
}
