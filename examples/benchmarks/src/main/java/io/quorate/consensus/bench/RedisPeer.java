package io.quorate.consensus.bench;

import io.github.bucket4j.Bucket;
import io.github.bucket4j.BucketConfiguration;
import io.github.bucket4j.distributed.proxy.optimization.Optimizations;
import io.github.bucket4j.redis.lettuce.Bucket4jLettuce;
import io.lettuce.core.RedisClient;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.function.BooleanSupplier;
import java.util.stream.IntStream;
import org.redisson.Redisson;
import org.redisson.api.RLock;
import org.redisson.api.RedissonClient;
import org.redisson.config.Config;

/** Limits and locks on one Redis server, which forces each write to the disk. */
final class RedisPeer implements AutoCloseable {
  private final Process server;
  private final RedisClient lettuce;
  private final RedissonClient redisson;

  RedisPeer(Path directory) throws IOException, InterruptedException {
    Files.createDirectories(directory);
    int port = InstalledServerLauncher.freePort();
    server =
        InstalledServerLauncher.start(
            directory,
            List.of(
                "redis-server",
                "--bind",
                "127.0.0.1",
                "--port",
                "" + port,
                "--appendonly",
                "yes",
                "--appendfsync",
                "always"),
            port);
    lettuce = RedisClient.create("redis://127.0.0.1:" + port);
    Config config = new Config();
    config.useSingleServer().setAddress("redis://127.0.0.1:" + port);
    redisson = Redisson.create(config);
  }

  /** A limit that is never reached. Requests that wait at the same time share a command. */
  BooleanSupplier limit() {
    BucketConfiguration configuration =
        BucketConfiguration.builder()
            .addLimit(
                limit ->
                    limit
                        .capacity(1_000_000_000)
                        .refillGreedy(1_000_000_000, Duration.ofSeconds(1)))
            .build();
    Bucket bucket =
        Bucket4jLettuce.casBasedBuilder(lettuce)
            .build()
            .builder()
            .withOptimization(Optimizations.batching())
            .build("calls".getBytes(StandardCharsets.UTF_8), () -> configuration);
    return () -> bucket.tryConsume(1);
  }

  Load.Operation locks(int count) {
    List<RLock> locks =
        IntStream.range(0, count).mapToObj(i -> redisson.getLock("lock-" + i)).toList();
    return slot ->
        locks
            .get(slot)
            .lockAsync(slot)
            .thenCompose(held -> locks.get(slot).unlockAsync(slot))
            .toCompletableFuture();
  }

  @Override
  public void close() throws InterruptedException {
    redisson.shutdown();
    lettuce.shutdown();
    server.destroy();
    server.waitFor();
  }
}
