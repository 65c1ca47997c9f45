package io.quorate.resilience;

import static io.quorate.resilience.Breakers.SECOND;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.time.Duration;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Fresh for 60 s, revalidated until 120 s, stale until 600 s. */
class StaleCacheTest {
  private final VirtualTime time = new VirtualTime();
  private final StaleCache.Options options =
      StaleCache.Options.of(Duration.ofSeconds(60), Duration.ofSeconds(600));
  private final List<CompletableFuture<String>> loads = new ArrayList<>();
  private final StaleCache<String, String> cache = cache(options, key -> next());

  private StaleCache<String, String> cache(
      StaleCache.Options options, Function<String, CompletionStage<String>> loader) {
    return StaleCache.create(options, loader, time, time);
  }

  private CompletableFuture<String> next() {
    loads.add(new CompletableFuture<>());
    return loads.get(loads.size() - 1);
  }

  private void loaded(String value) {
    CompletableFuture<String> asked = cache.value("k");
    loads.get(loads.size() - 1).complete(value);
    assertThat(asked).isCompletedWithValue(value);
  }

  private void failLast() {
    loads.get(loads.size() - 1).completeExceptionally(new IOException("down"));
  }

  @Test
  void a_key_is_loaded_once_however_many_ask() {
    List<CompletableFuture<String>> asked = new ArrayList<>();
    for (int i = 0; i < 100; i++) {
      asked.add(cache.value("k"));
    }
    asked.get(0).cancel(true);
    assertThat(loads).hasSize(1);

    loads.get(0).complete("v");

    assertThat(asked.subList(1, 100))
        .allSatisfy(each -> assertThat(each).isCompletedWithValue("v"));
    assertThat(cache.value("k")).isCompletedWithValue("v");
    assertThat(cache.stats()).isEqualTo(new StaleCache.Stats(1, 0, 1, 0));
  }

  @Test
  void a_load_that_takes_too_long_fails_with_the_name_of_the_option() {
    CompletableFuture<String> late = cache.value("k");
    time.advance(10 * SECOND);
    assertThat(late).failsWithin(Duration.ZERO).withThrowableThat()
        .withMessageContaining("loadTimeout");

    StaleCache<String, String> patient =
        cache(options.withLoadTimeout(Duration.ofSeconds(30)), key -> next());
    CompletableFuture<String> asked = patient.value("k");
    time.advance(20 * SECOND);
    loads.get(1).complete("report");
    assertThat(asked).isCompletedWithValue("report");
  }

  @Test
  void an_old_value_is_served_while_one_load_renews_it() {
    loaded("old");
    time.advance(61 * SECOND);
    for (int i = 0; i < 100; i++) {
      assertThat(cache.value("k")).isCompletedWithValue("old");
    }
    assertThat(loads).hasSize(2);

    loads.get(1).complete("new");

    assertThat(cache.value("k")).isCompletedWithValue("new");
  }

  @Test
  void on_error_a_value_is_served_up_to_its_stale_age_and_never_after() {
    loaded("old");
    time.advance(599 * SECOND);
    CompletableFuture<String> asked = cache.value("k");
    assertThat(asked).as("too old to be served before the load is tried").isNotDone();
    failLast();
    assertThat(asked).isCompletedWithValue("old");

    time.advance(2 * SECOND);
    CompletableFuture<String> tooLate = cache.value("k");
    failLast();

    assertThat(tooLate).isCompletedExceptionally();
    assertThatThrownBy(tooLate::join).hasRootCauseInstanceOf(IOException.class);
  }

  @Test
  void a_value_that_grows_too_old_during_the_load_is_not_served() {
    loaded("old");
    time.advance(595 * SECOND);
    CompletableFuture<String> asked = cache.value("k");
    time.advance(6 * SECOND);

    failLast();

    assertThat(asked).isCompletedExceptionally();
  }

  @Test
  void a_failure_is_remembered_for_its_pause() {
    CompletableFuture<String> first = cache.value("k");
    failLast();
    assertThat(first).isCompletedExceptionally();
    time.advance(SECOND - 1);
    for (int i = 0; i < 100; i++) {
      assertThat(cache.value("k")).isCompletedExceptionally();
    }
    assertThat(loads).hasSize(1);

    time.advance(1);
    CompletableFuture<String> again = cache.value("k");
    loads.get(1).complete("up");

    assertThat(again).isCompletedWithValue("up");
  }

