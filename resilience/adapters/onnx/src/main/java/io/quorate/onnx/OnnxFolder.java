package io.quorate.onnx;

import io.quorate.resilience.serving.Model;
import io.quorate.resilience.serving.ModelFolder;
import io.quorate.resilience.serving.ModelFormat;
import io.quorate.resilience.serving.ModelServer;
import io.quorate.resilience.serving.Tensors;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * Loads the models of a folder for a {@link ModelServer}. A model is {@code
 * NAME/VERSION/model.onnx}, as in Triton's repositories, or {@code NAME.onnx} with the version
 * {@code 1}. Thread-safe.
 *
 * <p>A name cannot lead out of the folder. A missing model fails with {@link NoSuchFileException}.
 * Outputs of 16-bit floats keep their type.
 *
 * <p>Versions are ordered by their numbers: 1.10.0 follows 1.9.0, and names such as {@code 9.bak}
 * come first.
 */
public final class OnnxFolder implements ModelServer.Loader<Tensors, Tensors> {
  private static final List<ModelFormat<Tensors, Tensors>> PLAIN =
      List.of(OnnxFormat.of((_, model) -> model));

  private final ModelFolder<Tensors, Tensors> folder;
  private final Map<String, Integer> batchSizes;
  private final Set<String> independent;
  private final boolean omitsOutputs;

  private OnnxFolder(
      ModelFolder<Tensors, Tensors> folder,
      Map<String, Integer> batchSizes,
      Set<String> independent,
      boolean omitsOutputs) {
    this.independent = independent;
    this.folder = folder.withFormats(List.of(OnnxFormat.of(this::configure)));
    this.batchSizes = batchSizes;
    this.omitsOutputs = omitsOutputs;
  }

  /**
   * Creates a loader that reads the folder whenever a model is loaded.
   *
   * @throws IllegalArgumentException if there is no such folder
   */
  public static OnnxFolder of(Path folder) {
    return new OnnxFolder(ModelFolder.of(folder, PLAIN), Map.of(), Set.of(), false);
  }

  /**
   * Creates a loader for the file {@code NAME.onnx} alone, whatever else its folder holds.
   *
   * @throws IllegalArgumentException if there is no such file, or it has another suffix
   */
  public static OnnxFolder ofFile(Path file) {
    return new OnnxFolder(ModelFolder.ofFile(file, PLAIN), Map.of(), Set.of(), false);
  }

  /**
   * Creates a loader that gives some models a {@linkplain OnnxModel#withBatchSize batch size} of
   * their own.
   *
   * @param rowsByName at least 1 for each named model
   * @since 0.2.0
   */
  public OnnxFolder withBatchSizes(Map<String, Integer> rowsByName) {
    if (rowsByName.values().stream().anyMatch(rows -> rows < 1)) {
      throw new IllegalArgumentException(
          "rowsByName must have sizes of at least 1, was " + rowsByName);
    }
    return new OnnxFolder(folder, Map.copyOf(rowsByName), independent, omitsOutputs);
  }

  /**
   * Creates a loader whose models {@linkplain OnnxModel#withRequestedOutputsOnly fetch only the
   * requested outputs}.
   *
   * @since 0.2.0
   */
  public OnnxFolder withRequestedOutputsOnly() {
    return new OnnxFolder(folder, batchSizes, independent, true);
  }

  /**
   * Creates a loader that {@linkplain OnnxModel#withIndependentRows declares the rows independent}
   * for all versions of the named models.
   *
   * @since 0.4.0
   */
  public OnnxFolder withIndependentRows(Set<String> names) {
    return new OnnxFolder(folder, batchSizes, Set.copyOf(names), omitsOutputs);
  }

  private OnnxModel configure(String name, OnnxModel opened) {
    OnnxModel model = independent.contains(name) ? opened.withIndependentRows() : opened;
    model = omitsOutputs ? model.withRequestedOutputsOnly() : model;
    return batchSizes.containsKey(name) ? model.withBatchSize(batchSizes.get(name)) : model;
  }

  @Override
  public Model<Tensors, Tensors> load(String name, String version) throws IOException {
    return folder.load(name, version);
  }

  @Override
  public long bytes(String name, String version) {
    return folder.bytes(name, version);
  }

  /** The versions in ascending order; the highest number is the default. */
  @Override
  public List<String> versions(String name) throws IOException {
    return folder.versions(name);
  }

  /** The names of the models that have a version, sorted. */
  @Override
  public List<String> names() throws IOException {
    return folder.names();
  }

  /** The identity, size and time of the model's file, and of the file that PyTorch adds to it. */
  @Override
  public String fingerprint(String name, String version) throws IOException {
    return folder.fingerprint(name, version);
  }
}
