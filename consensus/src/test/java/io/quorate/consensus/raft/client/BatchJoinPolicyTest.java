package io.quorate.consensus.raft.client;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.SplittableRandom;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class BatchJoinPolicyTest {
  private static final long SYNC_NANOS = 3_000_000;
  private static final long TRIP_NANOS = 3_500_000;

  private final BatchJoinPolicy policy = new BatchJoinPolicy();
  private long now;

  BatchJoinPolicyTest() {
    policy.measured(SYNC_NANOS, TRIP_NANOS);
  }

  /** Runs batches of ten callers, which return {@code returnNanos} after their answers. */
  private void loop(int batches, long returnNanos) {
    for (int batch = 0; batch < batches; batch++) {
      policy.sent(now);
      now += TRIP_NANOS;
      policy.answered(10, now);
      now += returnNanos;
      policy.arrived(10, now);
    }
  }

  @Test
  void a_batch_of_a_closed_loop_waits_for_the_batch_in_flight_and_its_callers() {
    loop(8, 1_000);
    policy.sent(now);

    assertThat(policy.waitNanos(true, now)).isEqualTo(SYNC_NANOS + TRIP_NANOS);
    now += TRIP_NANOS;
    policy.answered(10, now);
    policy.arrived(9, now);
    assertThat(policy.waitNanos(false, now)).isEqualTo(SYNC_NANOS / 3);
    policy.arrived(1, now);
    assertThat(policy.waitNanos(false, now)).isZero();
  }

  @Test
  void the_wait_ends_if_the_batch_in_flight_gets_no_answer() {
    loop(8, 1_000);
    policy.sent(now);

    assertThat(policy.waitNanos(true, now + SYNC_NANOS + TRIP_NANOS)).isZero();
  }

  @Test
  void a_short_loop_is_no_evidence() {
    loop(7, 1_000);

    assertThat(policy.applies(now)).isFalse();
  }

  @Test
  void a_new_caller_ends_the_waiting() {
    loop(8, 1_000);
    policy.arrived(1, now);

    assertThat(policy.waitNanos(true, now)).isZero();
  }

  @Test
  void callers_that_pause_after_their_answers_are_not_awaited() {
    loop(100, SYNC_NANOS / 2);

    assertThat(policy.applies(now)).isFalse();
  }

  @ParameterizedTest
  @CsvSource({
    "unknown disk, 0, 3500",
    "fast disk, 200, 250",
    "distant nodes, 3000, 5000",
    "faster disks on the other nodes, 3000, 1000"
  })
  void batches_overlap_unless_a_slow_disk_is_the_limit(
      String setting, long syncMicros, long tripMicros) {
    policy.measured(1_000 * syncMicros, 1_000 * tripMicros);
    loop(100, 1_000);

    assertThat(policy.applies(now)).as(setting).isFalse();
  }

  /** A model of a busy disk, on which each sync answers the commands of the sync before it. */
  @ParameterizedTest
  @ValueSource(doubles = {0.3, 1, 3, 30})
  void random_arrivals_almost_never_wait(double callsPerSync) {
    SplittableRandom random = new SplittableRandom(1);
    int calls = 100_000;
    int delayed = 0;
    int syncing = 0;
    int queued = 0;
    long syncEndNanos = SYNC_NANOS;
    for (int call = 0; call < calls; call++) {
      now += (long) (random.nextExponential() * SYNC_NANOS / callsPerSync);
      for (; syncEndNanos <= now; syncEndNanos += SYNC_NANOS) {
        if (syncing > 0) {
          policy.answered(syncing, syncEndNanos);
        }
        syncing = queued;
        queued = 0;
      }
      policy.arrived(1, now);
      delayed += policy.waitNanos(syncing + queued > 0, now) > 0 ? 1 : 0;
      policy.sent(now);
      queued++;
    }

    assertThat(delayed).isLessThan(calls / 1_000);
  }
}
