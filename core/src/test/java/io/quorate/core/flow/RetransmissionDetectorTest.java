package io.quorate.core.flow;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** A long path on which two answers arrive together after each retransmission. */
class RetransmissionDetectorTest {
  private static final long BASE_NANOS = 140_000_000;
  private static final long RESEND_NANOS = 200_000_000;
  private static final int BYTES = 20_000;

  @Test
  void frequent_losses_explain_the_delay_although_no_answer_is_punctual() {
    assertThat(explainedNanos(150_000_000)).isEqualTo(RESEND_NANOS);
  }

  @Test
  void a_delay_of_all_answers_beyond_one_retransmission_is_a_queue() {
    assertThat(explainedNanos(210_000_000)).isZero();
  }

  @Test
  void answers_that_arrive_together_without_a_silence_show_no_loss() {
    RetransmissionDetector losses = new RetransmissionDetector(150_000_000, 0);
    long tookNanos = BASE_NANOS + 10_000_000;
    losses.answered(BYTES, BASE_NANOS, tookNanos, tookNanos);
    assertThat(losses.answered(BYTES, BASE_NANOS, tookNanos, tookNanos)).isZero();
  }

  @ParameterizedTest
  @CsvSource({"20000, 140, true", "100, 140, false", "20000, 10, false"})
  void only_large_answers_on_a_long_path_show_a_loss(int bytes, long baseMillis, boolean isLoss) {
    RetransmissionDetector losses = new RetransmissionDetector(150_000_000, 0);
    long baseNanos = baseMillis * 1_000_000;
    losses.answered(bytes, baseNanos, baseNanos + RESEND_NANOS, RESEND_NANOS);

    assertThat(losses.answered(bytes, baseNanos, baseNanos, RESEND_NANOS))
        .isEqualTo(isLoss ? RESEND_NANOS : 0);
  }

  private static long explainedNanos(long leastDelayNanos) {
    RetransmissionDetector losses = new RetransmissionDetector(150_000_000, 0);
    long tookNanos = BASE_NANOS + leastDelayNanos;
    long explainedNanos = 0;
    for (int round = 1; round <= 50; round++) {
      losses.answered(BYTES, BASE_NANOS, tookNanos + RESEND_NANOS, round * RESEND_NANOS);
      explainedNanos = losses.answered(BYTES, BASE_NANOS, tookNanos, round * RESEND_NANOS);
    }
    return explainedNanos;
  }
}
