package io.quorate.onnx;

import io.quorate.resilience.serving.Model;
import io.quorate.resilience.serving.ModelServer;
import io.quorate.resilience.serving.Tensors;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;

/**
 * Loads the models of a folder for a {@link ModelServer}. A model is {@code
 * NAME/VERSION/model.onnx}, as in Triton's repositories, or {@code NAME.onnx} with the version
 * {@code 1}. Thread-safe.
 *
 * <p>Names are compared with the folder's entries and never resolved as paths. A missing model
 * fails with {@link NoSuchFileException}. Outputs of 16-bit floats keep their type.
 */
public final class OnnxFolder implements ModelServer.Loader<Tensors, Tensors> {
  /** Numbers last, so that a copy such as 9.bak is not the default; version 10 follows 9. */
  private static final Comparator<String> VERSIONS =
      Comparator.<String, Boolean>comparing(version -> version.matches("[0-9]+"))
          .thenComparingInt(String::length)
          .thenComparing(Comparator.naturalOrder());

  private final Path folder;

  private OnnxFolder(Path folder) {
    this.folder = folder;
  }

  /**
   * Creates a loader that reads the folder whenever a model is loaded.
   *
   * @throws IllegalArgumentException if there is no such folder
   */
  public static OnnxFolder of(Path folder) {
    if (!Files.isDirectory(folder)) {
      throw new IllegalArgumentException("folder must be a directory, was " + folder);
    }
    return new OnnxFolder(folder);
  }

  @Override
  public Model<Tensors, Tensors> load(String name, String version) throws IOException {
    Path file = files(name).get(version);
    if (file == null) {
      throw new NoSuchFileException(folder.toString(), null, "no model " + name + " " + version);
    }
    return OnnxModel.open(file).withHalfOutputs();
  }

  @Override
  public long bytes(String name, String version) {
    try {
      Path file = files(name).get(version);
      return file == null ? 0 : WeightFiles.totalBytes(file);
    } catch (IOException e) {
      throw new UncheckedIOException("cannot list " + folder, e);
    }
  }

  /** The versions in ascending order; the highest number is the default. */
  @Override
  public List<String> versions(String name) throws IOException {
    return List.copyOf(files(name).keySet());
  }

  private Map<String, Path> files(String name) throws IOException {
    Map<String, Path> files = new TreeMap<>(VERSIONS);
    for (Path entry : entries(folder)) {
      String entryName = entry.getFileName().toString();
      if (entryName.equals(name + ".onnx") && Files.isRegularFile(entry)) {
        files.putIfAbsent("1", entry);
      } else if (entryName.equals(name) && Files.isDirectory(entry)) {
        for (Path version : entries(entry)) {
          String versionName = version.getFileName().toString();
          // Hidden folders hold uploads in progress.
          if (!versionName.startsWith(".") && Files.isRegularFile(version.resolve("model.onnx"))) {
            files.put(versionName, version.resolve("model.onnx"));
          }
        }
      }
    }
    return files;
  }

  private static List<Path> entries(Path directory) throws IOException {
    try (Stream<Path> entries = Files.list(directory)) {
      return entries.toList();
    }
  }
}
