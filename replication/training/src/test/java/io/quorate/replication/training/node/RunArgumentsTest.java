package io.quorate.replication.training.node;

import static org.assertj.core.api.Assertions.assertThat;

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
  void other_epochs_of_an_unnumbered_run_without_a_record_are_noticed_but_not_requested() {
    assertThat(arguments(0, 3).hasOtherEpochs(JobState.NONE, OWN)).isTrue();
    assertThat(arguments(0, 3).changesSteps(JobState.NONE, Optional.empty())).isFalse();
    assertThat(arguments(5, 3).hasOtherEpochs(JobState.NONE, OWN)).isFalse();
    assertThat(arguments(0, 0).hasOtherEpochs(JobState.NONE, OWN)).isFalse();
  }
}
