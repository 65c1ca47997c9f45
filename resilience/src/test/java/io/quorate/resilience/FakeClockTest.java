package io.quorate.resilience;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

/** Tests the clock of the test kit, as tests of applications use it. */
class FakeClockTest {
  private final FakeClock clock = new FakeClock();

  @Test
  void a_test_moves_time_and_sees_what_the_guard_does_meanwhile() {
    Guard guard =
        Guard.named("ranker")
            .time(clock, clock)
            .timeout(Duration.ofSeconds(1))
            .breaker(CircuitBreakerOptions.defaults().withCountWindow(4, 4))
            .build();
    List<CompletableFuture<String>> calls = new ArrayList<>();
    for (int i = 0; i < 4; i++) {
      calls.add(guard.callAsync(attempt -> new CompletableFuture<>()));
    }

    clock.advance(Duration.ofMillis(999));
    assertThat(calls).noneMatch(CompletableFuture::isDone);
    clock.advance(Duration.ofMillis(1));

    assertThat(calls).allMatch(CompletableFuture::isCompletedExceptionally);
    assertThat(guard.breaker().orElseThrow().state()).isEqualTo(CircuitBreaker.State.OPEN);
    clock.advance(Duration.ofSeconds(3));
    assertThat(guard.breaker().orElseThrow().state()).isEqualTo(CircuitBreaker.State.HALF_OPEN);
  }

  @Test
  void pauses_of_synchronous_calls_take_no_time() {
    Guard guard =
        Guard.named("ranker")
            .time(clock, clock)
            .retry(Retry.idempotent(3).withBackoff(Backoff.fixed(Duration.ofMinutes(1))))
            .build();

    assertThatThrownBy(() ->
            guard.run(() -> {
              throw new IOException("down");
            }))
        .isInstanceOf(IOException.class);

    assertThat(clock.getAsLong()).isEqualTo(Duration.ofMinutes(2).toNanos());
    assertThat(clock.pendingTasks()).isZero();
  }

  @Test
  void a_wait_for_nothing_fails_instead_of_hanging() {
    assertThatThrownBy(() -> clock.await(new CompletableFuture<>()))
        .isInstanceOf(IllegalStateException.class);
    assertThatThrownBy(() -> clock.advance(Duration.ofMillis(-1))).hasMessageContaining("duration");
  }

  @Test
  void a_task_with_the_longest_delay_does_not_run_early() {
    clock.advance(Duration.ofSeconds(1));
    clock.schedule(Long.MAX_VALUE, () -> {});

    clock.advance(Duration.ofDays(365));

    assertThat(clock.pendingTasks()).isOne();
  }
}
