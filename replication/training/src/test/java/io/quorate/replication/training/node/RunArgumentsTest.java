package io.quorate.replication.training.node;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.NodeId;
import io.quorate.replication.training.TrainingOptions;
import io.quorate.replication.training.core.JobState;
import io.quorate.replication.training.core.RunInputs;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class RunArgumentsTest {
  private static final RunInputs OWN = new RunInputs("", Map.of(), 10, Optional.empty());

  private static RunArguments arguments(long run, int epochs) {
    return new RunArguments(
        TrainingOptions.of("job", "model", 4, 7), new JobState.Plan(run, 1, ""), run, epochs);
  }

  @Test
  void only_an_unnumbered_run_must_have_the_requested_steps() {
    JobState stored = JobState.NONE.join(NodeId.of("a"), new JobState.Plan(0, 30, ""));

    assertThat(arguments(0, 3).hasOtherSteps(stored, Optional.of(OWN))).isFalse();
    assertThat(arguments(0, 4).hasOtherSteps(stored, Optional.of(OWN))).isTrue();
    assertThat(arguments(0, 0).hasOtherSteps(stored, Optional.empty())).isTrue();
    assertThat(arguments(0, 4).hasOtherSteps(stored, Optional.empty())).isFalse();
    assertThat(arguments(5, 4).hasOtherSteps(stored, Optional.of(OWN))).isFalse();
  }
}
