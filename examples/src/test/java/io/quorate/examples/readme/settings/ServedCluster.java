package io.quorate.examples.readme.settings;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.cluster.ClusterOptions;
import io.quorate.core.codec.Codec;
import io.quorate.examples.cli.TemporaryDirectory;
import io.quorate.examples.readme.Setting;
import io.quorate.models.ModelRegistry;
import io.quorate.replication.checkpoint.ShardSource;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;

/**
 * A cluster of one real node with the default name, which has released the model {@code ranker}.
 */
public abstract class ServedCluster extends Setting {
  protected final Cluster cluster;
  private final Path directory;

  protected ServedCluster() {
    try {
      directory = Files.createTempDirectory("served");
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    cluster = Cluster.open(ClusterOptions.of("a", "a=127.0.0.1:0").withDirectory(directory));
    ModelRegistry<Double, Double> models = ModelRegistry.open(cluster, files -> inputs -> inputs);
    cluster.ready().join();
    models
        .publish("ranker", "7", Map.of("ranker.txt", ShardSource.of(Codec.STRING.encode("2.5"))))
        .join();
    models.release("ranker", "7").join();
  }

  @Override
  public void after() throws IOException {
    cluster.close();
    TemporaryDirectory.delete(directory);
  }
}
