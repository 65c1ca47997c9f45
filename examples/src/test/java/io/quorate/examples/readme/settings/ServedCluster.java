package io.quorate.examples.readme.settings;

import io.quorate.core.codec.Codec;
import io.quorate.models.ModelRegistry;
import io.quorate.replication.checkpoint.ShardSource;
import java.util.Map;

/** A cluster of one real node that has released the model {@code ranker}. */
public abstract class ServedCluster extends OneNodeCluster {
  protected ServedCluster() {
    ModelRegistry<Double, Double> models = ModelRegistry.open(cluster, files -> inputs -> inputs);
    cluster.ready().join();
    models
        .publish("ranker", "7", Map.of("ranker.txt", ShardSource.of(Codec.STRING.encode("2.5"))))
        .join();
    models.release("ranker", "7").join();
  }
}
