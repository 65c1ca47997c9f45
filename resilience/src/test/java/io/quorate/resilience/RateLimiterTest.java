package io.quorate.resilience;

import static io.quorate.resilience.Breakers.MILLI;
import static io.quorate.resilience.Breakers.SECOND;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

/** Tests costs, changed rates and limits for each key. The basics are in {@link LimiterTest}. */
class RateLimiterTest {
  private final VirtualTime time = new VirtualTime();

  private int admittedIn(RateLimiter limiter, Duration length) {
    int admitted = 0;
    for (long i = 0; i < length.toMillis(); i++) {
      time.advance(MILLI);
      admitted += limiter.tryAcquire(time.getAsLong()) > 0 ? 1 : 0;
    }
    return admitted;
  }

  @Test
  void a_burst_that_was_not_given_follows_the_rate() {
    RateLimiterRegistry registry =
        RateLimiterRegistry.of("r", 10, Duration.ofSeconds(1), 1, 10, time);
    RateLimiter given = registry.limiter("given");
    given.setRate(1000, Duration.ofSeconds(1));
    RateLimiter derived = RateLimiter.perSecond("derived", 10);
    derived.setRate(1000, Duration.ofSeconds(1));

    long nowNanos = RealTime.clock().getAsLong();
    int atOnce = 0;
    while (derived.tryAcquire(nowNanos) > 0) {
      atOnce++;
    }

    assertThat(atOnce).isEqualTo(100);
    assertThat(given.tryAcquire(time.getAsLong())).isPositive();
    assertThat(given.tryAcquire(time.getAsLong())).as("a burst of 1 was asked for").isZero();
  }

  @Test
  void a_call_takes_as_many_permits_as_it_costs() {
    RateLimiter tokens = RateLimiter.of("tokens", 1000, Duration.ofSeconds(1), 2000, time);
    tokens.acquire(1_850);

    assertThatThrownBy(() -> tokens.acquire(1_850))
        .isInstanceOfSatisfying(
            RejectedException.LimitExceeded.class,
            refusal -> assertThat(refusal.retryAfter()).isEqualTo(Duration.ofMillis(1_700)))
        .hasMessageContaining("asked for 1850 at once");
    tokens.acquire(150);
    time.advance(1_850 * MILLI);
    tokens.acquire(1_850);

    assertThat(tokens.stats()).isEqualTo(new RateLimiter.Stats(3_850, 1));
  }

  @Test
  void a_wait_for_permits_on_a_virtual_clock_takes_no_time() throws InterruptedException {
    RateLimiter tokens = RateLimiter.of("tokens", 1000, Duration.ofSeconds(1), 1000, time);
    tokens.acquire(5_000);

    tokens.acquire(10, Duration.ofSeconds(30));

    assertThat(time.getAsLong()).isBetween(4 * SECOND, 5 * SECOND);
  }

  @Test
  void a_call_that_costs_more_than_the_burst_goes_through_and_later_ones_wait_for_it() {
    RateLimiter tokens = RateLimiter.of("tokens", 1000, Duration.ofSeconds(1), 100, time);
    time.advance(SECOND);
    tokens.acquire(5_000);

    assertThat(admittedIn(tokens, Duration.ofMillis(4_800))).isZero();
    assertThat(admittedIn(tokens, Duration.ofSeconds(10))).isBetween(9_900, 10_000);
    assertThatThrownBy(() -> tokens.acquire(0))
        .hasMessageContaining("permits")
        .hasMessageContaining("0");
  }

  @Test
  void a_costly_call_waits_for_its_permits() throws InterruptedException {
    RateLimiter tokens = RateLimiter.perSecond("tokens", 100_000, 100);
    tokens.acquire(1_000);

    tokens.acquire(1_000_000, Duration.ofMinutes(1));

    assertThatThrownBy(() -> tokens.acquire(1, Duration.ofNanos(1)))
        .isInstanceOf(RejectedException.LimitExceeded.class);
    assertThat(tokens.stats()).isEqualTo(new RateLimiter.Stats(1_001_000, 1));
  }

  @Test
  void one_tenant_does_not_use_up_the_limit_of_another() {
    RateLimiterRegistry tenants =
        RateLimiterRegistry.of("tenants", 10, Duration.ofSeconds(1), 10, 100, time);
    for (int i = 0; i < 10; i++) {
      tenants.limiter("a").acquire(1);
    }

    assertThatThrownBy(() -> tenants.limiter("a").acquire(1))
        .isInstanceOf(RejectedException.LimitExceeded.class);
    tenants.limiter("b").acquire(10);
  }

