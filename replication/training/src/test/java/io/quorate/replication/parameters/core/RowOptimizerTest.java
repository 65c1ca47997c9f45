package io.quorate.replication.parameters.core;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.within;

import io.quorate.replication.parameters.ParameterTable;
import io.quorate.replication.parameters.RowOptimizer;
import io.quorate.replication.training.Optimizer;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Test;

class RowOptimizerTest {
  private static final int WIDTH = 6;

  /**
   * Compares rows whose gradients are zero in most steps with the same numbers as dense parameters.
   */
  private static void compare(RowOptimizer rows, Optimizer dense, double tolerance) {
    RowFormat format =
        new RowFormat(ParameterTable.of("t", WIDTH).withOptimizer(rows).withInitialScale(1), 3);
    float[] record = new float[format.floats];
    format.begin(7, record, 0);
    float[] expected = new float[WIDTH];
    format.initial(7, expected, 0);
    float[][] state = new float[dense.slots()][WIDTH];
    SplittableRandom random = new SplittableRandom(4);
    boolean isNew = true;
    for (long step = 0; step < 3_000; step++) {
      float[] sum = new float[WIDTH];
      if (random.nextInt(step < 1_000 ? 3 : 300) == 0) {
        for (int i = 0; i < WIDTH; i++) {
          sum[i] = (float) random.nextDouble(-1, 2);
        }
        format.apply(record, 0, isNew, sum.clone(), 0, 0.25f, step);
        isNew = false;
      }
      dense.apply(expected, sum, 4, state, step);
      if (!isNew) {
        float[] seen = new float[WIDTH];
        format.look(record, 0, seen, 0, step + 1);
        for (int i = 0; i < WIDTH; i++) {
          assertThat((double) seen[i]).isCloseTo(expected[i], within(tolerance));
        }
      }
    }
  }

  @Test
  void two_descriptions_of_one_table_are_equal() {
    ParameterTable items = ParameterTable.of("items", 2);

    assertThat(ParameterTable.of("items", 2))
        .isEqualTo(items)
        .hasSameHashCodeAs(items)
        .isNotEqualTo(items.withOptimizer(RowOptimizer.adagrad(0.1)))
        .isNotEqualTo(items.withOptimizer(RowOptimizer.sgd(0.05)));
  }

  @Test
  void sgd_has_the_bits_of_dense_parameters() {
    compare(RowOptimizer.sgd(0.1), Optimizer.sgd(0.1), 0);
  }

  @Test
  void p18_a_row_that_has_rested_is_where_dense_adam_would_have_it() {
    compare(RowOptimizer.adam(0.01), Optimizer.adam(0.01), 1e-4);
  }

  @Test
  void p17_adagrad_adds_the_mean_of_the_squares() {
    float[] row = new float[3];

    ((RowUpdateRule) RowOptimizer.adagrad(1)).apply(row, 0, 2, new float[] {3, -1}, 0, 1, 0, 0);

    assertThat(row[2]).isEqualTo(5);
    assertThat((double) row[0]).isCloseTo(-3 / Math.sqrt(5), within(1e-6));
  }

  @Test
  void a_rate_that_is_none_is_named() {
    for (double rate : new double[] {0, -1, Double.NaN, Double.POSITIVE_INFINITY}) {
      assertThatThrownBy(() -> RowOptimizer.adagrad(rate))
          .hasMessage("rate must be more than 0 and finite, was " + rate);
    }
  }
}
