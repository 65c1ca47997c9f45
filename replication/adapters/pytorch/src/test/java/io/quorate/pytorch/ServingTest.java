package io.quorate.pytorch;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.within;

import ai.djl.ndarray.NDArray;
import ai.djl.ndarray.NDList;
import ai.djl.ndarray.types.Shape;
import ai.djl.nn.Block;
import ai.djl.nn.ParallelBlock;
import ai.djl.nn.SequentialBlock;
import ai.djl.nn.core.Linear;
import ai.djl.nn.norm.BatchNorm;
import ai.djl.nn.norm.Dropout;
import io.quorate.resilience.serving.Batcher;
import io.quorate.resilience.serving.Model;
import io.quorate.resilience.serving.Tensor;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.function.Supplier;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Trained networks as models for a {@link Batcher}. */
class ServingTest {
  private static final List<Quadrants> CALIBRATION =
      List.of(Quadrants.generate(101, 32), Quadrants.generate(102, 32));

  private static Tensor images(Quadrants images) {
    return Tensor.of(images.pixels(), images.labels().length, 1, Quadrants.SIDE, Quadrants.SIDE);
  }

  private static int best(Tensor scores, int row) {
    int best = 0;
    for (int i = 1; i < Quadrants.CLASSES; i++) {
      if (scores.floats()[row * Quadrants.CLASSES + i]
          > scores.floats()[row * Quadrants.CLASSES + best]) {
        best = i;
      }
    }
    return best;
  }

  @Test
  void a_trained_network_recognises_new_images(@TempDir Path directory) throws Exception {
    try (TorchModel<Quadrants> model = Quadrants.convolutional(() -> Quadrants.convolutional(0.3));
        SimulatedTraining<Quadrants> job =
            new SimulatedTraining<>(model, Quadrants.batches(), 2, 1)) {
      float[] parameters = job.finish().parameters();
      Quadrants unseen = Quadrants.generate(1_000, 100);
      Path file = directory.resolve("quadrants");
      model.save(parameters, CALIBRATION, file);

      try (Model<Tensor, Tensor> opened = model.open(parameters, CALIBRATION);
          Model<Tensor, Tensor> read = model.open(file)) {
        Tensor scores = opened.predict(List.of(images(unseen))).get(0);
        assertThat(scores.shape()).containsExactly(100, Quadrants.CLASSES);
        long right = 0;
        for (int i = 0; i < 100; i++) {
          right += best(scores, i) == unseen.labels()[i] ? 1 : 0;
        }
        assertThat(right).isGreaterThan(95);
        assertThat(read.predict(List.of(images(unseen))).get(0).floats())
            .isEqualTo(scores.floats());
      }
      try (var files = Files.list(directory)) {
        assertThat(files).as("no temporary files").containsExactly(file);
      }
    }
  }

  @Test
  void batch_norm_statistics_do_not_depend_on_the_workers() {
    float[] expected = scoresAfterTraining(1, 0);
    assertThat(scoresAfterTraining(3, 10)).isEqualTo(expected);
  }

  private static float[] scoresAfterTraining(int workers, int crashes) {
    try (TorchModel<Quadrants> model = Quadrants.convolutional();
        SimulatedTraining<Quadrants> job =
            new SimulatedTraining<>(model, Quadrants.batches(), workers, 6)) {
      float[] parameters = job.crash(crashes).finish().parameters();
      try (Model<Tensor, Tensor> served = model.open(parameters, CALIBRATION)) {
        return served.predict(List.of(images(Quadrants.generate(1_001, 10)))).get(0).floats();
      }
    }
  }

  @Test
  void batch_norm_uses_the_mean_of_all_calibration_batches() {
    // The network only normalises. Column 0 has means 1 and 5, and variances 2 and 8.
    float[][] first = {{0, 0}, {2, 100}};
    float[][] second = {{3, 0}, {7, 300}};
    try (TorchModel<float[][]> model =
            TorchModel.of(
                () -> new SequentialBlock().add(BatchNorm.builder().optEpsilon(0).build()),
                new Shape(2, 2),
                (network, rows, arrays) -> {
                  NDArray output = network.apply(arrays.create(rows));
                  return new TorchLoss(output.sum(), rows.length);
                });
        Model<Tensor, Tensor> served = model.open(model.initial(0), List.of(first, second))) {
      float[] normal = served.predict(List.of(Tensor.row(3, 100))).get(0).floats();
      assertThat(normal[0]).isCloseTo(0, within(1e-4f));
      assertThat(normal[1]).isCloseTo(0, within(1e-4f));
      normal = served.predict(List.of(Tensor.row(3 + (float) Math.sqrt(5), 100))).get(0).floats();
      assertThat(normal[0]).isCloseTo(1, within(1e-4f));

      assertThatThrownBy(() -> model.open(model.initial(0), List.of()))
          .isInstanceOf(IllegalArgumentException.class)
          .hasMessageContaining("at least one batch");
    }
  }

