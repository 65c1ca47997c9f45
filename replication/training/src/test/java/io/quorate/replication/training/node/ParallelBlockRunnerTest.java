package io.quorate.replication.training.node;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.core.NodeId;
import io.quorate.replication.training.AdamOptions;
import io.quorate.replication.training.GradientCodec;
import io.quorate.replication.training.Loss;
import io.quorate.replication.training.Optimizer;
import io.quorate.replication.training.TrainingOptions;
import io.quorate.replication.training.codec.FloatVectorKernels;
import io.quorate.replication.training.core.ByteArraySlice;
import io.quorate.replication.training.core.MasterCore;
import io.quorate.replication.training.core.ShardResult;
import io.quorate.replication.training.core.StepReducer;
import io.quorate.replication.training.core.TrainingState;
import io.quorate.replication.training.core.VectorBlockRunner;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.SplittableRandom;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

class ParallelBlockRunnerTest {
  private static final int LENGTH = 100 * FloatVectorKernels.BLOCK + 77;
  private static final Executor THREAD = task -> new Thread(task).start();

  private final VectorBlockRunner threads =
      new ParallelBlockRunner(List.of(THREAD, THREAD, THREAD));

  @Test
  void a_pass_ends_without_its_assistants_which_later_find_nothing_to_do() {
    List<Runnable> late = new ArrayList<>();
    AtomicInteger entries = new AtomicInteger();

    new ParallelBlockRunner(List.of(late::add))
        .all(LENGTH, (from, to) -> entries.addAndGet(to - from) > 0);
    assertThat(entries).hasValue(LENGTH);
    late.get(0).run();

    assertThat(entries).hasValue(LENGTH);
  }

  @Test
  void a_bad_block_or_an_exception_of_an_assistant_reaches_the_caller() {
    VectorBlockRunner eager = new ParallelBlockRunner(List.of(Runnable::run));

    assertThat(eager.all(LENGTH, (from, to) -> from != FloatVectorKernels.BLOCK)).isFalse();
    assertThatThrownBy(() -> eager.all(LENGTH, (from, to) -> to / from > 0))
        .hasCauseInstanceOf(ArithmeticException.class);
  }

  @Test
  void steps_in_blocks_have_the_bits_of_steps_over_whole_vectors() {
    Optimizer optimizer = Optimizer.adamW(AdamOptions.of(0.01, 0.1));
    StepReducer reducer = new StepReducer(GradientCodec.dense(), optimizer, threads);
    float[] expected = vector(-1);
    float[][] slots = new float[2][LENGTH];
    TrainingState state =
        TrainingState.outline(TrainingOptions.of("j", "m", 3, 1), optimizer, expected).filled();

    for (int step = 0; step < 2; step++) {
      float[] sum = new float[LENGTH];
      for (int shard = 0; shard < 3; shard++) {
        float[] gradient = vector(3 * step + shard);
        reducer.add(step, LENGTH, result(gradient), false);
        for (int i = 0; i < LENGTH; i++) {
          sum[i] += gradient[i];
        }
      }
      optimizer.apply(expected, sum, 3, slots, step);
      state = reducer.finish(new MasterCore.Reduce(step, state, 3, false, false), false);
    }

    assertThat(Arrays.mismatch(state.parameters(), expected)).isEqualTo(-1);
  }

  @Test
  void a_nan_in_the_last_block_spoils_the_step() {
    StepReducer reducer = new StepReducer(GradientCodec.dense(), Optimizer.sgd(1), threads);
    float[] gradient = new float[LENGTH];
    gradient[LENGTH - 1] = Float.NaN;

    assertThatThrownBy(() -> reducer.add(0, LENGTH, result(gradient), false))
        .isInstanceOf(StepReducer.BadResultException.class);
  }

  private static float[] vector(int seed) {
    SplittableRandom random = new SplittableRandom(seed);
    float[] values = new float[LENGTH];
    for (int i = 0; i < LENGTH; i++) {
      values[i] = random.nextFloat() - 0.3f;
    }
    return values;
  }

  private static ShardResult result(float[] gradient) {
    byte[] bytes = TrainingState.bytes(gradient, 0, gradient.length);
    return new ShardResult(
        0,
        NodeId.of("w"),
        Loss.NONE,
        0,
        new ByteArraySlice(bytes, 0, bytes.length),
        new ByteArraySlice(bytes, 0, 0));
  }
}
