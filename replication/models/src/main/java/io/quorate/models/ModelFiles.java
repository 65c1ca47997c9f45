package io.quorate.models;

import io.quorate.core.storage.Storage;
import io.quorate.replication.training.Weights;
import java.io.BufferedInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.List;
import java.util.SortedMap;

/** The verified files of one version on this node's disk. They stay until the model is closed. */
public final class ModelFiles {
  private final Storage storage;
  private final String directory;
  private final String name;
  private final String version;
  private final List<String> names;
  private final long bytes;

  ModelFiles(
      Storage storage,
      String directory,
      String name,
      String version,
      SortedMap<String, Long> sizes) {
    this.storage = storage;
    this.directory = directory;
    this.name = name;
    this.version = version;
    this.names = List.copyOf(sizes.keySet());
    this.bytes = sizes.values().stream().mapToLong(size -> size).sum();
  }

  /** The name of the model. */
  public String name() {
    return name;
  }

  public String version() {
    return version;
  }

  /** The paths of the files within their folder, sorted. */
  public List<String> names() {
    return names;
  }

  /** The size of all files, which stands for the memory of a model that does not state it. */
  long bytes() {
    return bytes;
  }

  /**
   * The folder that has the files.
   *
   * @throws IllegalStateException on a simulated node; use {@link #open} there
   */
  public Path folder() {
    return storage
        .locate(directory)
        .orElseThrow(() -> new IllegalStateException("the node's files are not in a real folder"));
  }

  /** The file of a version that has only one; otherwise the {@link #folder}. */
  public Path path() {
    return names.size() == 1 ? folder().resolve(names.get(0)) : folder();
  }

  /**
   * Opens one of the files.
   *
   * @throws NoSuchFileException if {@code file} is not among the {@link #names}
   */
  public InputStream open(String file) throws IOException {
    if (!names.contains(file)) {
      throw new NoSuchFileException(
          file, null, "version " + version + " of " + name + " has " + names);
    }
    return StorageStreams.read(storage, directory + "/" + file);
  }

  /**
   * Reads the tensors of a version that has one safetensors file, or one index of such files. An
   * index needs a real {@link #folder}.
   *
   * @throws IOException if the version has no such file or several, or the file is damaged
   * @since 0.2.0
   */
  public Weights weights() throws IOException {
    List<String> indexes = endingWith(".safetensors.index.json");
    if (indexes.size() == 1) {
      return Weights.read(folder().resolve(indexes.get(0)));
    }
    List<String> files = endingWith(".safetensors");
    if (files.size() != 1) {
      throw new IOException(
          "version "
              + version
              + " of "
              + name
              + " must have one .safetensors file or one index, has "
              + names);
    }
    try (InputStream in = new BufferedInputStream(open(files.get(0)))) {
      return Weights.read(in);
    }
  }

  private List<String> endingWith(String suffix) {
    return names.stream().filter(file -> file.endsWith(suffix)).toList();
  }
}
