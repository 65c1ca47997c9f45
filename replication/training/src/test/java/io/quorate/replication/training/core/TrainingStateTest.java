package io.quorate.replication.training.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.NodeId;
import io.quorate.replication.training.GradientCodec;
import io.quorate.replication.training.Optimizer;
import io.quorate.replication.training.SimulatedJob;
import io.quorate.replication.training.TrainingOptions;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/** Tests that a state contains everything that determines the further training. */
class TrainingStateTest {
  private static final TrainingOptions TOP_K =
      TrainingOptions.of("job", "line-1", 8, 42).withCodec(GradientCodec.topK(0.2));
  private static final Optimizer MOMENTUM = Optimizer.momentum(0.01, 0.9);

  private static TrainingState begin() {
    return TrainingState.outline(TOP_K, MOMENTUM, new float[SimulatedJob.PARAMETERS]).filled();
  }

  /** Trains in this thread. */
  private static TrainingState train(TrainingState from, long until) throws Exception {
    ShardComputer<List<float[]>> computer =
        new ShardComputer<>(
            TOP_K, SimulatedJob.PARAMETERS, SimulatedJob::gradient, SimulatedJob.BATCHES);
    StepReducer reducer = new StepReducer(TOP_K.codec(), MOMENTUM, VectorBlockRunner.IN_ORDER);
    TrainingState state = from;
    while (state.step() < until) {
      double weight = 0;
      for (int shard = 0; shard < TOP_K.shards(); shard++) {
        TrainingMessage.Work work = new TrainingMessage.Work(1, state.step(), shard, 0, 0);
        ShardComputer.Computed computed =
            computer.compute(
                work,
                state.parameters(),
                state.residuals()[shard],
                Optional.of(GradientCodec.dense()),
                () -> false);
        byte[] bytes = Arrays.copyOf(computed.bytes().array(), computed.bytes().length());
        PartBuffer buffer = new PartBuffer(work, bytes.length, new byte[bytes.length]);
        buffer.add(CoreRig.part(work, computed.loss(), bytes));
        reducer.add(state.step(), SimulatedJob.PARAMETERS, buffer.result(NodeId.of("w")), false);
        weight += computed.loss().weight();
      }
      state =
          reducer.finish(new MasterCore.Reduce(state.step(), state, weight, false, false), true);
    }
    return state;
  }

  private static TrainingState with(TrainingState state, float[][] slots, float[][] residuals) {
    return new TrainingState(state.step(), state.parameters(), slots, residuals, new long[0]);
  }

  @Test
  void a_state_that_is_complete_goes_on_with_the_same_bits() throws Exception {
    TrainingState half = train(begin(), 30);

    assertThat(train(half, 60)).isEqualTo(train(begin(), 60));
  }

  @Test
  void control_without_its_residuals_or_momentum_it_goes_elsewhere() throws Exception {
    TrainingState half = train(begin(), 30);
    String expected = train(half, 60).digest();

    TrainingState withoutResiduals = with(half, half.slots(), begin().residuals());
    TrainingState withoutMomentum = with(half, begin().slots(), half.residuals());

    assertThat(train(withoutResiduals, 60).digest()).isNotEqualTo(expected);
    assertThat(train(withoutMomentum, 60).digest()).isNotEqualTo(expected);
  }
}
