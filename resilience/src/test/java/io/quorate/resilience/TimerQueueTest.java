package io.quorate.resilience;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class TimerQueueTest {
  private final TimerQueue queue = new TimerQueue();
  private final List<String> ran = new ArrayList<>();

  private void runDue(long nowNanos) {
    for (Runnable task = queue.pollDue(nowNanos); task != null; task = queue.pollDue(nowNanos)) {
      task.run();
    }
  }

  @ParameterizedTest
  @ValueSource(longs = {0, Long.MAX_VALUE - 15})
  void tasks_run_in_order_and_never_early_even_if_the_clock_wraps_around(long now) {
    queue.add(now, Long.MAX_VALUE, () -> ran.add("never"));
    queue.add(now, 20, () -> ran.add("second"));
    queue.add(now, 20, () -> ran.add("third"));
    queue.add(now, 10, () -> ran.add("first"));
    queue.remove(queue.add(now, 5, () -> ran.add("cancelled")));
    assertThat(queue.delayNanos(now, 100)).isEqualTo(10);

    runDue(now + 19);
    assertThat(ran).containsExactly("first");
    runDue(now + 20);

    assertThat(ran).containsExactly("first", "second", "third");
    assertThat(queue.delayNanos(now + 20, 100)).isEqualTo(100);
  }
}