  @Test
  void the_pause_after_failed_refreshes_doubles_to_its_cap_and_a_success_resets_it() {
    StaleCache<String, String> failing =
        cache(
            options.withRevalidate(Duration.ofSeconds(600)),
            key -> CompletableFuture.failedFuture(new IOException()));
    failing.put("k", "old");
    time.advance(61 * SECOND);
    List<Long> loadedAt = new ArrayList<>();
    long loadsBefore = 0;
    for (int second = 0; second < 30; second++) {
      assertThat(failing.value("k")).isCompletedWithValue("old");
      if (failing.stats().loads() > loadsBefore) {
        loadsBefore = failing.stats().loads();
        loadedAt.add((long) second);
      }
      time.advance(SECOND);
    }

    assertThat(loadedAt).containsExactly(0L, 1L, 3L, 7L, 12L, 17L, 22L, 27L);
  }

  @Test
  void a_load_that_never_ends_fails_in_time_and_is_cancelled() {
    CompletableFuture<String> asked = cache.value("k");

    time.advance(10 * SECOND);

    assertThatThrownBy(asked::join).hasRootCauseInstanceOf(TimedOutException.class);
    assertThat(loads.get(0)).isCancelled();
    time.advance(SECOND);
    CompletableFuture<String> again = cache.value("k");
    loads.get(1).complete("v");
    assertThat(again).isCompletedWithValue("v");
    assertThat(time.pendingCount()).isZero();
  }

  @Test
  void a_loader_that_throws_or_returns_null_is_a_failed_load() {
    List<Function<String, CompletionStage<String>>> loaders =
        List.of(
            key -> null,
            key -> CompletableFuture.completedFuture(null),
            key -> {
              throw new IllegalStateException();
            },
            key -> {
              throw new AssertionError();
            });
    for (Function<String, CompletionStage<String>> loader : loaders) {
      StaleCache<String, String> broken = cache(options, loader);

      assertThat(broken.value("k")).isCompletedExceptionally();
      assertThat(broken.stats().loadFailures()).isEqualTo(1);
    }
  }

  @Test
  void it_is_bounded_and_drops_what_came_first() {
    StaleCache<String, String> small =
        cache(options.withMaxEntries(3), CompletableFuture::completedFuture);
    for (String key : List.of("a", "b", "c", "d")) {
      small.value(key);
    }
    small.value("d");
    assertThat(small.stats().loads()).isEqualTo(4);
    small.value("a");
    assertThat(small.stats().loads()).isEqualTo(5);
    for (int i = 0; i < 1000; i++) {
      small.invalidate("d");
      small.put("d", "again");
    }
    assertThat(small.value("d")).isCompletedWithValue("again");
    assertThat(small.value("c")).isCompletedWithValue("c");
    assertThat(small.stats().loads()).isEqualTo(5);
  }

  @Test
  void neither_failures_nor_loads_under_way_keep_other_keys_from_being_loaded() {
    StaleCache<String, String> small =
        cache(
            options.withMaxEntries(3),
            key ->
                key.startsWith("dead")
                    ? CompletableFuture.failedFuture(new IOException())
                    : key.startsWith("slow") ? next() : CompletableFuture.completedFuture(key));
    for (int i = 0; i < 2000; i++) {
      assertThat(small.value("dead" + i)).isCompletedExceptionally();
    }
    assertThat(small.value("good")).isCompletedWithValue("good");

    List<CompletableFuture<String>> asked = new ArrayList<>();
    for (int i = 0; i < 2000; i++) {
      asked.add(small.value("slow" + i));
    }
    loads.forEach(load -> load.complete("slow"));

    assertThat(asked).allSatisfy(each -> assertThat(each).isCompletedWithValue("slow"));
    assertThat(small.value("another")).isCompletedWithValue("another");
  }

  @Test
  void a_loader_that_finds_nothing_any_more_ends_the_value() {
    loaded("50 % off");
    time.advance(61 * SECOND);
    assertThat(cache.value("k")).as("while it is loaded anew").isCompletedWithValue("50 % off");
    loads.get(1).complete(null);

    assertThat(cache.value("k")).isCompletedExceptionally();
    assertThatThrownBy(() -> cache.fallback("k").recover(new IOException("down")))
        .hasMessage("down");
    time.advance(SECOND);
    loaded("30 % off");
    time.advance(300 * SECOND);
    CompletableFuture<String> asked = cache.value("k");
    loads.get(3).complete(null);
    assertThat(asked).as("too old to be served before the load").isCompletedExceptionally();
  }

