package io.quorate.replication.training;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.within;

import org.junit.jupiter.api.Test;

class RateScheduleTest {
  @Test
  void a_cosine_falls_from_the_first_to_the_last_rate_and_stays() {
    RateSchedule schedule = RateSchedule.cosine(1, 0.2, 100);

    assertThat(schedule.rate(0)).isEqualTo(1);
    assertThat(schedule.rate(50)).isCloseTo(0.6, within(1e-12));
    assertThat(schedule.rate(100)).isCloseTo(0.2, within(1e-12));
    assertThat(schedule.rate(1_000)).isEqualTo(schedule.rate(100));
  }

  @Test
  void a_staircase_falls_by_its_factor_and_never_to_nothing() {
    RateSchedule schedule = RateSchedule.staircase(1, 0.5, 10);

    assertThat(schedule.rate(9)).isEqualTo(1);
    assertThat(schedule.rate(10)).isEqualTo(0.5);
    assertThat(schedule.rate(29)).isEqualTo(0.25);
    assertThat(schedule.rate(1_000_000)).isGreaterThan(0);
  }

  @Test
  void a_warm_up_grows_evenly_to_where_the_schedule_begins() {
    RateSchedule schedule = RateSchedule.staircase(1, 0.5, 10).afterWarmUp(3);

    assertThat(schedule.rate(0)).isEqualTo(0.25);
    assertThat(schedule.rate(1)).isEqualTo(0.5);
    assertThat(schedule.rate(2)).isEqualTo(0.75);
    assertThat(schedule.rate(3)).isEqualTo(1);
    assertThat(schedule.rate(13)).isEqualTo(0.5);
  }

  @Test
  void a_scheduled_optimizer_steps_as_one_of_the_rate_that_is_due_and_keeps_its_velocity() {
    Optimizer scheduled =
        Optimizer.scheduled(
            RateSchedule.staircase(1, 0.5, 1), rate -> Optimizer.momentum(rate, 0.9));
    float[] parameters = {0};
    float[][] state = {{0}};

    scheduled.apply(parameters, new float[] {2}, 2, state, 0);
    scheduled.apply(parameters, new float[] {2}, 2, state, 1);

    assertThat(state[0][0]).isEqualTo(1.9f);
    assertThat(parameters[0]).isEqualTo(-1 - 0.5f * 1.9f);
    assertThat(scheduled.slots()).isEqualTo(1);
    assertThat(scheduled.description())
        .isEqualTo(
            "scheduled by staircase first=1.0 factor=0.5 steps=1:"
                + " momentum rate=1.0 momentum=0.9");
  }

  @Test
  void a_step_at_the_rate_0_updates_the_moments_and_leaves_the_parameters() {
    Optimizer optimizer =
        Optimizer.scheduled(
            RateSchedule.cosine(1e-3, 0, 100), rate -> Optimizer.adamW(AdamOptions.of(rate, 0.01)));
    float[] parameters = {1, 0};
    float[][] moments = new float[optimizer.slots()][2];

    optimizer.apply(parameters, new float[] {1, 1e30f}, 1, moments, 100);

    assertThat(parameters).containsExactly(1, 0);
    assertThat(moments[0][0]).isPositive();
  }

  @Test
  void what_is_out_of_range_is_named() {
    assertThatThrownBy(() -> RateSchedule.cosine(1, -1, 10))
        .hasMessage("last must be at least 0 and finite, was -1.0");
    assertThatThrownBy(() -> RateSchedule.staircase(1, 2, 10))
        .hasMessage("factor must be more than 0 to 1, was 2.0");
    assertThatThrownBy(() -> RateSchedule.constant(1).afterWarmUp(0))
        .hasMessage("steps must be at least 1, was 0");
  }
}
