package io.quorate.redis;

import io.lettuce.core.ClientOptions;
import io.lettuce.core.ClientOptions.DisconnectedBehavior;
import io.lettuce.core.RedisClient;
import io.lettuce.core.api.StatefulRedisConnection;
import io.lettuce.core.codec.ByteArrayCodec;
import io.lettuce.core.codec.RedisCodec;
import io.lettuce.core.codec.StringCodec;
import io.quorate.servers.TestServer;
import java.io.File;
import java.net.InetAddress;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Assumptions;

/** A real Redis server for this test, and a client for it. */
final class RedisServer implements AutoCloseable {
  private static final String PROGRAM = "redis-server";

  private final TestServer process;
  private final RedisClient client;

  private RedisServer(TestServer process) {
    this.process = process;
    this.client = RedisClient.create(address());
    client.setOptions(
        ClientOptions.builder().disconnectedBehavior(DisconnectedBehavior.REJECT_COMMANDS).build());
  }

  /** Starts a server; skips the test if Redis is not installed. */
  static RedisServer start(String... settings) throws Exception {
    boolean installed =
        Arrays.stream(System.getenv("PATH").split(File.pathSeparator))
            .anyMatch(folder -> Files.isExecutable(Path.of(folder, PROGRAM)));
    Assumptions.assumeTrue(installed, PROGRAM + " is not installed");
    return new RedisServer(
        TestServer.start(
            "redis",
            Path.of("target", "redis"),
            port -> new Socket(InetAddress.getLoopbackAddress(), port).close(),
            settings));
  }

  TestServer process() {
    return process;
  }

  String address() {
    return "redis://127.0.0.1:" + process.port();
  }

  StatefulRedisConnection<String, byte[]> connect() {
    return client.connect(RedisCodec.of(StringCodec.UTF8, ByteArrayCodec.INSTANCE));
  }

  /** Suspends the server until {@link #resume}. */
  void pause() throws Exception {
    process.pause();
  }

  void resume() throws Exception {
    process.resume();
  }

  void kill() {
    process.kill();
  }

  @Override
  public void close() {
    kill();
    client.shutdown(0, 5, TimeUnit.SECONDS);
  }
}
