package io.quorate.consensus.raft.node;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.raft.RaftOptions;
import org.junit.jupiter.api.Test;

class WorkScheduleTest {
  private static final RaftOptions OPTIONS = RaftOptions.defaults();
  private static final long TIMEOUT_NANOS = OPTIONS.electionTimeout().toNanos();
  private static final long CALM_NANOS = TIMEOUT_NANOS / 6;

  private final WorkSchedule schedule = new WorkSchedule(OPTIONS);

  @Test
  void steady_traffic_postpones_the_work_for_an_election_time_out_and_no_longer() {
    schedule.worked(0, CALM_NANOS);

    for (long nanos = 0; nanos < TIMEOUT_NANOS; nanos += CALM_NANOS / 2) {
      assertThat(schedule.isDue(nanos)).isFalse();
      schedule.postpone(nanos, CALM_NANOS, false);
    }

    assertThat(schedule.isDue(TIMEOUT_NANOS)).isTrue();
  }

  @Test
  void a_new_role_makes_the_work_due_whatever_follows() {
    schedule.worked(0, CALM_NANOS);

    schedule.dueAt(1);
    schedule.postpone(2, CALM_NANOS, false);

    assertThat(schedule.isDue(2)).isTrue();
  }

  @Test
  void a_log_that_has_grown_is_counted_at_the_next_tick() {
    schedule.worked(0, CALM_NANOS);

    schedule.committed(1 << 20);
    assertThat(schedule.isDue(1)).isTrue();

    schedule.worked(1, CALM_NANOS);
    assertThat(schedule.isDue(2)).isFalse();
  }
}
