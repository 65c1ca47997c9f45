package io.quorate.resilience;

import static io.quorate.resilience.Breakers.MILLI;
import static io.quorate.resilience.Breakers.SECOND;
import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.resilience.MapLevel.Mode;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * A cache with a second level. Fresh for 60 s, revalidated until 120 s, stale until 600 s; the
 * cache waits up to 50 ms for the second level.
 */
@Tag("slow")
class SecondLevelTest {
  private final VirtualTime time = new VirtualTime();
  private final MapLevel level = new MapLevel(new ConcurrentHashMap<>(), time);
  private final List<CompletableFuture<String>> loads = new ArrayList<>();
  private final StaleCache<String, String> cache = cache(1000);

  private StaleCache<String, String> cache(int maxEntries) {
    StaleCache.Options options =
        StaleCache.Options.of(Duration.ofSeconds(60), Duration.ofSeconds(600));
    return StaleCache.<String, String>with(options.withMaxEntries(maxEntries), key -> next())
        .secondLevel(level, Duration.ofMillis(50))
        .time(time, time)
        .build();
  }

  private CompletableFuture<String> next() {
    loads.add(new CompletableFuture<>());
    return loads.get(loads.size() - 1);
  }

  @Test
  void what_another_process_has_loaded_is_not_loaded_again() {
    cache.value("k");
    loads.get(0).complete("v");
    StaleCache<String, String> another = cache(1000);

    assertThat(another.value("k")).isCompletedWithValue("v");

    assertThat(loads).hasSize(1);
    assertThat(level.asked).containsExactly("get k", "put k=v", "get k");
  }

  @Test
  void a_value_is_as_old_as_it_is_wherever_it_was_loaded() {
    cache.put("k", "old");
    time.advance(50 * SECOND);
    StaleCache<String, String> another = cache(1000);
    assertThat(another.value("k")).isCompletedWithValue("old");

    time.advance(11 * SECOND);
    assertThat(another.value("k")).as("61 s old, served while it is renewed").isDone();
    assertThat(loads).hasSize(1);
    loads.get(0).complete("new");

    assertThat(another.value("k")).isCompletedWithValue("new");
    assertThat(cache(1000).value("k")).isCompletedWithValue("new");
  }

  @Test
  void an_old_value_from_there_is_the_answer_only_if_the_load_fails() {
    cache.put("k", "old");
    time.advance(300 * SECOND);
    StaleCache<String, String> another = cache(1000);

    CompletableFuture<String> asked = another.value("k");
    assertThat(asked).isNotDone();
    loads.get(0).completeExceptionally(new IOException("down"));

    assertThat(asked).isCompletedWithValue("old");
    time.advance(301 * SECOND);
    CompletableFuture<String> tooLate = another.value("k");
    loads.get(1).completeExceptionally(new IOException("down"));
    assertThat(tooLate).isCompletedExceptionally();
  }

  @Test
  void a_second_level_that_hangs_costs_its_bound_and_after_many_calls_nothing() {
    level.mode = Mode.HANGS;
    for (int i = 0; i < 20; i++) {
      CompletableFuture<String> asked = cache.value("k" + i);
      cache.value("k" + i);
      time.advance(50 * MILLI - 1);
      assertThat(loads).hasSize(i);
      time.advance(1);
      assertThat(loads).as("one load for all who ask").hasSize(i + 1);
      loads.get(i).complete("v");
      assertThat(asked).isCompletedWithValue("v");
      assertThat(cache.value("k" + i)).as("memory never waits").isCompletedWithValue("v");
    }

    cache.value("next");

    assertThat(loads).as("not asked any more").hasSize(21);
  }

  @Test
  void a_second_level_that_fails_throws_or_returns_nothing_is_an_empty_one() {
    level.mode = Mode.FAILS;
    CompletableFuture<String> asked = cache.value("k");
    loads.get(0).complete("v");
    assertThat(asked).isCompletedWithValue("v");

    SecondLevel<String, String> broken =
        new SecondLevel<>() {
          @Override
          public CompletableFuture<java.util.Optional<Held<String>>> get(String key) {
            return key.isEmpty() ? null : CompletableFuture.completedFuture(null);
          }

          @Override
          public CompletableFuture<?> put(String key, String value, Duration timeToLive) {
            throw new IllegalStateException("thrown, not failed");
          }

          @Override
          public CompletableFuture<?> invalidate(String key) {
            return null;
          }
        };
    StaleCache<String, String> cache =
        StaleCache.<String, String>with(
                StaleCache.Options.of(Duration.ofSeconds(60), Duration.ofSeconds(600)),
                CompletableFuture::completedFuture)
            .secondLevel(broken, Duration.ofMillis(50))
            .time(time, time)
            .build();

    assertThat(cache.value("")).isCompletedWithValue("");
    assertThat(cache.value("k")).isCompletedWithValue("k");
    assertThat(cache.invalidateAsync("k")).isCompletedExceptionally();
  }

