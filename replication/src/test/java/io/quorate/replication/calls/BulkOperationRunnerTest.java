package io.quorate.replication.calls;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.core.IndeterminateException;
import io.quorate.core.RefusedException;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

class BulkOperationRunnerTest {
  private static final CompletableFuture<?> DONE = CompletableFuture.completedFuture(null);
  private static final CompletableFuture<?> REFUSED =
      CompletableFuture.failedFuture(new RefusedException("no quorum"));

  @Test
  void a_refusal_after_a_successful_write_is_indeterminate() {
    assertThatThrownBy(BulkOperationRunner.write(List.of(DONE, REFUSED), write -> write)::join)
        .hasCauseInstanceOf(IndeterminateException.class)
        .hasMessageContaining("no quorum");
  }

  @Test
  void a_refusal_before_an_unknown_outcome_is_indeterminate() {
    CompletableFuture<?> slow = new CompletableFuture<>();
    CompletableFuture<Void> all = BulkOperationRunner.write(List.of(slow, REFUSED), write -> write);
    slow.completeExceptionally(new IndeterminateException("no answer"));

    assertThatThrownBy(all::join).hasCauseInstanceOf(IndeterminateException.class);
  }

  @Test
  void reads_and_writes_without_any_effect_stay_refused() {
    assertThatThrownBy(BulkOperationRunner.write(List.of(REFUSED, DONE), write -> write)::join)
        .hasCauseInstanceOf(RefusedException.class);
    assertThatThrownBy(BulkOperationRunner.each(List.of(DONE, REFUSED), read -> read)::join)
        .hasCauseInstanceOf(RefusedException.class);
  }
}
