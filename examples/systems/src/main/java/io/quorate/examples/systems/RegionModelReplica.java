package io.quorate.examples.systems;

import static io.quorate.core.Blocking.await;

import io.quorate.examples.systems.BackingSystems.Replica;
import java.util.concurrent.CompletableFuture;

/** A replica of the model in a region, which can be killed and restarted. */
final class RegionModelReplica implements BackingSystems.Part {
  private final String name;
  private final BackingSystems systems;
  private volatile Replica replica;
  private volatile RecommendationModel model;

  RegionModelReplica(String name, BackingSystems systems) {
    this.name = name;
    this.systems = systems;
  }

  void start(RecommendationModel model) {
    this.model = model;
    replica = systems.replica(name, model);
  }

  CompletableFuture<float[]> scores(float[] visited) {
    return replica.scores(visited);
  }

  /** Waits until the replica uses {@code next}; a stopped replica loads it at its restart. */
  void load(RecommendationModel next) {
    model = next;
    await(replica.load(next).exceptionally(dead -> null));
  }

  @Override
  public String name() {
    return name;
  }

  @Override
  public void kill() {
    replica.close();
  }

  @Override
  public void restart() {
    start(model);
  }
}
