package io.quorate.examples.systems;

import io.lettuce.core.ClientOptions;
import io.lettuce.core.ClientOptions.DisconnectedBehavior;
import io.lettuce.core.RedisClient;
import io.lettuce.core.api.StatefulRedisConnection;
import io.lettuce.core.codec.ByteArrayCodec;
import io.lettuce.core.codec.RedisCodec;
import io.lettuce.core.codec.StringCodec;
import io.quorate.redis.RedisLevel;
import io.quorate.resilience.SecondLevel;
import java.net.InetAddress;
import java.net.Socket;
import java.nio.file.Path;

/** A Redis server for recommendations of both regions, without persistence. */
final class RedisRecommendationCache implements AutoCloseable {
  final ExternalServerProcess server;
  private final RedisClient client;
  private final StatefulRedisConnection<String, byte[]> connection;

  RedisRecommendationCache(Path directory) throws Exception {
    server =
        new ExternalServerProcess(
            "Redis", directory, port -> new Socket(InetAddress.getLoopbackAddress(), port).close());
    client = RedisClient.create("redis://127.0.0.1:" + server.port());
    client.setOptions(
        ClientOptions.builder().disconnectedBehavior(DisconnectedBehavior.REJECT_COMMANDS).build());
    connection = client.connect(RedisCodec.of(StringCodec.UTF8, ByteArrayCodec.INSTANCE));
  }

  SecondLevel<String, RecommendedPages> level() {
    return new RedisLevel<>(
        connection, "recommended:", RecommendedPages::encode, RecommendedPages::decode);
  }

  @Override
  public void close() {
    client.shutdown();
    server.close();
  }
}
