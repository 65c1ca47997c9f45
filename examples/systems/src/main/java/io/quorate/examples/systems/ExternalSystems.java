package io.quorate.examples.systems;

import io.quorate.core.Environment;
import io.quorate.core.EnvironmentOptions;
import io.quorate.core.NodeId;
import io.quorate.core.pubsub.MessageBus;
import io.quorate.replication.quorum.KeyValue;
import io.quorate.resilience.SecondLevel;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;

/** Runs the service on Cassandra, Redis, Kafka, GeoDNS and ONNX Runtime. */
final class ExternalSystems implements BackingSystems {
  private final Environment environment =
      Environment.real(EnvironmentOptions.of(NodeId.of("local"), "recommender"));
  private final RedisRecommendationCache redis;
  private final KafkaModelBus kafka;
  private final CassandraProfileStore cassandra;

  /** Starts the servers on loopback, with their data below {@code directory}. */
  ExternalSystems(Path directory) throws Exception {
    redis = new RedisRecommendationCache(directory);
    kafka = new KafkaModelBus(environment, directory);
    cassandra = new CassandraProfileStore(directory);
  }

  @Override
  public KeyValue<String, String> profiles() {
    return cassandra.profiles();
  }

  @Override
  public Optional<SecondLevel<String, RecommendedPages>> shared() {
    return Optional.of(redis.level());
  }

  @Override
  public MessageBus bus() {
    return kafka.bus();
  }

  @Override
  public Replica replica(String name, RecommendationModel model) {
    return new OnnxRecommender(name, model);
  }

  @Override
  public RegionSelector door(List<RegionService> regions) {
    try {
      return new DnsRegionSelector(regions);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  @Override
  public List<Part> servers() {
    return List.of(redis.server, kafka.server, cassandra.server);
  }

  @Override
  public void close() {
    cassandra.close();
    kafka.close();
    redis.close();
    environment.close();
  }
}
