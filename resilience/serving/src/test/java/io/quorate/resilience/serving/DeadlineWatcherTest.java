package io.quorate.resilience.serving;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.resilience.Deadline;
import io.quorate.resilience.Timer;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class DeadlineWatcherTest {
  private final EventTime time = new EventTime();
  private final List<Long> expiredAt = new ArrayList<>();
  private int scheduled;
  private final DeadlineWatcher watcher =
      new DeadlineWatcher(
          new Timer() {
            @Override
            public Runnable schedule(long delayNanos, Runnable task) {
              scheduled++;
              return time.schedule(delayNanos, task);
            }

            @Override
            public Executor executor() {
              return time.executor();
            }
          });

  private CompletableFuture<Void> watch(long millis) {
    CompletableFuture<Void> answer = new CompletableFuture<>();
    watcher.watch(
        Deadline.afterNanos(millis * 1_000_000, time),
        answer,
        () -> expiredAt.add(time.getAsLong()));
    return answer;
  }

  @ParameterizedTest
  @ValueSource(longs = {0, 5, 20, 21, 99, 105, 60_000})
  void a_request_expires_exactly_at_its_deadline_unless_it_has_ended(long millis) {
    watch(millis);
    watch(millis).complete(null);
    time.pass(100);

    assertThat(expiredAt).containsExactly(millis * 1_000_000);
    assertThat(scheduled).isLessThan(13);
  }

  @Test
  void ten_thousand_quick_requests_share_a_few_tasks_of_the_timer() {
    for (int i = 0; i < 10_000; i++) {
      CompletableFuture<Void> answer = watch(90);
      time.schedule(15_000_000, () -> answer.complete(null));
      time.pass(1e-5);
    }
    time.pass(1);

    assertThat(expiredAt).isEmpty();
    assertThat(scheduled).isLessThan(15);
  }
}
