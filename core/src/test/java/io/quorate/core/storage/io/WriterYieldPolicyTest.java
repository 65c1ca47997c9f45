package io.quorate.core.storage.io;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class WriterYieldPolicyTest {
  private static final int STEPS = 10_000;
  private static final long STEP_NANOS = 30_000;

  private long nowNanos;
  private int yields;

  @Test
  void a_writer_yields_after_each_step_while_other_threads_are_brief() {
    write(100_000);

    assertThat(yields).isEqualTo(STEPS);
  }

  @Test
  void a_writer_keeps_its_share_beside_threads_that_never_pause() {
    write(3_000_000);

    assertThat(yields).isPositive();
    assertThat(nowNanos)
        .isLessThan((WriterYieldPolicy.MAX_YIELDED_PER_WORKED + 2) * STEPS * STEP_NANOS);
  }

  /** Writes in half steps, on a machine where other threads use each yield for so long. */
  private void write(long othersNanos) {
    WriterYieldPolicy yieldPolicy =
        new WriterYieldPolicy(
            () -> nowNanos,
            () -> {
              yields++;
              nowNanos += othersNanos;
            });
    for (long half = 1; half <= 2 * STEPS; half++) {
      nowNanos += STEP_NANOS / 2;
      yieldPolicy.wrote(half * WriterYieldPolicy.STEP_BYTES / 2);
    }
  }
}
