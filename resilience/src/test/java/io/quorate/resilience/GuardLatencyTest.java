package io.quorate.resilience;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.withinPercentage;

import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;

class GuardLatencyTest {
  private final AtomicLong nanos = new AtomicLong(TimeUnit.DAYS.toNanos(1));
  private final Guard guard = Guard.named("prices").clock(nanos::get).build();

  private long takeMillis(long millis) {
    return nanos.addAndGet(TimeUnit.MILLISECONDS.toNanos(millis));
  }

  private double sample(String name) {
    return guard.samples().get(List.of("resilience_guard_" + name + "_total", "name", "prices"));
  }

  private double slowerThan(String goal) {
    return guard
        .samples()
        .get(List.of("resilience_guard_timed_slow_total", "name", "prices", "over", goal));
  }

  @Test
  void rare_calls_are_all_timed_until_their_answer() {
    guard.call(() -> takeMillis(50));
    CompletableFuture<String> answer = new CompletableFuture<>();
    guard.callAsync(attempt -> answer);
    takeMillis(450);
    answer.complete("done");

    assertThat(sample("timed")).isEqualTo(2);
    assertThat(sample("timed_seconds")).isEqualTo(0.5);
    assertThat(List.of(slowerThan("10ms"), slowerThan("100ms"), slowerThan("1000ms")))
        .containsExactly(2.0, 1.0, 0.0);
  }

  @Test
  void a_sample_of_frequent_calls_stands_for_all_of_them() {
    for (int i = 0; i < 1_000_000; i++) {
      guard.call(() -> nanos.addAndGet(1_000));
    }

    // The standard deviation is 0.8 %.
    assertThat(sample("timed")).isCloseTo(1_000_000, withinPercentage(10));
    assertThat(sample("timed_seconds") / sample("timed")).isCloseTo(1e-6, withinPercentage(1));
  }
}
