package io.quorate.onnx;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;

class ArenaShrinkSchedulerTest {
  private static final long SECOND = 1_000_000_000L;

  private final TreeMap<Long, Runnable> tasks = new TreeMap<>();
  private final List<Long> shrunkSeconds = new ArrayList<>();
  private long nowNanos;
  private boolean isBusy;
  private final ArenaShrinkScheduler scheduler =
      new ArenaShrinkScheduler(() -> nowNanos, this::schedule, this::shrink);

  private Runnable schedule(long delayNanos, Runnable task) {
    tasks.put(nowNanos + delayNanos, task);
    return () -> tasks.values().remove(task);
  }

  private boolean shrink(long waitNanos) {
    shrunkSeconds.add(nowNanos / SECOND);
    return !isBusy;
  }

  /** Computes one row of that many elements each second; none for 0. */
  private void run(int seconds, long elements) {
    for (int i = 0; i < seconds; i++) {
      if (elements > 0) {
        scheduler.afterRun(elements, 1, nowNanos);
      }
      nowNanos += SECOND;
      while (!tasks.isEmpty() && tasks.firstKey() <= nowNanos) {
        tasks.pollFirstEntry().getValue().run();
      }
    }
  }

  @Test
  void steady_traffic_keeps_its_memory_and_an_idle_model_returns_it() {
    run(30, 1_000);
    run(30, 600);
    run(30, 0);
    assertThat(shrunkSeconds).containsExactly(0L, 64L);
    assertThat(tasks).isEmpty();
  }

  @Test
  void long_rows_return_their_memory_while_short_ones_keep_coming() {
    run(10, 100);
    run(3, 100_000);
    run(30, 100);
    assertThat(shrunkSeconds).containsOnly(0L, 10L, 17L);
  }

  @Test
  void a_shrink_beside_a_running_computation_is_repeated() {
    isBusy = true;
    run(1, 100);
    run(6, 0);
    isBusy = false;
    run(30, 0);
    assertThat(shrunkSeconds).containsExactly(0L, 5L, 10L);
  }
}
