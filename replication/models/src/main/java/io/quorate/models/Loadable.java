package io.quorate.models;

import io.quorate.resilience.serving.Model;
import io.quorate.resilience.serving.ModelServer;
import java.nio.file.NoSuchFileException;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/** The versions whose files are ready, as the model server's loader. Thread-safe. */
final class Loadable<I, O> implements ModelServer.Loader<I, O> {
  private final ModelRegistry.Loader<I, O> loader;
  private final Map<String, ModelFiles> versions = new ConcurrentHashMap<>();

  Loadable(ModelRegistry.Loader<I, O> loader) {
    this.loader = loader;
  }

  void add(ModelFiles files) {
    versions.put(files.name() + "/" + files.version(), files);
  }

  void remove(String name, String version) {
    versions.remove(name + "/" + version);
  }

  @Override
  public Model<I, O> load(String name, String version) throws Exception {
    ModelFiles files = versions.get(name + "/" + version);
    if (files == null) {
      throw new NoSuchFileException(name + "/" + version, null, "the version is not in use");
    }
    return loader.load(files);
  }

  @Override
  public long bytes(String name, String version) {
    ModelFiles files = versions.get(name + "/" + version);
    return files == null ? 0 : files.bytes();
  }
}
