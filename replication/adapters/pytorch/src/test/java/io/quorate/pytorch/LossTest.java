package io.quorate.pytorch;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;

import ai.djl.ndarray.NDArray;
import ai.djl.ndarray.types.Shape;
import ai.djl.nn.core.Linear;
import org.junit.jupiter.api.Test;

/** Losses at their edges, for a linear layer whose parameters are all 0. */
class LossTest {
  private static Gradients atZero(int outputs, Objective<float[][]> objective, float[]... rows)
      throws Exception {
    try (TorchModel<float[][]> model =
        TorchModel.of(
            () -> Linear.builder().setUnits(outputs).build(), new Shape(1, 1), objective)) {
      return Gradients.of(model, new float[model.size()], rows, 0);
    }
  }

  @Test
  void binary_cross_entropy_has_its_true_gradient_at_a_score_of_zero() throws Exception {
    for (float label : new float[] {0, 1}) {
      Gradients gradients =
          atZero(
              1,
              (network, rows, arrays) ->
                  TorchLoss.binaryCrossEntropy(
                      network.apply(arrays.create(rows)), arrays.create(new float[][] {{label}})),
              new float[] {1});

      assertThat(gradients.sum()).containsOnly(0.5f - label);
    }
  }

  @Test
  void padding_may_have_a_label_that_is_no_class_or_an_impossible_class() throws Exception {
    Gradients gradients =
        atZero(
            3,
            (network, rows, arrays) -> {
              NDArray mask = arrays.create(new float[] {Float.NEGATIVE_INFINITY, 0, 0});
              return TorchLoss.crossEntropy(
                  network.apply(arrays.create(rows)).add(mask),
                  arrays.create(new long[] {1, -100, 0}),
                  arrays.create(new float[] {1, 0, 0}));
            },
            new float[][] {{1}, {1}, {1}});

    assertThat(gradients.loss().mean()).isCloseTo(Math.log(2), within(1e-6));
    assertThat(gradients.sum())
        .containsExactly(new float[] {0, -0.5f, 0.5f, 0, -0.5f, 0.5f}, within(1e-6f));
  }
}
