package io.quorate.replication.training.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.NodeId;
import io.quorate.core.catalog.JobRecord;
import io.quorate.core.catalog.Phase;
import io.quorate.core.codec.MalformedException;
import io.quorate.replication.checkpoint.CheckpointId;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SplittableRandom;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;

/** The rules and the format of a job's record. */
class JobStateTest {
  private static final NodeId A = NodeId.of("a");
  private static final NodeId B = NodeId.of("b");
  private static final JobState.Plan PLAN = new JobState.Plan(1, 9, "s");
  private static final Optional<JobState.Saved> SAVED =
      Optional.of(new JobState.Saved(new CheckpointId(1, A), 5, List.of(A)));
  private static final JobState LED =
      JobState.NONE.join(A, PLAN).join(B, PLAN).claim(master(7), PLAN);

  private static JobState.Master master(long term) {
    return new JobState.Master(term, Optional.of(A), "c", false);
  }

  private static JobState next(JobState state) {
    return state.begin(
        new RunRecord.Decision(state.attempt() + 1, state.plan(), List.of(A, B), Optional.empty()));
  }

  @Test
  void a_deposed_master_changes_nothing() {
    JobState next = LED.claim(master(8), PLAN);

    assertThat(next.claim(master(7), PLAN).save(7, SAVED).report(7, Phase.FAILED, "late"))
        .isEqualTo(next);
    assertThat(next.save(8, SAVED).step()).isEqualTo(5);
  }

  @Test
  void a_retry_fails_if_it_is_left_with_one_node() {
    JobState retry = next(LED.report(7, Phase.FAILED, "cause"));
    assertThat(retry.phase()).isEqualTo(Phase.ACTIVE);
    assertThat(retry.remove(List.of(A)).phase()).isEqualTo(Phase.FAILED);
    assertThat(LED.remove(List.of(A)).phase()).isEqualTo(Phase.ACTIVE);
  }

  @Test
  void an_outcome_never_changes_and_each_state_survives_its_encoding() {
    SplittableRandom random = new SplittableRandom(1);
    Map<Long, List<Object>> outcomes = new TreeMap<>();
    JobState state = LED;
    for (int i = 0; i < 5_000; i++) {
      NodeId node = NodeId.of("n" + random.nextInt(4));
      long term = state.master().term() + random.nextInt(-1, 2);
      state =
          switch (random.nextInt(7)) {
            case 0 ->
                state.join(
                    node, new JobState.Plan(state.plan().run() + random.nextInt(9) / 8, 9, "s"));
            case 1 -> state.claim(master(term), state.plan());
            case 2 -> state.save(term, SAVED);
            case 3 ->
                state.report(
                    term, random.nextBoolean() ? Phase.FAILED : Phase.SUCCEEDED, "note " + i);
            case 4 -> state.lose(node, "cause " + i, 1);
            case 5 -> state.phase() == Phase.FAILED ? next(state) : state;
            default -> state.remove(List.of(node));
          };
      assertThat(JobStateCodec.decode(JobStateCodec.encode(state))).isEqualTo(state);
      for (JobState known : List.of(state, state.previous().orElse(state))) {
        List<Object> outcome = List.of(known.phase(), known.note(), known.checkpoint());
        if (known.phase() != Phase.ACTIVE) {
          outcomes.putIfAbsent(known.attempt(), outcome);
        }
        assertThat(outcomes.getOrDefault(known.attempt(), outcome)).isEqualTo(outcome);
      }
    }
    assertThat(outcomes).hasSizeGreaterThan(50);
  }

  @Test
  void the_record_has_its_bytes_and_damaged_ones_are_read_or_refused() {
    byte[] bytes = JobStateCodec.encode(LED.save(7, SAVED)).detail();
    assertThat(bytes)
        .asHexString()
        .isEqualTo(
            "01"
                + "010100000000000000090173"
                + "02016101620000"
                + "0000000000000007010161016300"
                + "010E3030303030303030303030312D6105010161"
                + "0000");

    SplittableRandom random = new SplittableRandom(1);
    int refused = 0;
    for (int i = 0; i < 5_000; i++) {
      byte[] damaged = bytes.clone();
      damaged[random.nextInt(bytes.length)] = (byte) random.nextInt();
      try {
        JobStateCodec.decode(new JobRecord(Phase.ACTIVE, damaged));
      } catch (MalformedException e) {
        refused++;
      }
    }
    assertThat(refused).isGreaterThan(1_000);
  }
}
