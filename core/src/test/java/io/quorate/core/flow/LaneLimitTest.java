package io.quorate.core.flow;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class LaneLimitTest {
  private static final long MILLI = 1_000_000;
  private static final long DISTANCE_NANOS = 100 * MILLI;
  private static final int PIECE_BYTES = 16 << 10;
  private static final int CARRIED_BYTES = 64 << 10;

  @Test
  void a_retransmission_restores_quick_growth_after_the_link_has_looked_full() {
    assertThat(doublesAfterLateAnswers(200 * MILLI)).isTrue();
    assertThat(doublesAfterLateAnswers(0)).isFalse();
  }

  private static boolean doublesAfterLateAnswers(long resendNanos) {
    LaneLimit limit = new LaneLimit(0, 0);
    TransferSample late = new TransferSample(PIECE_BYTES, 2 * DISTANCE_NANOS, DISTANCE_NANOS, 0, 0);
    limit.answered(late, CARRIED_BYTES, 0, 200 * MILLI);
    limit.answered(late, CARRIED_BYTES, 0, 400 * MILLI);
    TransferSample quick =
        new TransferSample(PIECE_BYTES, DISTANCE_NANOS, DISTANCE_NANOS, resendNanos, 0);
    limit.answered(quick, CARRIED_BYTES, 0, 500 * MILLI);
    return limit.hasRoom(2 * CARRIED_BYTES, 500 * MILLI);
  }
}