  @Test
  void what_was_invalidated_is_not_found_there_even_while_it_cannot_be_reached() {
    cache.put("k", "old");
    level.mode = Mode.FAILS;

    assertThat(cache.invalidateAsync("k")).isCompletedExceptionally();
    level.mode = Mode.WELL;
    assertThat(level.shared).as("still there").containsKey("k");
    CompletableFuture<String> asked = cache.value("k");
    assertThat(loads).hasSize(1);
    loads.get(0).complete("new");

    assertThat(asked).isCompletedWithValue("new");
    assertThat(cache(1000).value("k")).isCompletedWithValue("new");
  }

  @Test
  void an_invalidation_that_failed_is_tried_until_it_succeeds() {
    cache.put("k", "old");
    level.mode = Mode.FAILS;
    cache.invalidate("k");
    time.advance(SECOND);
    time.advance(2 * SECOND);
    assertThat(level.asked)
        .containsExactly("put k=old", "invalidate k", "invalidate k", "invalidate k");

    level.mode = Mode.WELL;
    time.advance(4 * SECOND);

    assertThat(level.shared).isEmpty();
    assertThat(time.pendingCount()).isZero();
    cache.value("k");
    assertThat(level.asked).endsWith("get k");
  }

  @Test
  void changes_of_a_key_arrive_in_their_order_and_the_latest_of_those_that_wait_alone() {
    level.mode = Mode.HANGS;
    cache.put("k", "1");
    cache.put("k", "2");
    CompletableFuture<Void> forgotten = cache.invalidateAsync("k");
    cache.put("k", "3");
    assertThat(level.asked).containsExactly("put k=1");

    level.mode = Mode.WELL;
    level.hanging.forEach(Runnable::run);

    assertThat(level.asked).containsExactly("put k=1", "put k=3");
    assertThat(forgotten).isCompleted();
    assertThat(level.shared.get("k").value()).isEqualTo("3");
  }

  @Test
  void a_load_that_was_begun_before_an_invalidation_is_kept_nowhere() {
    CompletableFuture<String> before = cache.value("k");
    cache.invalidate("k");
    loads.get(0).complete("old");

    assertThat(before).isCompletedWithValue("old");
    assertThat(level.shared).isEmpty();
    cache.value("k");
    assertThat(loads).hasSize(2);
  }

  @Test
  void an_answer_that_was_on_its_way_during_an_invalidation_is_not_kept() {
    cache.put("k", "old");
    StaleCache<String, String> another = cache(1000);
    level.mode = Mode.HANGS;
    CompletableFuture<String> before = another.value("k");
    Runnable answer = level.hanging.remove(0);
    level.mode = Mode.WELL;

    another.invalidate("k");
    answer.run();

    assertThat(before).isDone();
    CompletableFuture<String> after = another.value("k");
    loads.get(loads.size() - 1).complete("new");
    assertThat(after).isCompletedWithValue("new");
  }

  @Test
  void too_many_failed_changes_are_bounded_and_the_level_is_not_believed_meanwhile() {
    StaleCache<String, String> small = cache(10);
    cache.put("k", "old");
    level.mode = Mode.FAILS;
    for (int i = 0; i < 102_000; i++) {
      small.invalidate("x" + i);
    }
    small.invalidate("k");
    level.mode = Mode.WELL;

    small.value("k");
    assertThat(loads).as("loaded, not found there").hasSize(1);
    assertThat(small.measuredAs("c").figures())
        .filteredOn(figure -> figure.name().endsWith("doubtful"))
        .singleElement()
        .satisfies(figure -> assertThat(figure.read()).isLessThanOrEqualTo(101_000));
  }

  @Test
  void a_cleared_cache_ignores_what_the_second_level_holds_from_before() {
    cache.put("k", "old");
    time.advance(1);

    cache.invalidateAll();
    cache.value("k");
    assertThat(loads).hasSize(1);
    time.advance(1);
    loads.get(0).complete("new");

    assertThat(cache.value("k")).isCompletedWithValue("new");
    assertThat(cache(10).value("k")).as("another process").isCompletedWithValue("new");
  }

  @Test
  void loads_during_an_outage_do_not_disable_the_level_afterwards() {
    level.mode = Mode.FAILS;
    for (int i = 0; i < 3000; i++) {
      cache.value("x" + i);
      loads.get(i).complete("v");
    }
    assertThat(level.asked.stream().filter(call -> call.startsWith("put"))).hasSize(1000);
    level.mode = Mode.WELL;
    cache(1000).put("k", "shared");
    time.advance(40 * SECOND);

    assertThat(cache.value("k")).isCompletedWithValue("shared");
  }

  @Test
  void a_burst_of_invalidations_reaches_a_level_that_is_slow() {
    for (int i = 0; i < 5000; i++) {
      cache.put("x" + i, "old");
    }
    cache(1000).put("k", "shared");
    level.mode = Mode.HANGS;
    for (int i = 0; i < 5000; i++) {
      cache.invalidate("x" + i);
    }
    level.mode = Mode.WELL;
    level.hanging.forEach(Runnable::run);

    assertThat(level.shared).containsOnlyKeys("k");
    assertThat(cache.value("k")).isCompletedWithValue("shared");
  }
}
