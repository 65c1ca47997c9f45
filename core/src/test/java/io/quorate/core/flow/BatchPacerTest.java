package io.quorate.core.flow;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class BatchPacerTest {
  private static final long MS = 1_000_000;

  private final BatchPacer pacer = new BatchPacer();

  @Test
  void batches_wait_for_an_answer_until_the_latency_is_known() {
    assertThat(pacer.waitNanos(0, 0, MS)).isEqualTo(BatchPacer.UNTIL_ANSWERED);
  }

  @Test
  void eight_batches_leave_in_a_round_trip() {
    pacer.answered(0, 80 * MS);

    assertThat(pacer.waitNanos(100 * MS, 120 * MS, 123 * MS)).isEqualTo(7 * MS);
    assertThat(pacer.waitNanos(100 * MS, 120 * MS, 130 * MS)).isZero();
  }

  @Test
  void batches_wait_for_an_answer_under_load() {
    pacer.answered(0, 2 * MS);
    pacer.answered(10 * MS, 15 * MS);

    assertThat(pacer.waitNanos(15 * MS, 15 * MS, 17 * MS)).isEqualTo(BatchPacer.UNTIL_ANSWERED);
  }

  @Test
  void batches_wait_for_an_overdue_answer() {
    pacer.answered(0, 80 * MS);

    assertThat(pacer.waitNanos(100 * MS, 120 * MS, 261 * MS)).isEqualTo(BatchPacer.UNTIL_ANSWERED);
  }

  @Test
  void a_longer_path_is_accepted_within_seconds() {
    pacer.answered(0, 2 * MS);
    for (long sent = 0; sent < 5_000 * MS; sent += 80 * MS) {
      pacer.answered(sent, sent + 80 * MS);
    }

    assertThat(pacer.waitNanos(5_100 * MS, 5_100 * MS, 5_100 * MS)).isEqualTo(10 * MS);
  }
}
