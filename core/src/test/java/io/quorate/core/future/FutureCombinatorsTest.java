package io.quorate.core.future;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.IndeterminateException;
import io.quorate.core.RefusedException;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

class FutureCombinatorsTest {
  private final CompletableFuture<String> step = new CompletableFuture<>();
  private final CompletableFuture<String> result = new CompletableFuture<>();
  private final RefusedException refused = new RefusedException("full");

  private static Throwable failureOf(CompletableFuture<?> future) {
    return future.handle((value, failure) -> failure).getNow(null);
  }

  @Test
  void a_pipe_passes_on_the_failure_without_its_wrapper() {
    FutureCombinators.pipe(step.thenApply(String::trim), result);
    step.completeExceptionally(refused);

    assertThat(failureOf(result)).isSameAs(refused);
  }

  @Test
  void a_failed_step_skips_the_next_one() {
    IndeterminateException unknown = new IndeterminateException("no answer");
    FutureCombinators.onSuccess(step.thenApply(String::trim), result, result::complete);
    step.completeExceptionally(unknown);

    assertThat(failureOf(result)).isSameAs(unknown);
  }

  @Test
  void an_exception_of_the_next_step_fails_the_result() {
    FutureCombinators.onSuccess(
        step,
        result,
        value -> {
          throw refused;
        });
    step.complete("a");

    assertThat(failureOf(result)).isSameAs(refused);
  }

  @Test
  void a_wait_for_several_futures_fails_only_after_the_last_has_ended() {
    CompletableFuture<Void> all = FutureCombinators.each(List.of(step, result), future -> future);
    step.completeExceptionally(refused);
    assertThat(all).isNotDone();

    result.complete("b");
    assertThat(FailureInspector.cause(failureOf(all))).isSameAs(refused);
  }

  @Test
  void values_keep_the_order_of_their_futures() {
    CompletableFuture<List<String>> values = FutureCombinators.values(List.of(step, result));
    result.complete("b");
    step.complete("a");

    assertThat(values).isCompletedWithValue(List.of("a", "b"));
  }

  @Test
  void a_failed_opening_is_reported_after_its_resources_are_released() {
    CompletableFuture<Void> released = new CompletableFuture<>();
    CompletableFuture<String> opened = FutureCombinators.endingOnFailure(step, () -> released);
    step.completeExceptionally(refused);
    assertThat(opened).isNotDone();

    released.complete(null);
    assertThat(failureOf(opened)).isSameAs(refused);
  }
}