  @Test
  void requests_are_computed_together_and_bad_ones_fail_alone() {
    try (TorchModel<Quadrants> model = Quadrants.convolutional();
        Model<Tensor, Tensor> served = model.open(model.initial(1), CALIBRATION)) {
      Tensor one = images(Quadrants.generate(1, 1));
      Tensor three = images(Quadrants.generate(2, 3));
      List<Tensor> answers = served.predict(List.of(one, three));
      assertThat(answers).extracting(Tensor::rows).containsExactly(1, 3);
      assertThat(served.predict(List.of())).isEmpty();
      assertThat(answers.get(1).floats())
          .containsExactly(served.predict(List.of(three)).get(0).floats(), within(1e-5f));

      assertThatThrownBy(() -> served.check(Tensor.row(1, 2)))
          .isInstanceOf(IllegalArgumentException.class)
          .hasMessageContaining("[8, 1, 12, 12]")
          .hasMessageContaining("float[1, 2]");
    }
  }

  @Test
  void a_dimension_of_minus_one_has_any_length() {
    try (TorchModel<float[][]> model =
            TorchModel.of(
                () -> Linear.builder().setUnits(1).build(),
                new Shape(-1, -1, 2),
                (applied, rows, arrays) ->
                    new TorchLoss(applied.apply(arrays.create(rows)).sum(), rows.length));
        Model<Tensor, Tensor> served = model.open(model.initial(1), List.of())) {
      List<Tensor> texts =
          List.of(Tensor.of(new float[6], 1, 3, 2), Tensor.of(new float[10], 1, 5, 2));

      texts.forEach(served::check);

      assertThat(served.predict(texts))
          .extracting(answer -> answer.shape()[1])
          .containsExactly(3L, 5L);
      assertThat(model.exactName("v1")).startsWith(model.name("v1"));
      assertThatThrownBy(() -> served.check(Tensor.of(new float[6], 1, 2, 3)))
          .hasMessageContaining("[-1, -1, 2]");
    }
  }

  @Test
  void layers_that_are_not_trained_count_as_memory_and_integers_are_accepted() {
    Supplier<Block> network =
        () -> {
          Block fixed = Linear.builder().setUnits(1_000).build();
          fixed.freezeParameters(true);
          return new SequentialBlock().add(fixed).add(Linear.builder().setUnits(1).build());
        };
    try (TorchModel<float[][]> model =
            TorchModel.of(
                network,
                new Shape(1, 2),
                (applied, rows, arrays) ->
                    new TorchLoss(applied.apply(arrays.create(rows)).sum(), rows.length));
        Model<Tensor, Tensor> served = model.open(model.initial(1), List.of())) {
      assertThat(model.size()).isEqualTo(1_001);
      assertThat(served.bytes()).isEqualTo(4 * (1_001 + 3_000));

      Tensor integers = Tensor.of(new int[] {3, 4}, 1, 2);
      served.check(integers);
      assertThat(served.predict(List.of(integers)).get(0).floats())
          .isEqualTo(served.predict(List.of(Tensor.row(3, 4))).get(0).floats());
    }
  }

  @Test
  void a_file_of_another_network_is_refused(@TempDir Path directory) throws Exception {
    Path file = directory.resolve("model");
    try (TorchModel<Quadrants> model = Quadrants.convolutional();
        TorchModel<Quadrants> other = Quadrants.transformer()) {
      model.save(model.initial(1), CALIBRATION, file);
      assertThatThrownBy(() -> other.open(file))
          .isInstanceOf(IllegalArgumentException.class)
          .hasMessageContaining(file.toString());

      byte[] bytes = Files.readAllBytes(file);
      Files.write(file, Arrays.copyOf(bytes, bytes.length / 2));
      assertThatThrownBy(() -> model.open(file))
          .isInstanceOf(IllegalArgumentException.class)
          .hasMessageContaining(file.toString());
      assertThatThrownBy(() -> model.open(directory.resolve("missing")))
          .isInstanceOf(IllegalArgumentException.class)
          .hasMessageContaining("missing");
    }
  }

  /** Normalises, and has two outputs: one number for each row, without other dimensions of 1. */
  private static TorchModel<List<float[]>> squeezing(Shape input) {
    return TorchModel.of(
        () ->
            new SequentialBlock()
                .add(BatchNorm.builder().build())
                .add(Linear.builder().setUnits(1).build())
                .add(scores -> new NDList(scores.head().squeeze(), scores.head().argMax(1))),
        input,
        (network, rows, arrays) -> {
          NDArray batch = arrays.create(rows.toArray(float[][]::new));
          return new TorchLoss(network.apply(new NDList(batch)).head().sum(), rows.size());
        });
  }

