package io.quorate.redis;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.resilience.StaleCache;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

/** Failures of Redis do not affect callers of the cache. */
class RedisFaultTest {
  private final AtomicInteger loads = new AtomicInteger();

  /** A cache as another process would have it: its own memory, and the shared second level. */
  private StaleCache<String, String> cache(RedisServer server, Duration timeout) {
    return StaleCache.<String, String>with(
            StaleCache.Options.of(Duration.ofHours(1), Duration.ofHours(2)),
            key -> CompletableFuture.completedFuture(key + " loaded " + loads.incrementAndGet()))
        .secondLevel(RedisLevel.ofText(server.connect(), "test:"), timeout)
        .build();
  }

  private static String ask(StaleCache<String, String> cache, String key) throws Exception {
    return cache.value(key).get(1, TimeUnit.MINUTES);
  }

  @Test
  void one_load_serves_all_processes() throws Exception {
    try (RedisServer server = RedisServer.start()) {
      StaleCache<String, String> first = cache(server, Duration.ofMinutes(1));
      assertThat(ask(first, "a")).isEqualTo("a loaded 1");
      awaitStored(server, "a");
      assertThat(ask(cache(server, Duration.ofMinutes(1)), "a")).isEqualTo("a loaded 1");
    }
  }

  @Test
  void a_killed_server_counts_as_a_miss() throws Exception {
    try (RedisServer server = RedisServer.start()) {
      StaleCache<String, String> cache = cache(server, Duration.ofMinutes(1));
      assertThat(ask(cache, "a")).isEqualTo("a loaded 1");
      server.kill();
      assertThat(ask(cache, "a")).isEqualTo("a loaded 1");
      assertThat(ask(cache, "b")).isEqualTo("b loaded 2");
    }
  }

  @Test
  void a_server_that_hangs_costs_the_bound_and_no_more() throws Exception {
    try (RedisServer server = RedisServer.start()) {
      StaleCache<String, String> patient = cache(server, Duration.ofHours(1));
      StaleCache<String, String> cache = cache(server, Duration.ofMillis(20));
      server.pause();
      assertThat(ask(cache, "a")).isEqualTo("a loaded 1");
      // The control: a caller without the time-out still waits for the server.
      CompletableFuture<String> waiting = patient.value("a");
      assertThat(waiting).isNotDone();
      server.resume();
      assertThat(waiting.get(1, TimeUnit.MINUTES)).startsWith("a loaded");
    }
  }

  @Test
  void a_full_server_keeps_nothing_and_harms_nobody() throws Exception {
    try (RedisServer server = RedisServer.start("--maxmemory", "1")) {
      StaleCache<String, String> cache = cache(server, Duration.ofMinutes(1));
      assertThat(ask(cache, "a")).isEqualTo("a loaded 1");
      assertThat(ask(cache, "a")).isEqualTo("a loaded 1");
      assertThat(ask(cache(server, Duration.ofMinutes(1)), "a")).isEqualTo("a loaded 2");
    }
  }

  @Test
  void a_value_that_cannot_be_read_is_loaded_anew() throws Exception {
    try (RedisServer server = RedisServer.start()) {
      RedisLevel<Integer> numbers =
          new RedisLevel<>(
              server.connect(),
              "test:",
              number -> number.toString().getBytes(StandardCharsets.UTF_8),
              bytes -> Integer.valueOf(new String(bytes, StandardCharsets.UTF_8)));
      RedisLevel.ofText(server.connect(), "test:")
          .put("a", "no number", Duration.ofHours(1))
          .toCompletableFuture()
          .get(1, TimeUnit.MINUTES);
      assertThat(numbers.get("a").toCompletableFuture().get(1, TimeUnit.MINUTES)).isEmpty();
    }
  }

  private static void awaitStored(RedisServer server, String key) throws Exception {
    RedisLevel<String> level = RedisLevel.ofText(server.connect(), "test:");
    while (level.get(key).toCompletableFuture().get(1, TimeUnit.MINUTES).isEmpty()) {
      TimeUnit.MILLISECONDS.sleep(5);
    }
  }

  @Test
  void a_key_of_another_type_is_absent() throws Exception {
    try (RedisServer server = RedisServer.start()) {
      server.connect().sync().hset("test:a", "field", new byte[1]);
      RedisLevel<String> level = RedisLevel.ofText(server.connect(), "test:");

      assertThat(level.get("a").toCompletableFuture().get(1, TimeUnit.MINUTES)).isEmpty();
    }
  }

  @Test
  void a_value_from_a_cache_with_a_longer_life_is_not_taken_for_fresh() throws Exception {
    try (RedisServer server = RedisServer.start()) {
      RedisLevel.ofText(server.connect(), "test:")
          .put("a", "old", Duration.ofDays(1))
          .toCompletableFuture()
          .get(1, TimeUnit.MINUTES);

      assertThat(ask(cache(server, Duration.ofMinutes(1)), "a")).isEqualTo("a loaded 1");
    }
  }

  @Test
  void an_action_after_an_invalidation_may_wait_for_the_cache() throws Exception {
    try (RedisServer server = RedisServer.start()) {
      StaleCache<String, String> cache = cache(server, Duration.ofHours(1));
      server.pause();
      CompletableFuture<String> reloaded =
          cache.invalidateAsync("a").thenApply(done -> cache.value("a").join());
      server.resume();

      assertThat(reloaded.get(1, TimeUnit.MINUTES)).isEqualTo("a loaded 1");
    }
  }

  @Test
  void an_encoder_that_returns_null_stores_nothing() throws Exception {
    try (RedisServer server = RedisServer.start()) {
      RedisLevel<String> level =
          new RedisLevel<>(server.connect(), "test:", text -> null, bytes -> "");

      assertThatThrownBy(() -> level.put("a", "v", Duration.ofHours(1)))
          .hasMessage("encode returned null");
    }
  }

  @Test
  void a_key_that_has_no_form_in_utf_8_does_not_share_the_value_of_another() throws Exception {
    try (RedisServer server = RedisServer.start()) {
      RedisLevel<String> level = RedisLevel.ofText(server.connect(), "test:");
      String cutEmoji = "a\ud83d";
      level.put("a?", "right", Duration.ofHours(1));
      level.put(cutEmoji, "wrong", Duration.ofHours(1));
      level.invalidate(cutEmoji);

      assertThat(level.get(cutEmoji).toCompletableFuture().get()).isEmpty();
      assertThat(level.get("a?").toCompletableFuture().get().orElseThrow().value())
          .isEqualTo("right");
    }
  }
}
