package io.quorate.core.flow;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class PeakRateEstimatorTest {
  private static final long MILLI = 1_000_000;

  private final PeakRateEstimator peak = new PeakRateEstimator();

  @Test
  void the_peak_fades_with_time_and_not_with_the_number_of_late_answers() {
    for (int millis = 0; millis < 10; millis++) {
      answer(millis, millis + 1);
    }
    assertThat(peak.bytesIn(MILLI)).isEqualTo(1_000);

    for (int i = 0; i < 100; i++) {
      answer(10, 510);
    }

    assertThat(peak.bytesIn(MILLI)).isEqualTo(500);
  }

  @Test
  void answers_that_were_overtaken_do_not_raise_the_peak() {
    answer(100, 101);
    for (int millis = 0; millis < 100; millis++) {
      answer(millis, 102);
    }
    answer(104, 105);

    assertThat(peak.bytesIn(MILLI)).isLessThanOrEqualTo(1_000);
  }

  private void answer(int sentMillis, int nowMillis) {
    peak.answered(
        new CongestionWindow.Piece(0, 1_000, 1_000, sentMillis * MILLI), nowMillis * MILLI, MILLI);
  }
}
