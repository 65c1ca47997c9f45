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
 * A cluster of one real node with the default name. It has released version 7 of the model {@code
 * ranker}, and published a version 8 with another weight.
 */
public abstract class ServedCluster extends Setting {
  protected final ModelRegistry.Loader<Double, Double> loader =
      files -> {
        double weight = Double.parseDouble(Files.readString(files.path()));
        return inputs -> inputs.stream().map(x -> weight * x).toList();
      };
  protected final Cluster cluster;
  protected final ModelRegistry<Double, Double> models;
  private final Path directory;

  protected ServedCluster() {
    try {
      directory = Files.createTempDirectory("served");
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    cluster = Cluster.open(ClusterOptions.of("a", "a=127.0.0.1:0").withDirectory(directory));
    models = ModelRegistry.open(cluster, loader);
    cluster.ready().join();
    models.publish("ranker", "7", filesOf("2.5")).join();
    models.release("ranker", "7").join();
    models.publish("ranker", "8", filesOf("3.0")).join();
  }

  private static Map<String, ShardSource> filesOf(String weight) {
    return Map.of("ranker.txt", ShardSource.of(Codec.STRING.encode(weight)));
  }

  @Override
  public void after() throws IOException {
    cluster.close();
    TemporaryDirectory.delete(directory);
  }
}