  @Test
  void a_flood_of_keys_neither_fills_the_memory_nor_lifts_a_limit() {
    RateLimiterRegistry users =
        RateLimiterRegistry.of("users", 1, Duration.ofSeconds(10), 1, 100, time);
    users.limiter("own rate").setRate(5, Duration.ofSeconds(1));
    for (int i = 0; i < 10_000; i++) {
      time.advance(SECOND);
      users.limiter("greedy").tryAcquire(time.getAsLong());
      users.limiter("user " + i).acquire(1);
    }

    assertThat(users.stats().size()).isEqualTo(100);
    assertThat(users.stats().overflows()).isZero();
    assertThat(users.limiter("greedy").stats().admitted()).isEqualTo(1_000);
    assertThat(users.limiter("own rate").toString()).contains("200 ms");
  }

  @Test
  void users_without_a_name_share_one_limiter() {
    RateLimiterRegistry users =
        RateLimiterRegistry.of("users", 1, Duration.ofSeconds(1), 1, 100, time);

    assertThat(users.limiter("")).isSameAs(users.limiter(" ")).isNotSameAs(users.limiter("a"));
  }

  @Test
  void the_rate_of_all_keys_changes_except_those_with_their_own() {
    RateLimiterRegistry users =
        RateLimiterRegistry.of("users", 1, Duration.ofSeconds(1), 1, 100, time);
    users.limiter("own rate").setRate(5, Duration.ofSeconds(1));
    users.limiter("old");

    users.setRate(10, Duration.ofSeconds(1));

    assertThat(users.limiter("old").toString()).contains("100 ms");
    assertThat(users.limiter("new").toString()).contains("100 ms");
    assertThat(users.limiter("own rate").toString()).contains("200 ms");
  }

  @Test
  void recent_calls_count_after_the_rate_has_changed() {
    RateLimiter limiter = RateLimiter.of("l", 10, Duration.ofSeconds(1), 10, time);
    for (int i = 0; i < 3; i++) {
      assertThat(limiter.tryAcquire(time.getAsLong())).isPositive();
    }

    limiter.setRate(5, Duration.ofSeconds(1));

    for (int i = 0; i < 7; i++) {
      assertThat(limiter.tryAcquire(time.getAsLong())).isPositive();
    }
    assertThat(limiter.tryAcquire(time.getAsLong())).as("the burst is 10").isZero();
  }

  @Test
  void a_low_rate_admits_the_calls_of_a_second_at_once() {
    RateLimiter limiter = RateLimiter.perSecond("user", 8);
    long nowNanos = RealTime.clock().getAsLong();
    int admitted = 0;
    while (limiter.tryAcquire(nowNanos) > 0) {
      admitted++;
    }

    assertThat(admitted).isEqualTo(8);
  }

  @Test
  void a_rate_of_a_few_nanoseconds_for_each_byte_is_exact() throws Exception {
    RateLimiter bytes = RateLimiter.of("upload", 600_000_000, Duration.ofSeconds(1), 60_000, time);
    long startNanos = time.getAsLong();

    for (int i = 0; i <= 10_000; i++) {
      bytes.acquire(60_000, Duration.ofSeconds(1));
    }

    assertThat(time.getAsLong() - startNanos).isBetween(SECOND - MILLI, SECOND + MILLI);
  }

  @Test
  void a_key_keeps_its_own_rate_although_the_common_rate_was_equal_for_a_while() {
    Duration second = Duration.ofSeconds(1);
    RateLimiterRegistry tenants = RateLimiterRegistry.of("tenants", 10, second, 1, 100, time);
    tenants.limiter("premium").setRate(100, second);
    tenants.limiter("former premium").setRate(100, second);
    tenants.limiter("former premium").setRate(10, second);

    tenants.setRate(100, second);
    tenants.setRate(20, second);

    assertThat(admittedIn(tenants.limiter("premium"), second)).isEqualTo(100);
    assertThat(admittedIn(tenants.limiter("former premium"), second)).isEqualTo(20);
  }

  @Test
  void a_cheap_call_is_served_as_soon_as_the_costly_call_before_it_stops_waiting() {
    RateLimiter tokens = RateLimiter.of("tokens", 1_000, Duration.ofSeconds(1), 1_000, time);
    tokens.acquire(1_000);
    CompletableFuture<Long> costly = tokens.queue().enter(1_000, 5 * SECOND, time, time);
    CompletableFuture<Long> cheap = tokens.queue().enter(1, 5 * SECOND, time, time);
    time.advance(100 * MILLI);

    costly.cancel(false);

    assertThat(cheap).isCompletedWithValue(1L);
  }

  @Test
  void a_burst_is_exact_at_a_high_rate_whatever_the_calls_cost() {
    for (int cost : new int[] {1, 100}) {
      RateLimiter rows = RateLimiter.of("rows", 300_000_000, Duration.ofSeconds(1), 3_000, time);
      for (int taken = 0; taken < 3_000; taken += cost) {
        rows.acquire(cost);
      }

      assertThatThrownBy(() -> rows.acquire(cost)).isInstanceOf(RejectedException.class);
    }
  }
}
