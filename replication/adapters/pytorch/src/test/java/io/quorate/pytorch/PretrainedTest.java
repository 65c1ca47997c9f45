package io.quorate.pytorch;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import ai.djl.ndarray.NDArray;
import ai.djl.ndarray.NDList;
import ai.djl.ndarray.NDManager;
import ai.djl.ndarray.types.DataType;
import ai.djl.ndarray.types.Shape;
import ai.djl.nn.AbstractBlock;
import ai.djl.nn.Block;
import ai.djl.nn.SequentialBlock;
import ai.djl.nn.core.Linear;
import ai.djl.nn.norm.BatchNorm;
import ai.djl.training.ParameterStore;
import ai.djl.util.PairList;
import io.quorate.resilience.serving.Model;
import io.quorate.resilience.serving.Tensor;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.function.Supplier;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Networks with parts that were trained before. */
class PretrainedTest {
  private static final String PRODUCT = "torch.matmul(x, self.weight)";
  private static final Shape INPUT = new Shape(1, 2);
  private static final float[][] ROW = {{1, 2}};
  private static final Objective<float[][]> SUM =
      (network, rows, arrays) ->
          new TorchLoss(network.apply(arrays.create(rows)).sum(), rows.length);

  @TempDir private Path directory;

  private static Block linear() {
    return Linear.builder().setUnits(1).optBias(false).build();
  }

  private static float[] all(int size, float value) {
    float[] values = new float[size];
    Arrays.fill(values, value);
    return values;
  }

  @Test
  void a_script_within_a_network_is_trained_or_frozen_and_saved_with_it() throws Exception {
    Path script = ScriptFile.write(directory.resolve("part.pt"), PRODUCT, 2, 1);
    Path file = directory.resolve("whole");
    for (boolean frozen : new boolean[] {false, true}) {
      try (NDManager scripts = TorchEngine.instance().newBaseManager()) {
        Supplier<Block> network =
            () -> {
              Block part = new ScriptSource(script).create(scripts);
              part.freezeParameters(frozen);
              return new SequentialBlock().add(part).add(linear());
            };
        try (TorchModel<float[][]> model = TorchModel.of(network, INPUT, SUM)) {
          float[] twos = all(model.size(), 2);
          assertThat(Gradients.of(model, twos, ROW, 0).sum())
              .containsExactly(frozen ? new float[] {3} : new float[] {2, 4, 6});

          model.save(twos, List.of(), file);
          try (Model<Tensor, Tensor> read = model.open(file)) {
            assertThat(read.predict(List.of(Tensor.row(1, 2))).get(0).floats())
                .containsExactly(frozen ? 6 : 12);
          }
        }
      }
    }
  }

  @Test
  void weights_of_the_application_are_copied_for_each_lane() throws Exception {
    try (NDManager own = TorchEngine.instance().newBaseManager()) {
      NDArray weights = own.create(new float[][] {{3, 4}});
      Supplier<Block> network =
          () -> {
            Block layer = linear();
            layer.getParameters().get("weight").setArray(weights);
            return layer;
          };
      try (TorchModel<float[][]> model = TorchModel.of(network, INPUT, SUM)) {
        assertThat(model.initial(1)).containsExactly(3, 4);
        assertThat(Gradients.of(model, all(2, 0), ROW, 0).sum()).containsExactly(1, 2);
      }
      assertThat(weights.toFloatArray()).containsExactly(3, 4);
    }
  }

  @Test
  void statistics_are_not_trained_even_after_all_parameters_were_unfrozen() throws Exception {
    Supplier<Block> network =
        () -> {
          Block norm = BatchNorm.builder().build();
          norm.freezeParameters(false);
          return norm;
        };
    try (TorchModel<float[][]> model = TorchModel.of(network, INPUT, SUM)) {
      assertThat(Gradients.of(model, model.initial(1), new float[][] {{1, 2}, {3, 5}}, 0).sum())
          .hasSize(4);
    }
  }

  @Test
  void a_script_that_was_deleted_too_early_is_named_with_the_remedy() throws Exception {
    Path script = ScriptFile.write(directory.resolve("part.pt"), PRODUCT, 2, 1);
    try (TorchModel<float[][]> model = TorchModel.load(script, INPUT, SUM)) {
      Files.delete(script);

      assertThatThrownBy(() -> model.initial(1))
          .hasMessageContaining("part.pt is gone; it must stay");
    }
  }

