package io.quorate.replication.training.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.NodeId;
import io.quorate.replication.training.TrainingOptions;
import org.junit.jupiter.api.Test;

/** Workers join only with the run and the pinned settings of their master. */
class WorkerAdmissionCheckTest {
  private static final TrainingOptions JOB = TrainingOptions.of("job", "v1", 1, 1);
  private static final NodeId A = NodeId.of("a");
  private static final NodeId B = NodeId.of("b");

  private final WorkerAdmissionCheck admission = new WorkerAdmissionCheck(JOB, 1);

  private static TrainingMessage.Join join(String data) {
    return new TrainingMessage.Join(DataDescription.append(JobDescription.of(JOB), data), 1);
  }

  @Test
  void a_worker_of_the_last_run_neither_joins_nor_chooses_the_table_version() {
    String yesterday = DataDescription.withRun("pinned.version=1", 6);
    String today = DataDescription.withRun("pinned.version=2", 7);
    admission.requireRun(7);

    admission.propose(A, yesterday);
    assertThat(admission.refusal(A, join(yesterday))).contains(new TrainingMessage.JoinAgain());
    assertThat(admission.propose(B, today)).isEqualTo(today);
    assertThat(admission.refusal(B, join(today))).isEmpty();
  }

  @Test
  void a_worker_whose_proposal_was_lost_asks_again() {
    admission.resume("pinned.interleave=128");

    assertThat(admission.refusal(A, join("pinned.interleave=0")))
        .contains(new TrainingMessage.JoinAgain());
  }

  @Test
  void a_worker_without_pinned_settings_joins_only_workers_with_its_order() {
    admission.admit(A, join("files=1 pinned.interleave=0"));
    assertThat(admission.refusal(B, join("files=1"))).isEmpty();

    admission.admit(A, join("files=1 pinned.interleave=128"));
    assertThat(admission.refusal(B, join("files=1")).orElseThrow().toString())
        .contains("pinned.interleave=0 at b");
  }
}
