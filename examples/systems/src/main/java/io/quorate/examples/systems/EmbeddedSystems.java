package io.quorate.examples.systems;

import static io.quorate.core.Blocking.await;

import io.quorate.core.Environment;
import io.quorate.core.EnvironmentOptions;
import io.quorate.core.NodeId;
import io.quorate.core.codec.Codec;
import io.quorate.core.pubsub.Broker;
import io.quorate.core.pubsub.BusOptions;
import io.quorate.core.pubsub.MessageBus;
import io.quorate.core.pubsub.TopicKind;
import io.quorate.core.pubsub.TopicOptions;
import io.quorate.replication.eventual.EventualOptions;
import io.quorate.replication.eventual.EventualStore;
import io.quorate.replication.quorum.KeyValue;
import io.quorate.resilience.SecondLevel;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

/** Runs the whole service in this process, with this library only. */
final class EmbeddedSystems implements BackingSystems {
  private static final NodeId SELF = NodeId.of("local");

  private final Environment environment;
  private final KeyValue<String, String> profiles;
  private final Broker broker;
  private final MessageBus bus;

  /** Stores the profiles below {@code directory}. */
  EmbeddedSystems(Path directory) {
    environment =
        Environment.real(EnvironmentOptions.of(SELF, "recommender").withDataDirectory(directory));
    profiles =
        await(
            EventualStore.open(
                environment,
                List.of(SELF),
                Codec.STRING,
                Codec.STRING,
                EventualOptions.in("profiles")));
    broker = Broker.openInMemory(environment, "recommender");
    bus = MessageBus.open(environment, broker, BusOptions.defaults());
    await(bus.create(MODELS, TopicOptions.of(TopicKind.DURABLE).withPartitions(1).asCompacted()));
  }

  @Override
  public KeyValue<String, String> profiles() {
    return profiles;
  }

  @Override
  public Optional<SecondLevel<String, RecommendedPages>> shared() {
    return Optional.empty();
  }

  @Override
  public MessageBus bus() {
    return bus;
  }

  @Override
  public Replica replica(String name, RecommendationModel first) {
    return new Replica() {
      private volatile RecommendationModel model = first;

      @Override
      public CompletableFuture<float[]> scores(float[] visited) {
        RecommendationModel current = model;
        return current == null
            ? CompletableFuture.failedFuture(new IllegalStateException(name + " is down"))
            : CompletableFuture.completedFuture(current.scores(visited));
      }

      @Override
      public CompletableFuture<?> load(RecommendationModel next) {
        model = model == null ? null : next;
        return CompletableFuture.completedFuture(null);
      }

      @Override
      public void close() {
        model = null;
      }
    };
  }

  @Override
  public RegionSelector door(List<RegionService> regions) {
    return new NearestRegionSelector(regions);
  }

  @Override
  public List<Part> servers() {
    return List.of();
  }

  @Override
  public void close() {
    bus.close();
    broker.close();
    profiles.close();
    environment.close();
  }
}
