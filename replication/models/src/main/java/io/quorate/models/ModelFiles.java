package io.quorate.models;

import io.quorate.core.storage.Storage;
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
}
