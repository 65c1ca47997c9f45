package io.quorate.core.lifecycle;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayDeque;
import java.util.Queue;
import java.util.concurrent.RejectedExecutionException;
import org.junit.jupiter.api.Test;

class LoopWakeupTest {
  private final Queue<Runnable> loop = new ArrayDeque<>();

  @Test
  void a_task_runs_once_for_all_who_ask_before_it_begins_and_again_for_who_asks_meanwhile() {
    int[] runs = {0};
    LoopWakeup[] again = new LoopWakeup[1];
    again[0] =
        new LoopWakeup(
            loop::add,
            () -> {
              if (runs[0]++ == 0) {
                again[0].wake();
              }
            });

    assertThat(again[0].wake()).isTrue();
    assertThat(again[0].wake()).isTrue();
    assertThat(loop).hasSize(1);
    loop.remove().run();

    assertThat(loop).hasSize(1);
    loop.remove().run();
    assertThat(runs[0]).isEqualTo(2);
    assertThat(loop).isEmpty();
  }

  @Test
  void a_loop_that_has_ended_is_told_each_time() {
    LoopWakeup ended =
        new LoopWakeup(
            task -> {
              throw new RejectedExecutionException();
            },
            () -> {});

    assertThat(ended.wake()).isFalse();
    assertThat(ended.wake()).isFalse();
  }
}
