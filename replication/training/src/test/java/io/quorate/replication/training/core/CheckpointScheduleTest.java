package io.quorate.replication.training.core;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class CheckpointScheduleTest {
  private static final long SECOND = 1_000_000_000L;

  private final CheckpointSchedule schedule = new CheckpointSchedule(0);
  private long nowNanos;

  /** Waits for the next checkpoint, and returns the seconds that have passed. */
  private int pause() {
    int seconds = 0;
    for (; !schedule.isDue(nowNanos); seconds++) {
      nowNanos += SECOND;
    }
    return seconds;
  }

  private int pauseAfterSave(int seconds) {
    long beganNanos = nowNanos;
    nowNanos += seconds * SECOND;
    schedule.saved(beganNanos, nowNanos);
    return pause();
  }

  @Test
  void a_single_slow_save_does_not_lengthen_the_pause() {
    assertThat(pauseAfterSave(180)).isEqualTo(30);
    assertThat(pauseAfterSave(0)).isEqualTo(30);
    assertThat(pauseAfterSave(180)).isEqualTo(30);
  }

  @Test
  void a_failed_save_is_repeated_after_the_usual_pause() {
    pauseAfterSave(2);
    pauseAfterSave(2);
    nowNanos += 180 * SECOND;
    schedule.failed(nowNanos);

    assertThat(pause()).isEqualTo(66);
  }

  @Test
  void saves_that_stay_slow_take_three_percent_of_the_time() {
    pauseAfterSave(10);

    assertThat(pauseAfterSave(10)).isEqualTo(330);
    assertThat(pauseAfterSave(10)).isEqualTo(330);
  }
}
