package io.quorate.pytorch;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.within;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import ai.djl.ndarray.NDArray;
import ai.djl.ndarray.NDList;
import ai.djl.ndarray.index.NDIndex;
import ai.djl.ndarray.types.Shape;
import ai.djl.nn.AbstractBlock;
import ai.djl.nn.Block;
import ai.djl.nn.ParallelBlock;
import ai.djl.nn.Parameter;
import ai.djl.nn.SequentialBlock;
import ai.djl.nn.core.Linear;
import ai.djl.training.ParameterStore;
import ai.djl.util.PairList;
import io.quorate.replication.training.Loss;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CyclicBarrier;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

/** Gradients of a single process. */
class GradientTest {
  private static final int SHARDS = 24;

  @Test
  void a_gradient_has_the_same_bits_on_every_lane() throws Exception {
    try (TorchModel<Quadrants> model = Quadrants.convolutional()) {
      assertThat(digests(model, 3)).isEqualTo(digests(model, 1));
    }
  }

  @Test
  void two_lanes_with_dropout_draw_the_same_masks_as_one() throws Exception {
    try (TorchModel<Quadrants> model = Quadrants.convolutional(() -> Quadrants.convolutional(0.5));
        TorchModel<Quadrants> transformer = Quadrants.transformer()) {
      List<String> alone = digests(model, 1);
      assertThat(alone).doesNotHaveDuplicates();
      assertThat(digests(model, 2)).isEqualTo(alone);
      assertThat(digests(transformer, 2)).isEqualTo(digests(transformer, 1));
    }
  }

  /** The gradients of all shards, computed by several threads. */
  private static List<String> digests(TorchModel<Quadrants> model, int threads) throws Exception {
    float[] parameters = model.initial(1);
    ExecutorService lanes = Executors.newFixedThreadPool(threads);
    try {
      List<Future<String>> digests = new ArrayList<>();
      for (int shard = 0; shard < SHARDS; shard++) {
        int own = shard;
        digests.add(
            lanes.submit(() -> {
              Quadrants batch = Quadrants.generate(own / 2, 32);
              return ModelNameDigest.of(Gradients.of(model, parameters, batch, own).sum(), 1) + own;
            }));
      }
      List<String> results = new ArrayList<>();
      for (Future<String> digest : digests) {
        results.add(digest.get(1, TimeUnit.MINUTES));
      }
      return results;
    } finally {
      lanes.shutdownNow();
    }
  }

  @Test
  void two_lanes_compute_gradients_at_the_same_time() throws Exception {
    CyclicBarrier both = new CyclicBarrier(2);
    List<Boolean> meets = new ArrayList<>(List.of(false));
    try (TorchModel<Quadrants> model =
        TorchModel.of(
            () -> Quadrants.convolutional(0),
            Quadrants.SHAPE,
            (network, batch, arrays) -> {
              NDArray scores = network.apply(batch.images(arrays));
              if (meets.get(0)) {
                meet(both);
              }
              return TorchLoss.crossEntropy(scores, batch.labels(arrays));
            })) {
      // The first gradient finds out that the network draws no random numbers.
      Gradients.of(model, model.initial(1), Quadrants.generate(1, 8), 0);
      meets.set(0, true);
      assertThat(digests(model, 2)).hasSize(SHARDS);
    }
  }

  private static void meet(CyclicBarrier both) {
    try {
      both.await(30, TimeUnit.SECONDS);
    } catch (Exception e) {
      throw new IllegalStateException("the other lane does not compute", e);
    }
  }

  private static TorchModel<float[][]> linear() {
    return TorchModel.of(
        () -> Linear.builder().setUnits(3).build(),
        new Shape(4, 5),
        (network, rows, arrays) -> {
          NDArray scores = network.apply(arrays.create(rows));
          return TorchLoss.crossEntropy(scores, arrays.zeros(new Shape(rows.length)));
        });
  }

  private static float[][] rows(int count) {
    float[][] rows = new float[count][5];
    for (int i = 0; i < count; i++) {
      for (int k = 0; k < 5; k++) {
        rows[i][k] = (i * 7 + k * 3) % 11 - 5;
      }
    }
    return rows;
  }

