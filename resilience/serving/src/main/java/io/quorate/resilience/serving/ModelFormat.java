package io.quorate.resilience.serving;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/**
 * A file format of models, for a {@link ModelFolder}. Its methods must be thread-safe, and may
 * block.
 *
 * @param <I> the type of inputs
 * @param <O> the type of answers
 * @since 0.5.0
 */
public interface ModelFormat<I, O> {
  /** The end of a file's name, such as {@code .onnx}. */
  String suffix();

  /** The files to open in the folder of a version; empty if it has none of this format. */
  default List<Path> filesIn(Path version) throws IOException {
    Path file = version.resolve("model" + suffix());
    return Files.isRegularFile(file) ? List.of(file) : List.of();
  }

  /** Further files that belong to {@code file} if they exist. A change to one causes a reload. */
  default List<Path> companionsOf(Path file) {
    return List.of();
  }

  /** An estimate of the memory that the model of these files will occupy; 0 if unknown. */
  long bytes(List<Path> files) throws IOException;

  /** Opens one version of the model {@code name}, from at least one file. */
  Model<I, O> open(String name, List<Path> files) throws IOException;
}
