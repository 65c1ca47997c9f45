package io.quorate.core.flow;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class BatchLingerPolicyTest {
  private static final long TRIP_NANOS = 1_000_000;

  private final BatchLingerPolicy lingerPolicy = new BatchLingerPolicy();
  private long now;

  /** Runs batches of ten messages; returns the wait after the last one. */
  private long run(int batches, long tripNanos, long pauseNanos) {
    long waitNanos = 0;
    for (int batch = 0; batch < batches; batch++) {
      now += tripNanos;
      lingerPolicy.answered(10, now - tripNanos, now);
      waitNanos = lingerPolicy.waitNanos(now);
      for (int i = 1; i <= 10; i++) {
        lingerPolicy.arrived(now + i * pauseNanos);
      }
    }
    return waitNanos;
  }

  @Test
  void a_batch_waits_for_prompt_callers_until_all_have_returned() {
    assertThat(run(4, TRIP_NANOS, 1_000)).isEqualTo(TRIP_NANOS / 2);
    assertThat(lingerPolicy.waitNanos(now + 10_000)).isZero();
  }

  @Test
  void a_steady_stream_is_not_delayed() {
    assertThat(run(100, TRIP_NANOS, TRIP_NANOS / 10)).isZero();
  }

  @Test
  void one_wait_in_vain_ends_the_waiting() {
    run(4, TRIP_NANOS, 1_000);
    run(1, TRIP_NANOS, TRIP_NANOS / 10);
    assertThat(run(1, TRIP_NANOS, 1_000)).isZero();
  }

  @Test
  void there_is_no_wait_for_a_quick_broker_and_a_short_one_for_a_slow_broker() {
    assertThat(run(10, 100_000, 1_000)).isZero();
    assertThat(run(10, 1_000 * TRIP_NANOS, 1_000)).isEqualTo(2_000_000);
  }

  @Test
  void batches_that_overlap_share_one_wait_for_all_their_callers() {
    run(3, TRIP_NANOS, 1_000);
    now += TRIP_NANOS;
    lingerPolicy.answered(1, now - TRIP_NANOS, now);
    lingerPolicy.answered(1, now - TRIP_NANOS, now + 1_000);

    lingerPolicy.arrived(now + 2_000);
    assertThat(lingerPolicy.waitNanos(now + 2_000)).isEqualTo(TRIP_NANOS / 2 - 2_000);
    lingerPolicy.arrived(now + 3_000);
    assertThat(lingerPolicy.waitNanos(now + 3_000)).isZero();
  }
}
