package io.quorate.core.flow;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class RoundTripEstimatorTest {
  private static final long MILLI = 1_000_000;

  private final RoundTripEstimator roundTrip = new RoundTripEstimator(200 * MILLI);

  private void answers(long millis) {
    for (int i = 0; i < 100; i++) {
      roundTrip.answered(millis * MILLI);
    }
  }

  @Test
  void the_time_out_follows_the_round_trip_and_keeps_its_minimum() {
    answers(1);
    assertThat(roundTrip.timeoutNanos()).isEqualTo(200 * MILLI);
    answers(500);
    assertThat(roundTrip.timeoutNanos()).isBetween(990 * MILLI, 1_010 * MILLI);
  }

  @Test
  void the_time_out_doubles_up_to_a_minute_until_an_answer_arrives() {
    answers(1);
    roundTrip.timedOut();
    assertThat(roundTrip.timeoutNanos()).isEqualTo(400 * MILLI);
    for (int i = 0; i < 100; i++) {
      roundTrip.timedOut();
    }
    assertThat(roundTrip.timeoutNanos()).isEqualTo(60_000 * MILLI);
    roundTrip.answered(MILLI);
    assertThat(roundTrip.timeoutNanos()).isEqualTo(200 * MILLI);
  }
}