  @Test
  void a_network_with_two_inputs_is_initialised_by_the_application() throws Exception {
    Supplier<Block> network =
        () ->
            new SequentialBlock()
                .add(inputs -> new NDList(inputs.get(0).mul(inputs.get(1))))
                .add(linear());
    Objective<float[][]> squares =
        (applied, rows, arrays) ->
            new TorchLoss(
                applied.apply(new NDList(arrays.create(rows), arrays.create(rows))).head().sum(),
                1);
    assertThatThrownBy(() -> TorchModel.of(network, INPUT, squares))
        .hasMessageContaining("initialised already");

    try (NDManager own = TorchEngine.instance().newBaseManager();
        TorchModel<float[][]> model =
            TorchModel.of(
                () -> {
                  Block block = network.get();
                  block.initialize(own, DataType.FLOAT32, INPUT, INPUT);
                  return block;
                },
                INPUT,
                squares)) {
      assertThat(Gradients.of(model, model.initial(1), ROW, 0).sum()).containsExactly(1, 4);
    }
  }

  /** Multiplies by constants that it creates once, as a positional encoding does. */
  private static final class Scaling extends AbstractBlock {
    private NDArray factors;

    @Override
    protected void initializeChildBlocks(NDManager manager, DataType type, Shape... inputs) {
      factors = manager.create(new float[] {10, 100});
    }

    @Override
    protected NDList forwardInternal(
        ParameterStore store, NDList inputs, boolean training, PairList<String, Object> more) {
      return new NDList(inputs.head().mul(factors));
    }

    @Override
    public Shape[] getOutputShapes(Shape[] inputs) {
      return inputs;
    }
  }

  @Test
  void constants_of_a_block_outlive_the_first_step_and_exist_after_a_file_was_read()
      throws Exception {
    try (TorchModel<float[][]> model =
        TorchModel.of(() -> new SequentialBlock().add(new Scaling()).add(linear()), INPUT, SUM)) {
      for (int step = 0; step < 2; step++) {
        assertThat(Gradients.of(model, all(2, 1), ROW, 0).sum()).containsExactly(10, 200);
      }
      model.save(all(2, 1), List.of(), directory.resolve("scaled"));
      try (Model<Tensor, Tensor> read = model.open(directory.resolve("scaled"))) {
        assertThat(read.predict(List.of(Tensor.row(1, 2))).get(0).floats()).containsExactly(210);
      }
    }
  }

  @Test
  void a_file_with_a_further_layer_or_of_another_format_is_refused() throws Exception {
    Path file = directory.resolve("deeper");
    try (TorchModel<float[][]> deeper =
            TorchModel.of(() -> new SequentialBlock().add(linear()).add(linear()), INPUT, SUM);
        TorchModel<float[][]> model =
            TorchModel.of(() -> new SequentialBlock().add(linear()), INPUT, SUM)) {
      deeper.save(deeper.initial(1), List.of(), file);

      assertThatThrownBy(() -> model.open(file)).hasMessageContaining("more layers");
      Files.writeString(file, "<html>Not Found</html>");
      assertThatThrownBy(() -> model.open(file)).hasMessageContaining("format of DJL");
    }
  }

  @Test
  void a_layer_that_all_lanes_would_share_is_refused() {
    Block shared = linear();
    try (TorchModel<float[][]> model =
        TorchModel.of(() -> new SequentialBlock().add(shared), INPUT, SUM)) {
      assertThatThrownBy(() -> model.initial(1)).hasMessageContaining("with new layers");
    }
  }

  @Test
  void a_layer_that_calibration_does_not_reach_keeps_its_statistics() {
    try (TorchModel<float[][]> model =
            TorchModel.of(
                () -> BatchNorm.builder().optEpsilon(0).build(),
                INPUT,
                (network, rows, arrays) -> new TorchLoss(arrays.create(0f), 1));
        Model<Tensor, Tensor> served = model.open(model.initial(1), List.<float[][]>of(ROW))) {
      assertThat(served.predict(List.of(Tensor.row(1, 2))).get(0).floats()).containsExactly(1, 2);
    }
  }