  @Test
  void shards_of_unequal_size_count_by_their_examples() throws Exception {
    try (TorchModel<float[][]> model = linear()) {
      float[] parameters = model.initial(3);
      float[][] rows = rows(12);

      Gradients whole = Gradients.of(model, parameters, rows, 0);
      Gradients small = Gradients.of(model, parameters, Arrays.copyOfRange(rows, 0, 2), 0);
      Gradients large = Gradients.of(model, parameters, Arrays.copyOfRange(rows, 2, 12), 1);

      assertThat(small.loss().weight()).isEqualTo(2);
      assertThat(small.loss().plus(large.loss()).mean())
          .isCloseTo(whole.loss().mean(), within(1e-5));
      for (int i = 0; i < parameters.length; i++) {
        assertThat(small.sum()[i] + large.sum()[i]).isCloseTo(whole.sum()[i], within(1e-4f));
      }
    }
  }

  @Test
  void padding_with_weight_zero_adds_nothing() throws Exception {
    try (TorchModel<float[][]> plain = linear();
        TorchModel<float[][]> padded =
            TorchModel.of(
                () -> Linear.builder().setUnits(3).build(),
                new Shape(4, 5),
                (network, rows, arrays) -> {
                  NDArray weights = arrays.zeros(new Shape(rows.length));
                  weights.set(new NDIndex(":6"), 1);
                  return TorchLoss.crossEntropy(
                      network.apply(arrays.create(rows)),
                      arrays.zeros(new Shape(rows.length)),
                      weights);
                })) {
      float[] parameters = plain.initial(3);
      Gradients expected = Gradients.of(plain, parameters, rows(6), 0);
      Gradients actual = Gradients.of(padded, parameters, rows(9), 0);
      assertThat(actual.loss().weight()).isEqualTo(6);
      assertThat(actual.sum()).containsExactly(expected.sum(), within(1e-4f));
    }
  }

  @Test
  void a_parameter_without_a_gradient_counts_as_zero() throws Exception {
    try (TorchModel<float[][]> model =
        TorchModel.of(
            () ->
                new ParallelBlock(
                    outputs -> new NDList(outputs.get(0).head(), outputs.get(1).head()),
                    List.<Block>of(
                        Linear.builder().setUnits(1).build(),
                        Linear.builder().setUnits(1).build())),
            new Shape(4, 5),
            (network, rows, arrays) ->
                new TorchLoss(
                    network.apply(new NDList(arrays.create(rows))).get(0).sum(), rows.length))) {
      float[] sum = Gradients.of(model, model.initial(1), rows(2), 0).sum();
      assertThat(sum).hasSize(12);
      assertThat(Arrays.copyOfRange(sum, 0, 6)).doesNotContain(0);
      assertThat(Arrays.copyOfRange(sum, 6, 12)).containsOnly(0);
    }
  }

  @Test
  void a_gradient_of_zeros_differs_from_a_missing_one_whatever_the_lane_has_computed()
      throws Exception {
    try (TorchModel<float[]> model =
        TorchModel.of(
            () ->
                new ParallelBlock(
                    outputs -> new NDList(outputs.get(0).head(), outputs.get(1).head()),
                    List.<Block>of(
                        Linear.builder().setUnits(1).optBias(false).build(),
                        Linear.builder().setUnits(1).optBias(false).build())),
            new Shape(1, 2),
            (network, batch, arrays) -> {
              NDArray row = arrays.create(new float[][] {{batch[1], batch[2]}});
              return new TorchLoss(network.apply(new NDList(row)).get((int) batch[0]).sum(), 1);
            })) {
      float[] initial = model.initial(1);
      assertThat(model.gradient().tensorLengths()).containsExactly(2, 2);
      for (int round = 0; round < 2; round++) {
        assertThat(Gradients.of(model, initial, new float[] {0, 0, 0}, 0).sum())
            .containsExactly(Float.MIN_VALUE, 0, 0, 0);
        assertThat(Gradients.of(model, initial, new float[] {1, 0, 3}, 0).sum())
            .containsExactly(0, 0, 0, 3);
        assertThat(Gradients.of(model, initial, new float[] {0, -2, 3}, 0).sum())
            .containsExactly(-2, 3, 0, 0);
      }
    }
  }

  @Test
  void a_frozen_layer_is_not_trained_and_is_the_same_on_every_lane() throws Exception {
    try (TorchModel<Quadrants> whole = Quadrants.convolutional();
        TorchModel<Quadrants> model =
            Quadrants.convolutional(() -> {
              SequentialBlock network = Quadrants.convolutional(0);
              network.getChildren().get(0).getValue().freezeParameters(true);
              return network;
            })) {
      // The first layer has 8 filters of 3 x 3 weights, and 8 biases.
      assertThat(model.size()).isEqualTo(whole.size() - 80);
      assertThat(digests(model, 3)).isEqualTo(digests(model, 1));
    }
  }

