package io.quorate.redis;

import io.lettuce.core.SetArgs;
import io.lettuce.core.api.StatefulRedisConnection;
import io.lettuce.core.api.async.RedisAsyncCommands;
import io.quorate.servers.Comparison;
import java.time.Duration;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Semaphore;
import java.util.function.IntFunction;
import org.junit.jupiter.api.Test;

/**
 * Compares the adapter with the bare client, in turns in one run: {@code mvn -Padapters -pl
 * resilience/adapters/redis -am test -Dtest=RedisCost -Dsurefire.failIfNoSpecifiedTests=false}.
 */
class RedisCost {
  private static final int OPERATIONS = 20_000;
  private static final int IN_FLIGHT = 128;
  private static final Duration LIFE = Duration.ofHours(1);

  @Test
  void writes_and_reads_a_second() throws Exception {
    try (RedisServer server = RedisServer.start()) {
      StatefulRedisConnection<String, byte[]> connection = server.connect();
      RedisAsyncCommands<String, byte[]> bare = connection.async();
      RedisLevel<byte[]> level = new RedisLevel<>(connection, "p:", bytes -> bytes, bytes -> bytes);
      byte[] value = new byte[100];
      Comparison comparison = new Comparison(server.process(), OPERATIONS);
      comparison.print(
          "puts",
          turn(i -> bare.set("p:k" + i, value, SetArgs.Builder.px(LIFE))),
          turn(i -> level.put("k" + i, value, LIFE)));
      // The cache computes the age of a value from its remaining time.
      comparison.print(
          "gets, bare sends GET and PTTL",
          turn(i -> bare.get("p:k" + i).thenCombine(bare.pttl("p:k" + i), (found, left) -> found)),
          turn(i -> level.get("k" + i)));
      comparison.print(
          "gets, bare sends GET", turn(i -> bare.get("p:k" + i)), turn(i -> level.get("k" + i)));
    }
  }

  private static Comparison.Turn turn(IntFunction<CompletionStage<?>> operation) {
    return () -> {
      Semaphore room = new Semaphore(IN_FLIGHT);
      for (int i = 0; i < OPERATIONS; i++) {
        room.acquire();
        operation.apply(i).whenComplete((done, failure) -> room.release());
      }
      room.acquire(IN_FLIGHT);
    };
  }
}
