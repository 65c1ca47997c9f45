package io.quorate.resilience;

import static io.quorate.resilience.Breakers.MILLI;
import static io.quorate.resilience.Breakers.SECOND;
import static io.quorate.resilience.CircuitBreaker.State.OPEN;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

/** A call with retries counts once for the breaker, however it ends. */
class BreakerWithRetriesTest {
  private static final Retry RETRY =
      Retry.idempotent(3).withBackoff(Backoff.fixed(Duration.ofMillis(10)));

  private final VirtualTime time = new VirtualTime();
  private final CircuitBreaker breaker = Breakers.of(CircuitBreakerOptions.defaults(), time);

  private Guard.Builder guard() {
    return Guard.named("g").time(time, time).seed(1).breaker(breaker).retry(RETRY);
  }

  private static String fail() throws IOException {
    throw new IOException("connection refused");
  }

  private static CompletableFuture<String> failed(Attempt attempt) {
    return CompletableFuture.failedFuture(new IOException("connection refused"));
  }

  private void assertCounted(int calls, int failures) {
    assertThat(breaker.stats().calls()).isEqualTo(calls);
    assertThat(breaker.stats().failures()).isEqualTo(failures);
  }

  @Test
  void a_call_that_its_caller_ends_with_a_timeout_has_failed() {
    guard()
        .build()
        .callAsync(attempt -> new CompletableFuture<>())
        .completeExceptionally(new TimeoutException());

    assertCounted(1, 1);
  }

  @Test
  void a_call_that_its_caller_ends_between_two_attempts_has_failed() {
    guard()
        .build()
        .callAsync(BreakerWithRetriesTest::failed)
        .completeExceptionally(new TimeoutException());

    assertCounted(1, 1);
  }

  @Test
  void a_call_whose_retry_is_refused_by_a_limit_has_failed() {
    Guard guard = guard().limit(RateLimiter.of("quota", 1, Duration.ofSeconds(1), 1, time)).build();

    assertThatThrownBy(() -> guard.call(BreakerWithRetriesTest::fail))
        .isInstanceOf(IOException.class);
    assertCounted(1, 1);

    time.advance(SECOND);
    guard.callAsync(BreakerWithRetriesTest::failed);
    time.advance(SECOND);
    assertCounted(2, 2);
  }

  @Test
  void a_call_whose_retry_succeeds_is_one_success() {
    guard()
        .build()
        .callAsync(attempt ->
            attempt.number() == 1 ? failed(attempt) : CompletableFuture.completedFuture("x"));
    time.advance(SECOND);

    assertCounted(1, 0);
  }

  @Test
  void a_probe_whose_retry_finds_all_places_taken_opens_the_breaker_again() {
    Breakers.fail(breaker, 20);
    time.advance(SECOND);
    Guard guard = guard().build();

    guard.callAsync(BreakerWithRetriesTest::failed);
    for (int i = 0; i < 3; i++) {
      guard.callAsync(attempt -> new CompletableFuture<>());
    }
    time.advance(10 * MILLI);

    assertThat(breaker.state()).isEqualTo(OPEN);
  }

  @Test
  void the_predicate_of_a_retry_is_asked_once_for_each_failure() {
    AtomicInteger asked = new AtomicInteger();
    Guard guard = guard().retry(RETRY.withOnly(failure -> asked.incrementAndGet() > 0)).build();

    assertThatThrownBy(() -> guard.call(BreakerWithRetriesTest::fail))
        .isInstanceOf(IOException.class);

    assertThat(asked).hasValue(2);
    assertCounted(1, 1);
  }

  @Test
  void the_pause_before_a_refused_retry_does_not_make_a_call_slow() {
    breaker.setOptions(CircuitBreakerOptions.defaults().withSlowCalls(Duration.ofMillis(5), 50));
    Guard guard = guard().limit(RateLimiter.of("quota", 1, Duration.ofSeconds(1), 1, time)).build();

    guard.callAsync(BreakerWithRetriesTest::failed);
    time.advance(SECOND);

    assertCounted(1, 1);
    assertThat(breaker.stats().slowCalls()).isZero();
  }

  @Test
  void nested_calls_that_need_more_probes_than_there_are_do_not_keep_the_breaker_open() {
    Guard guard = guard().build();
    for (boolean isAsync : new boolean[] {false, true}) {
      while (breaker.state() != OPEN) {
        guard.call(
            () -> {
              throw new IllegalStateException();
            },
            failure -> "");
      }
      time.advance(3 * SECOND);

      for (int i = 0; i < 5; i++) {
        if (isAsync) {
          nestedAsync(guard, 4);
        } else {
          guard.call(() -> nested(guard, 3), failure -> "");
        }
      }

      assertThat(breaker.state()).isEqualTo(CircuitBreaker.State.CLOSED);
    }
  }

  private static String nested(Guard guard, int depth) {
    return depth == 0 ? "answer" : guard.call(() -> nested(guard, depth - 1));
  }

  private static CompletableFuture<String> nestedAsync(Guard guard, int depth) {
    return depth == 0
        ? CompletableFuture.completedFuture("answer")
        : guard.callAsync(attempt -> nestedAsync(guard, depth - 1));
  }
}
