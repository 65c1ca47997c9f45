package io.quorate.replication.training.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.replication.training.Optimizer;
import io.quorate.replication.training.RateSchedule;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/** Adapts states that were saved with other settings. */
class StateAdapterTest {
  private static final Optimizer MOMENTUM = Optimizer.momentum(0.01, 0.9);

  @Test
  void another_rate_keeps_the_velocity_another_optimizer_begins_without() {
    TrainingState like =
        new TrainingState(0, new float[2], new float[1][2], new float[2][2], new long[0]);
    StateAdapter.Saved saved =
        new StateAdapter.Saved(
            7,
            MOMENTUM.description(),
            new float[] {1, 2},
            List.of(new float[] {3, 4}),
            List.of(new float[] {1, 0}, new float[] {2, 0}, new float[] {4, 1}),
            new long[0],
            OptimizerTuning.NONE);
    Optimizer scheduled =
        Optimizer.scheduled(RateSchedule.constant(1), rate -> Optimizer.momentum(rate, 0.5));

    TrainingState same = StateAdapter.adapt(saved, scheduled.description(), like);
    TrainingState other = StateAdapter.adapt(saved, Optimizer.nesterov(1, 0.9).description(), like);

    assertThat(same.step()).isEqualTo(7);
    assertThat(same.slots()[0]).containsExactly(3, 4);
    assertThat(same.residuals()[0]).as("the sum of all").containsExactly(7, 1);
    assertThat(other.slots()[0]).containsExactly(0, 0);
    assertThat(other.parameters()).containsExactly(1, 2);
  }

  @Test
  void descriptions_are_compared_by_setting_whatever_the_model_is_called() {
    String there = "job model=a shards=b 1 shards=8 seed=1 sync=FullSync[] codec=dense";
    String here = "job model=a shards=b 1 shards=8 seed=2 sync=FullSync[] codec=dense";

    assertThat(JobDescription.differences(there, here)).isEqualTo("seed=1 there, seed=2 here");
    assertThat(JobDescription.differences("something else", here)).isEmpty();
    assertThat(Optional.of(JobDescription.isSameModel(there, here))).contains(true);
  }
}