  @Test
  void a_cleared_cache_loads_everything_anew() {
    loaded("old");
    CompletableFuture<String> before = cache.value("under way");

    cache.invalidateAll();
    loads.get(1).complete("loaded before");

    assertThat(before).isCompletedWithValue("loaded before");
    assertThat(cache.value("k")).isNotDone();
    assertThat(cache.value("under way")).isNotDone();
    assertThat(loads).hasSize(4);
  }

  @Test
  void values_loaded_together_are_loaded_anew_one_by_one() {
    StaleCache<String, String> spread =
        cache(options.withSpread(0.5), CompletableFuture::completedFuture);
    List<Long> loadsPerSecond = new ArrayList<>();
    for (int second = 0; second < 60; second++) {
      long before = spread.stats().loads();
      for (int key = 0; key < 1000; key++) {
        spread.value("key " + key);
      }
      loadsPerSecond.add(spread.stats().loads() - before);
      time.advance(SECOND);
    }

    assertThat(loadsPerSecond.get(0)).isEqualTo(1000);
    assertThat(loadsPerSecond.subList(1, 30)).containsOnly(0L);
    assertThat(loadsPerSecond.subList(1, 60)).allSatisfy(each -> assertThat(each).isLessThan(100));
    assertThat(spread.stats().loads()).isGreaterThan(1800);
  }

  @Test
  void hot_keys_outlive_a_scan() {
    StaleCache<String, String> small =
        cache(options.withMaxEntries(100), CompletableFuture::completedFuture);
    small.value("hot");
    for (int i = 0; i < 10_000; i++) {
      small.value("scanned " + i);
      small.value("hot");
    }

    assertThat(small.stats().loads()).isEqualTo(10_001);
  }

  @Test
  void a_crawler_that_asks_for_unknown_ids_does_not_evict_the_known_users() {
    StaleCache<String, Optional<String>> users =
        StaleCache.create(
            options.withMaxEntries(1000),
            id ->
                CompletableFuture.completedFuture(
                    id.startsWith("user") ? Optional.of("profile") : Optional.empty()),
            time,
            time);
    for (int i = 0; i < 1000; i++) {
      users.value("user " + i % 500);
    }

    for (int i = 0; i < 100_000; i++) {
      users.value("unknown " + i);
      if (i % 20 == 0) {
        users.value("user " + i / 20 % 500);
      }
    }

    assertThat(users.stats().loads()).as("each user was loaded once").isEqualTo(100_500);
  }

  @Test
  void the_users_of_today_replace_those_of_yesterday() {
    StaleCache<String, String> users =
        cache(options.withMaxEntries(1000), CompletableFuture::completedFuture);
    for (int i = 0; i < 10_000; i++) {
      users.value("yesterday " + i % 800);
    }
    for (int i = 0; i < 10_000; i++) {
      users.value("today " + i % 800);
    }

    assertThat(users.stats().loads()).isLessThan(800 + 4 * 800);
  }

  @Test
  void any_concurrent_map_is_a_store_and_the_cache_is_a_fallback() throws Exception {
    ConcurrentHashMap<String, StaleCache.Entry<String>> store = new ConcurrentHashMap<>();
    StaleCache<String, String> plugged =
        StaleCache.create(options, CompletableFuture::completedFuture, store, time, time);
    plugged.value("k");
    assertThat(store.get("k")).isEqualTo(new StaleCache.Entry<>("k", 0));

    assertThat(plugged.fallback("k").recover(new IOException())).isEqualTo("k");
    time.advance(601 * SECOND);
    assertThatThrownBy(() -> plugged.fallback("k").recover(new IOException("first")))
        .hasMessage("first");
  }

  @Test
  void after_the_clock_has_stepped_back_values_are_served_and_loaded_anew() {
    time.jumpTo(3600 * SECOND);
    loaded("old");
    time.jumpTo(0);

    assertThat(cache.value("k")).isCompletedWithValue("old");
    assertThat(loads).hasSize(2);
    failLast();
    time.jumpTo(-3600 * SECOND);
    assertThat(cache.value("k")).isCompletedWithValue("old");
    assertThat(loads).as("a step back does not prolong the pause").hasSize(3);
  }