  private static String nameWithFrozenLayerOf(int units) {
    Supplier<Block> network =
        () -> {
          Block part =
              new SequentialBlock().add(Linear.builder().setUnits(units).build()).add(linear());
          part.freezeParameters(true);
          return new SequentialBlock().add(part).add(linear());
        };
    try (TorchModel<float[][]> model = TorchModel.of(network, INPUT, SUM)) {
      return model.name("v1");
    }
  }

  @Test
  void networks_that_differ_in_frozen_layers_have_different_names() {
    assertThat(nameWithFrozenLayerOf(4)).isNotEqualTo(nameWithFrozenLayerOf(8));
  }

  @Test
  void a_script_that_was_loaded_for_a_served_model_is_closed_with_it() throws Exception {
    Path script = ScriptFile.write(directory.resolve("part.pt"), PRODUCT, 2, 1);
    try (NDManager scripts = TorchEngine.instance().newBaseManager()) {
      Supplier<Block> network =
          () -> new SequentialBlock().add(new ScriptSource(script).create(scripts)).add(linear());
      try (TorchModel<float[][]> model = TorchModel.of(network, INPUT, SUM)) {
        model.open(model.initial(1), List.of()).close();
      }

      assertThat(scripts.getManagedArrays()).isEmpty();
    }
  }

  @Test
  void a_script_outlives_the_djl_model_that_has_loaded_it() throws Exception {
    Path script = ScriptFile.write(directory.resolve("part.pt"), PRODUCT, 2, 1);
    NDManager scripts = TorchEngine.instance().newBaseManager();
    Supplier<Block> network =
        () -> new SequentialBlock().add(new ScriptSource(script).create(scripts)).add(linear());
    try (TorchModel<float[][]> model = TorchModel.of(network, INPUT, SUM)) {
      // As the finalizer of a DJL model does.
      scripts.close();

      assertThat(Gradients.of(model, all(3, 2), ROW, 0).sum()).containsExactly(2, 4, 6);
    }
  }

  private TorchModel<float[][]> withScriptOf(int outputs, NDManager scripts) throws Exception {
    Path script = ScriptFile.write(directory.resolve(outputs + ".pt"), PRODUCT, 2, outputs);
    return TorchModel.of(
        () -> new SequentialBlock().add(new ScriptSource(script).create(scripts)), INPUT, SUM);
  }

  @Test
  void a_file_with_another_script_as_a_part_is_refused() throws Exception {
    Path file = directory.resolve("whole");
    try (NDManager scripts = TorchEngine.instance().newBaseManager();
        TorchModel<float[][]> narrow = withScriptOf(3, scripts);
        TorchModel<float[][]> wide = withScriptOf(5, scripts)) {
      wide.save(wide.initial(1), List.of(), file);

      assertThatThrownBy(() -> narrow.open(file)).hasMessageContaining("other parameters");
    }
  }

  @Test
  void a_network_that_is_only_a_script_is_saved() throws Exception {
    Path script = ScriptFile.write(directory.resolve("part.pt"), PRODUCT, 2, 1);
    Path file = directory.resolve("whole");
    try (NDManager scripts = TorchEngine.instance().newBaseManager();
        TorchModel<float[][]> model =
            TorchModel.of(() -> new ScriptSource(script).create(scripts), INPUT, SUM)) {
      model.save(all(2, 2), List.of(), file);

      try (Model<Tensor, Tensor> read = model.open(file)) {
        assertThat(read.predict(List.of(Tensor.row(1, 2))).get(0).floats()).containsExactly(6);
      }
    }
  }

  @Test
  void a_script_that_was_read_lists_the_parameters_of_the_file() throws Exception {
    Path file = directory.resolve("whole");
    try (NDManager scripts = TorchEngine.instance().newBaseManager();
        TorchModel<float[][]> model = withScriptOf(1, scripts)) {
      model.save(all(2, 2), List.of(), file);
      ScriptSource script = new ScriptSource(directory.resolve("1.pt"));

      Block read = new BlockSource(() -> script.create(scripts), INPUT).read(scripts, file);

      assertThat(read.getParameters().valueAt(0).getArray().toFloatArray()).containsExactly(2, 2);
    }
  }
}