  @Test
  void a_gradient_that_is_not_a_number_leaves_no_trace_in_the_next_one() throws Exception {
    try (TorchModel<Quadrants> model = Quadrants.convolutional()) {
      float[] parameters = model.initial(1);
      Quadrants good = Quadrants.generate(1, 8);
      Quadrants bad = Quadrants.generate(1, 8);
      bad.pixels()[5] = Float.NaN;
      float[] expected = Gradients.of(model, parameters, good, 0).sum();

      assertThatThrownBy(() -> Gradients.of(model, parameters, bad, 0))
          .isInstanceOf(IllegalArgumentException.class)
          .hasMessageContaining("NaN");

      assertThat(Gradients.of(model, parameters, good, 0).sum()).isEqualTo(expected);
    }
  }

  @Test
  void ten_thousand_steps_leave_native_memory_flat() throws Exception {
    Path status = Path.of("/proc/self/status");
    assumeTrue(Files.exists(status), "resident memory is read from /proc");
    try (TorchModel<float[][]> model =
        TorchModel.of(
            Factors::new,
            new Shape(1, Factors.COUNT),
            (network, rows, arrays) ->
                new TorchLoss(network.apply(arrays.create(rows)).square().sum(), rows.length))) {
      float[] parameters = model.initial(1);
      float[][] rows = new float[1][Factors.COUNT];
      long[] peaks = new long[10];
      for (int step = 0; step < 10_000; step++) {
        Gradients.of(model, parameters, rows, 0);
        // Memory rises and falls with each garbage collection, so peaks are compared.
        if (step % 10 == 0) {
          peaks[step / 1_000] = Math.max(peaks[step / 1_000], residentKilobytes(status));
        }
      }
      assertThat(peaks[9]).as("kB, %s", Arrays.toString(peaks)).isLessThan(peaks[1] * 105 / 100);
    }
  }

  /**
   * Multiplies each input by a parameter. The product belongs to the manager of the parameter,
   * which lives as long as the network.
   */
  private static final class Factors extends AbstractBlock {
    static final int COUNT = 20_000;

    private final Parameter factors =
        addParameter(
            Parameter.builder()
                .setName("factors")
                .setType(Parameter.Type.WEIGHT)
                .optShape(new Shape(1, COUNT))
                .build());

    @Override
    protected NDList forwardInternal(
        ParameterStore store, NDList inputs, boolean training, PairList<String, Object> params) {
      NDArray input = inputs.singletonOrThrow();
      return new NDList(store.getValue(factors, input.getDevice(), training).mul(input));
    }

    @Override
    public Shape[] getOutputShapes(Shape[] inputs) {
      return inputs;
    }
  }

  private static long residentKilobytes(Path status) throws Exception {
    return Files.readAllLines(status).stream()
        .filter(line -> line.startsWith("VmRSS:"))
        .mapToLong(line -> Long.parseLong(line.replaceAll("\\D", "")))
        .findFirst()
        .orElseThrow();
  }

  @Test
  void bad_input_is_refused_by_name() throws Exception {
    try (TorchModel<float[][]> model = linear()) {
      assertThatThrownBy(() -> Gradients.of(model, new float[7], rows(1), 0))
          .isInstanceOf(IllegalArgumentException.class)
          .hasMessage("parameters must be 18 numbers, were 7");
    }
    assertThatThrownBy(() ->
            TorchModel.of(
                () -> new SequentialBlock().add(list -> list),
                new Shape(1, 2),
                (network, rows, arrays) -> new TorchLoss(arrays.create(0f), 1)))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessage("the network has no parameters to train");
    Block single = Linear.builder().setUnits(1).build();
    Objective<float[][]> constant =
        (network, rows, arrays) -> new TorchLoss(arrays.create(2f), rows.length);
    try (TorchModel<float[][]> model = TorchModel.of(() -> single, new Shape(4, 5), constant)) {
      assertThatThrownBy(() -> model.initial(1))
          .isInstanceOf(IllegalArgumentException.class)
          .hasMessageContaining("network must create a new block in each call");
    }
  }

  @Test
  void an_empty_batch_adds_nothing() throws Exception {
    try (TorchModel<List<float[]>> model =
        TorchModel.of(
            () -> Linear.builder().setUnits(1).build(),
            new Shape(1, 2),
            (network, rows, arrays) -> {
              throw new AssertionError("called for an empty batch");
            })) {
      Gradients empty = Gradients.of(model, model.initial(1), List.of(), 0);
      assertThat(empty.loss()).isEqualTo(Loss.NONE);
      assertThat(empty.sum()).containsOnly(0);
    }
  }
}
