package io.quorate.consensus.store.lease;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

class RunningWorkTest {
  private static final RunningWork.Piece PIECE = new RunningWork.Piece("lock", false, () -> {});

  private final RunningWork work = new RunningWork(() -> 0);

  @Test
  void work_that_closes_its_store_waits_for_other_work_but_not_for_itself() {
    CompletableFuture<Void> own = new CompletableFuture<>();
    CompletableFuture<Void> other = new CompletableFuture<>();
    assertThat(work.add(own, PIECE)).isTrue();
    assertThat(work.add(other, PIECE)).isTrue();

    CompletableFuture<Void> drained = work.call(own, work::drain);

    assertThat(drained).isNotDone();
    other.complete(null);
    assertThat(drained).isCompleted();
    assertThat(work.add(new CompletableFuture<>(), PIECE)).isFalse();
  }
}
