package io.quorate.resilience;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;

/** The time limit of an asynchronous attempt begins before its work is called. */
class AsyncTimeLimitTest {
  @Test
  void the_time_that_work_takes_to_return_its_stage_counts() {
    AtomicLong nowNanos = new AtomicLong();
    List<Long> delays = new ArrayList<>();
    Timer timer =
        (delayNanos, task) -> {
          delays.add(delayNanos);
          return () -> {};
        };
    Guard guard =
        Guard.named("a").timeout(Duration.ofNanos(100)).time(nowNanos::get, timer).build();

    CompletableFuture<String> call =
        guard.callAsync(attempt -> {
          nowNanos.addAndGet(70);
          return new CompletableFuture<>();
        });

    assertThat(call).isNotDone();
    assertThat(delays).containsExactly(30L);
  }
}
