package io.quorate.replication.training.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.NodeId;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/** The rules and the format of a run's record. */
class RunRecordTest {
  private static final NodeId A = NodeId.of("a");
  private static final NodeId B = NodeId.of("b");
  private static final NodeId C = NodeId.of("c");
  private static final JobState.Plan FIRST = new JobState.Plan(1, 9, "s");
  private static final JobState.Plan SECOND = new JobState.Plan(2, 9, "s");
  private static final JobState RUNNING =
      JobState.NONE.join(A, FIRST).join(B, FIRST).join(C, FIRST);

  private static RunInputs inputs(String data) {
    return new RunInputs(data, Map.of("f", "x"), 3, Optional.empty());
  }

  @Test
  void the_request_that_completes_a_majority_decides_the_data() {
    RunRecord morning = RunRecord.NONE.request(RUNNING, A, SECOND, inputs("old"));
    assertThat(morning.request(RUNNING, A, SECOND, inputs("old")).pending()).isEmpty();

    RunRecord night = morning.request(RUNNING, B, SECOND, inputs("new"));
    JobState next = RUNNING.begin(night.pending().orElseThrow());

    assertThat(next.nodes().participants()).containsExactly(A, B);
    assertThat(next.begin(night.pending().orElseThrow())).isEqualTo(next);
    assertThat(night.begun().inputsOf(next)).contains(inputs("new"));
    assertThat(night.inputsOf(RUNNING)).isEmpty();
  }

  @Test
  void requests_of_other_runs_and_of_restarted_or_removed_nodes_do_not_count() {
    RunRecord one = RunRecord.NONE.request(RUNNING, A, SECOND, inputs(""));

    assertThat(one.request(RUNNING, B, FIRST, inputs("")).pending()).isEmpty();
    assertThat(one.open(A).request(RUNNING, B, SECOND, inputs("")).pending()).isEmpty();
    assertThat(one.remove(List.of(A)).request(RUNNING, B, SECOND, inputs("")).pending()).isEmpty();
  }

  @Test
  void the_first_fitted_preprocessing_stays() {
    RunInputs raw = inputs("d");
    RunInputs first = raw.withPreprocessing(Optional.of(Map.of("mean", "1")));
    RunInputs second = raw.withPreprocessing(Optional.of(Map.of("mean", "2")));

    assertThat(RunRecord.NONE.fit(RUNNING, first).fit(RUNNING, second).inputsOf(RUNNING))
        .contains(first);
  }

  @Test
  void the_record_and_the_lineage_have_their_bytes() {
    RunInputs fitted = inputs("d").withPreprocessing(Optional.of(Map.of("m", "1")));
    RunRecord record =
        RunRecord.NONE.open(A).fit(RUNNING, fitted).request(RUNNING, B, SECOND, inputs(""));
    byte[] bytes = RunRecordCodec.encode(record);

    assertThat(bytes)
        .asHexString()
        .isEqualTo(
            "01"
                + "010161"
                + "0101620201"
                + "0101010000000000000009017300"
                + "0101640101660178"
                + "0000000000000003"
                + "0101016D0131");
    assertThat(RunRecordCodec.decode(bytes)).isEqualTo(record);

    RunProvenance lineage = RunProvenance.of("j", 7, "job.run=7", Map.of());
    assertThat(lineage.encode()).asHexString().isEqualTo("0102036A6F62016A0372756E0137");
    assertThat(RunProvenance.decode(lineage.encode())).isEqualTo(lineage);
  }
}
