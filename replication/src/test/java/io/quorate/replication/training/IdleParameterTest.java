package io.quorate.replication.training;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** The state of a parameter that no longer gets gradients. */
class IdleParameterTest {
  static List<Optimizer> optimizers() {
    return List.of(
        Optimizer.adam(1e-3),
        Optimizer.adamW(AdamOptions.of(1e-3, 0.01)),
        Optimizer.momentum(0.1, 0.9),
        Optimizer.nesterov(0.1, 0.9));
  }

  @ParameterizedTest
  @MethodSource("optimizers")
  void its_moments_reach_zero_and_those_of_tiny_gradients_do_not(Optimizer optimizer) {
    float[] parameters = {1, 1};
    float[][] state = new float[optimizer.slots()][2];
    for (int step = 0; step <= 96_000; step++) {
      optimizer.apply(parameters, new float[] {step == 0 ? 1 : 0, 1e-17f}, 1, state, step);
    }

    for (float[] moments : state) {
      assertThat(moments[0]).isZero();
      assertThat(moments[1]).isGreaterThan(0.9e-34f);
    }
  }

  @Test
  void a_decay_in_the_gradient_ends_at_zero() {
    Optimizer optimizer = Optimizer.adam(AdamOptions.of(1e-3, 0.01));
    float[] parameters = {0.1f};
    float[][] state = new float[2][1];
    for (int step = 0; step < 5_000; step++) {
      optimizer.apply(parameters, new float[1], 1, state, step);
    }

    assertThat(parameters[0]).isZero();
    assertThat(state[0][0]).isZero();
  }
}