  @Test
  void options_that_make_no_sense_are_refused() {
    Duration minute = Duration.ofMinutes(1);
    assertThatThrownBy(() -> StaleCache.Options.of(ChronoUnit.FOREVER.getDuration(), minute))
        .hasMessageContaining("fresh must be above zero and at most 365 days");
    assertThatThrownBy(() -> StaleCache.Options.of(Duration.ZERO, minute))
        .hasMessageContaining("fresh");
    assertThatThrownBy(() -> StaleCache.Options.of(minute, Duration.ofSeconds(1)))
        .hasMessageContaining("must be at least");
    assertThatThrownBy(() -> options.withRevalidate(Duration.ofSeconds(-1)))
        .hasMessageContaining("revalidate");
    assertThatThrownBy(() -> options.withMaxEntries(0)).hasMessageContaining("maxEntries");
    assertThatThrownBy(() -> options.withSpread(1)).hasMessageContaining("spread");
  }

  @Test
  void a_loader_that_hangs_does_not_hold_callers_that_have_an_old_value() throws Exception {
    CompletableFuture<String> interrupted = new CompletableFuture<>();
    long[] nowNanos = {0};
    StaleCache<String, String> real =
        StaleCache.<String, String>with(
                new StaleCache.Options(
                    Duration.ofSeconds(60),
                    Duration.ofSeconds(120),
                    Duration.ofSeconds(600),
                    Duration.ofMillis(10),
                    Duration.ofSeconds(1),
                    Duration.ofSeconds(1),
                    10),
                key -> {
                  try {
                    new CountDownLatch(1).await();
                  } catch (InterruptedException e) {
                    interrupted.complete("interrupted");
                  }
                  return CompletableFuture.failedFuture(new IOException());
                })
            .clock(() -> nowNanos[0])
            .build();
    real.put("k", "old");

    // On a busy machine a load may time out before its thread has started, and is then skipped.
    for (int second = 61; second < 120 && !interrupted.isDone(); second += 2) {
      nowNanos[0] = second * SECOND;
      assertThat(real.value("k")).isCompletedWithValue("old");
      interrupted.copy().completeOnTimeout("", 1, TimeUnit.SECONDS).get();
    }

    assertThat(interrupted).isCompletedWithValue("interrupted");
  }

  @Test
  @Timeout(60)
  void a_loader_that_hangs_fails_in_time_for_all_who_wait() throws Exception {
    StaleCache.Options options =
        new StaleCache.Options(
            Duration.ofMinutes(1),
            Duration.ofMinutes(1),
            Duration.ofHours(1),
            Duration.ofMillis(50),
            Duration.ofMillis(1),
            Duration.ofMillis(1),
            100);
    CompletableFuture<String> never = new CompletableFuture<>();
    StaleCache<String, String> cache =
        StaleCache.create(options, key -> CompletableFuture.completedFuture(wait(never)));

    CompletableFuture<String> first = CompletableFuture.supplyAsync(() -> cache.value("k").join());

    assertThatThrownBy(() -> cache.value("k").join()).hasCauseInstanceOf(TimedOutException.class);
    assertThatThrownBy(first::join).hasRootCauseInstanceOf(TimedOutException.class);
  }

  private static String wait(CompletableFuture<String> future) {
    try {
      return future.get();
    } catch (InterruptedException | ExecutionException e) {
      throw new IllegalStateException(e);
    }
  }

  @Test
  void an_interrupt_of_the_caller_that_loads_does_not_fail_other_callers() {
    List<StaleCache<String, String>> self = new ArrayList<>();
    List<CompletableFuture<String>> others = new ArrayList<>();
    self.add(
        cache(
            options,
            key -> {
              if (!others.isEmpty()) {
                return CompletableFuture.completedFuture("value");
              }
              others.add(self.get(0).value(key));
              throw new IllegalStateException(new InterruptedException());
            }));

    CompletableFuture<String> interrupted = self.get(0).value("key");

    assertThat(interrupted).isCompletedExceptionally();
    assertThat(others.get(0)).isCompletedWithValue("value");
    assertThat(self.get(0).value("key")).isCompletedWithValue("value");
  }

  @Test
  void a_reload_that_never_gets_a_thread_fails_in_time() {
    Timer withoutThreads =
        new Timer() {
          @Override
          public Runnable schedule(long delayNanos, Runnable task) {
            return time.schedule(delayNanos, task);
          }

          @Override
          public Executor executor() {
            return dropped -> {};
          }
        };
    StaleCache<String, String> stuck =
        StaleCache.create(options, CompletableFuture::completedFuture, time, withoutThreads);
    stuck.put("key", "old");
    time.advance(61 * SECOND);
    assertThat(stuck.value("key")).isCompletedWithValue("old");

    time.advance(600 * SECOND);

    assertThat(stuck.value("key")).isCompletedWithValue("key");
  }
}
