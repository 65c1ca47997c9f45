package io.quorate.replication.training;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;

import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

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
      assertThat(state[0][0] == 0 || state[0][0] >= Float.MIN_NORMAL).isTrue();
    }

    for (float[] moments : state) {
      assertThat(moments[0]).isZero();
      assertThat(moments[1]).isGreaterThan(0.9e-34f);
    }
  }

  @ParameterizedTest
  @ValueSource(doubles = {1e-2, 1e-4, 1e-6})
  void a_decay_in_the_gradient_ends_before_its_square_is_subnormal(double decay) {
    Optimizer optimizer = Optimizer.adam(AdamOptions.of(1e-3, decay));
    float[] parameters = {0.1f};
    float[][] state = new float[2][1];
    int slowSteps = 0;
    for (int step = 0; step < 5_000; step++) {
      optimizer.apply(parameters, new float[1], 1, state, step);
      double addedToSquare = 0.001 * Math.pow(decay * parameters[0], 2);
      slowSteps += addedToSquare > 0 && addedToSquare < Float.MIN_NORMAL ? 1 : 0;
    }

    // The parameter oscillates, so single steps may come close to zero.
    assertThat(slowSteps).isLessThan(5);
  }

  @Test
  void a_small_parameter_is_kept_if_its_decay_is_weak_or_it_has_a_gradient_or_momentum() {
    float[] parameters = {1e-8f, 1e-10f, 1e-10f};
    float[][] state = {{0, 0, 1e-12f}, {1, 1, 1}};

    Optimizer.adam(AdamOptions.of(1e-3, 1e-12))
        .apply(parameters, new float[] {0, 1e-20f, 0}, 1, state, 0);

    assertThat(parameters).containsExactly(new float[] {1e-8f, 1e-10f, 1e-10f}, within(1e-12f));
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
