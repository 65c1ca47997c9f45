package io.quorate.redis;

import io.lettuce.core.api.sync.RedisCommands;
import io.lettuce.core.cluster.RedisClusterClient;
import io.lettuce.core.cluster.SlotHash;
import io.lettuce.core.codec.ByteArrayCodec;
import io.lettuce.core.codec.RedisCodec;
import io.lettuce.core.codec.StringCodec;
import io.quorate.resilience.SecondLevel;
import io.quorate.resilience.SecondLevelConformance;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.io.TempDir;

/** Runs the suite through the client for clusters, against one server that has all slots. */
class RedisClusterConformanceTest extends SecondLevelConformance {
  private static RedisServer server;
  private static RedisClusterClient client;

  @BeforeAll
  static void start(@TempDir Path directory) throws Exception {
    int busPort;
    try (ServerSocket free = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
      busPort = free.getLocalPort();
    }
    server =
        RedisServer.start(
            "--cluster-enabled",
            "yes",
            "--cluster-port",
            "" + busPort,
            "--cluster-announce-ip",
            "127.0.0.1",
            "--dir",
            directory.toString());
    RedisCommands<String, byte[]> redis = server.connect().sync();
    redis.clusterAddSlots(IntStream.range(0, SlotHash.SLOT_COUNT).toArray());
    // Redis reports the end of its start only on request.
    while (!redis.clusterInfo().contains("cluster_state:ok")) {
      TimeUnit.MILLISECONDS.sleep(100);
    }
    client = RedisClusterClient.create(server.address());
  }

  @AfterAll
  static void stop() {
    if (client != null) {
      client.shutdown(0, 5, TimeUnit.SECONDS);
    }
    if (server != null) {
      server.close();
    }
  }

  @Override
  protected SecondLevel<String, String> connect() {
    return new RedisLevel<>(
        client.connect(RedisCodec.of(StringCodec.UTF8, ByteArrayCodec.INSTANCE)),
        "test:",
        text -> text.getBytes(StandardCharsets.UTF_8),
        bytes -> new String(bytes, StandardCharsets.UTF_8));
  }
}