  @Test
  void a_request_gets_the_same_first_output_alone_and_beside_one_of_another_type() {
    List<float[]> batch = List.of(new float[] {1, 2}, new float[] {3, 5});
    try (TorchModel<List<float[]>> model = squeezing(new Shape(2, 2));
        Model<Tensor, Tensor> served = model.open(model.initial(1), List.of(batch, List.of()))) {
      Tensor floats = Tensor.row(1, 2);
      Tensor together = served.predict(List.of(floats, floats)).get(0);

      assertThat(served.predict(List.of(floats, Tensor.of(new double[] {1, 2}, 1, 2))))
          .hasSize(2)
          .allSatisfy(alone -> {
            assertThat(alone.shape()).containsExactly(1);
            assertThat(alone.floats()[0]).isFinite().isCloseTo(together.floats()[0], within(1e-5f));
          });
    }
  }

  @Test
  void a_network_with_two_outputs_has_an_exact_name_whatever_the_rows_of_its_shape() {
    for (int rows : new int[] {-1, 1}) {
      try (TorchModel<List<float[]>> model = squeezing(new Shape(rows, 2))) {
        assertThat(model.exactName("v1")).startsWith(model.name("v1") + "-");
      }
    }
  }

  @Test
  void a_nan_in_a_calibration_batch_is_refused() {
    List<float[]> batch = List.of(new float[] {1, Float.NaN}, new float[] {3, 5});
    try (TorchModel<List<float[]>> model = squeezing(new Shape(2, 2))) {
      assertThatThrownBy(() -> model.open(model.initial(1), List.of(batch)))
          .isInstanceOf(IllegalArgumentException.class)
          .hasMessageContaining("calibration must give finite statistics");
    }
  }

  @Test
  void a_calibration_batch_that_does_not_reach_a_layer_does_not_count() {
    float[][] batch = {{1, 2}, {3, 6}};
    float[][] skipped = {{9, 9}};
    try (TorchModel<float[][]> model =
        TorchModel.of(
            () -> BatchNorm.builder().build(),
            new Shape(2, 2),
            (network, rows, arrays) ->
                rows.length == 1
                    ? new TorchLoss(arrays.zeros(new Shape()), 0)
                    : new TorchLoss(network.apply(arrays.create(rows)).sum(), rows.length))) {
      for (List<float[][]> batches : List.of(List.of(batch, skipped), List.of(skipped, batch))) {
        try (Model<Tensor, Tensor> served = model.open(model.initial(0), batches)) {
          assertThat(served.predict(List.of(Tensor.row(2, 4))).get(0).floats())
              .containsExactly(new float[2], within(1e-4f));
        }
      }
      assertThatThrownBy(() -> model.open(model.initial(0), List.<float[][]>of(skipped)))
          .hasMessageContaining("at least one batch with examples");
    }
  }

  @Test
  void calibration_batches_draw_different_dropout_masks() {
    float[][] batch = {{10, 10}, {10, 10}, {10, 10}};
    try (TorchModel<float[][]> model =
            TorchModel.of(
                () ->
                    new SequentialBlock()
                        .add(Dropout.builder().build())
                        .add(BatchNorm.builder().build()),
                new Shape(3, 2),
                (network, rows, arrays) ->
                    new TorchLoss(network.apply(arrays.create(rows)).sum(), rows.length));
        Model<Tensor, Tensor> served =
            model.open(model.initial(0), Collections.nCopies(200, batch))) {
      // One mask for three rows cannot drop half of them, so its mean is far from 10.
      assertThat(served.predict(List.of(Tensor.row(10, 10))).get(0).floats())
          .containsExactly(new float[2], within(0.15f));
    }
  }

  @Test
  void a_shared_layer_and_huge_features_are_calibrated() {
    Supplier<Block> network =
        () -> {
          Block shared = BatchNorm.builder().build();
          return new ParallelBlock(outputs -> outputs.get(0), List.of(shared, shared));
        };
    try (TorchModel<float[][]> model =
        TorchModel.of(
            network,
            new Shape(2, 1),
            (applied, rows, arrays) ->
                new TorchLoss(applied.apply(arrays.create(rows)).sum(), rows.length))) {
      for (float unit : new float[] {1, 1e17f}) {
        float[][] batch = {{unit}, {3 * unit}};
        try (Model<Tensor, Tensor> served =
            model.open(model.initial(0), List.<float[][]>of(batch))) {
          assertThat(served.predict(List.of(Tensor.row(3 * unit))).get(0).floats()[0])
              .isCloseTo((float) Math.sqrt(0.5), within(1e-3f));
        }
      }
    }
  }
}
