package io.quorate.kafka;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

class FutureCompletionQueueTest {
  private final Queue<Runnable> callbacks = new ArrayDeque<>();
  private final Queue<Runnable> pausing = new ArrayDeque<>();
  private final List<Integer> completed = new ArrayList<>();

  private void completeThree(FutureCompletionQueue completions) {
    for (int i = 0; i < 3; i++) {
      CompletableFuture<Integer> future = new CompletableFuture<>();
      future.thenAccept(completed::add);
      completions.complete(future, i, null);
    }
  }

  @Test
  void quick_answers_are_passed_on_without_a_pause() {
    FutureCompletionQueue completions = new FutureCompletionQueue(callbacks::add, pausing::add);
    completions.answeredAfter(TimeUnit.MILLISECONDS.toNanos(10));

    completeThree(completions);
    callbacks.remove().run();

    assertThat(pausing).isEmpty();
    assertThat(completed).containsExactly(0, 1, 2);
  }

  @Test
  void answers_from_a_backlog_are_gathered_and_run_as_callbacks() {
    FutureCompletionQueue completions = new FutureCompletionQueue(callbacks::add, pausing::add);
    completions.answeredAfter(TimeUnit.MILLISECONDS.toNanos(100));

    completeThree(completions);
    pausing.remove().run();

    assertThat(pausing).isEmpty();
    assertThat(completed).isEmpty();
    callbacks.remove().run();
    assertThat(completed).containsExactly(0, 1, 2);
    // The task that would take over from a blocked action waits for the next pause.
    assertThat(callbacks).isEmpty();
    assertThat(pausing).hasSize(1);
  }

  @Test
  void futures_complete_even_after_the_environment_has_closed() {
    Executor closed =
        task -> {
          throw new RejectedExecutionException();
        };
    FutureCompletionQueue completions = new FutureCompletionQueue(closed, closed);
    completions.answeredAfter(TimeUnit.MILLISECONDS.toNanos(100));

    completeThree(completions);

    assertThat(completed).containsExactly(0, 1, 2);
  }
}
