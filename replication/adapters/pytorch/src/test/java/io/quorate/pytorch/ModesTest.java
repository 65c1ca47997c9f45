package io.quorate.pytorch;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.within;

import ai.djl.ndarray.types.Shape;
import ai.djl.nn.Activation;
import ai.djl.nn.Block;
import ai.djl.nn.Parameter;
import ai.djl.nn.SequentialBlock;
import ai.djl.nn.core.Linear;
import ai.djl.nn.norm.BatchNorm;
import ai.djl.nn.norm.Dropout;
import ai.djl.training.initializer.ConstantInitializer;
import io.quorate.replication.training.ParameterLayout;
import io.quorate.replication.training.StepContext;
import io.quorate.replication.training.Weights;
import io.quorate.replication.training.buffer.BufferGradient;
import io.quorate.resilience.serving.Model;
import io.quorate.resilience.serving.Tensor;
import java.io.IOException;
import java.nio.FloatBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.SplittableRandom;
import java.util.TreeSet;
import java.util.concurrent.FutureTask;
import java.util.function.Supplier;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Statistics, frozen layers, tied weights and named tensors. */
class ModesTest {
  private static final Shape INPUT = new Shape(2, 1);
  private static final float[] BATCH = {18, 22, 18, 22};
  private static final Objective<float[]> SUM =
      (network, batch, arrays) ->
          new TorchLoss(
              network.apply(arrays.create(batch, new Shape(batch.length, 1))).sum(), batch.length);

  @TempDir Path directory;

  private TorchModel<float[]> load(ScriptModule script) throws IOException {
    return TorchModel.load(script.write(directory.resolve("script.pt")), INPUT, SUM);
  }

  private static float answer(TorchModel<float[]> model, List<float[]> calibration, float input) {
    try (Model<Tensor, Tensor> served = model.open(model.initial(0), calibration)) {
      return served.predict(List.of(Tensor.row(input))).get(0).floats()[0];
    }
  }

  @ParameterizedTest
  @ValueSource(doubles = {0.1, 0.01})
  void one_batch_gives_a_script_its_statistics(double momentum) throws IOException {
    try (TorchModel<float[]> model = load(ScriptModule.norm(momentum, true))) {
      assertThat(answer(model, List.of(BATCH), 20)).isCloseTo(0, within(0.01f));
      assertThat(model.weights(model.initial(0), List.of(BATCH)).tensor("spread")[0])
          .isCloseTo(16 / 3f, within(0.01f));
      assertThatThrownBy(() -> answer(model, List.of(), 20))
          .hasMessageContaining("at least one batch");
      assertThatThrownBy(() -> answer(model, List.of(new float[] {1, Float.NaN}), 20))
          .hasMessageContaining("NaN");
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void a_frozen_part_of_a_script_keeps_its_statistics(boolean byEval) throws Exception {
    ScriptModule part =
        byEval ? ScriptModule.norm(0.1, true).eval() : ScriptModule.norm(0.1, false);
    try (TorchModel<float[]> model =
        load(
            ScriptModule.scale("torch.mul((self.part).forward(x, ), self.weight)")
                .with("part", part))) {
      assertThat(Gradients.of(model, model.initial(0), BATCH, 0).loss().mean())
          .isCloseTo(20, within(0.01));
      assertThat(answer(model, List.of(BATCH), 5)).isCloseTo(5, within(0.01f));
      model.save(model.initial(0), List.of(), directory.resolve("saved.pt"));
      try (Model<Tensor, Tensor> served = model.open(directory.resolve("saved.pt"))) {
        assertThat(served.predict(List.of(Tensor.row(5))).get(0).floats()[0])
            .isCloseTo(5, within(0.01f));
      }
    }
  }

  private static Block fineTuned() {
    Block backbone =
        new SequentialBlock().add(BatchNorm.builder().build()).add(Dropout.builder().build());
    backbone.freezeParameters(true);
    return new SequentialBlock()
        .add(backbone)
        .add(Linear.builder().setUnits(1).optBias(false).build());
  }

  private static Weights pretrained(float mean) {
    ParameterLayout layout =
        ParameterLayout.of("1.weight", 1, 1)
            .and("0.0.running_mean", 1)
            .and("0.0.running_var", 1)
            .and("0.0.weight", 1)
            .and("0.0.bias", 1);
    return Weights.of(layout, new float[] {3, mean, 4, 1, 0});
  }

  @Test
  void a_frozen_backbone_in_java_computes_with_its_imported_statistics() throws Exception {
    try (TorchModel<float[]> plain = TorchModel.of(ModesTest::fineTuned, INPUT, SUM);
        TorchModel<float[]> model = plain.withWeights(pretrained(10));
        TorchModel<float[]> other = plain.withWeights(pretrained(11));
        TorchModel<float[]> strict = plain.withStrictLayout()) {
      assertThat(model.layout()).isEqualTo(ParameterLayout.of("1.weight", 1, 1));
      assertThat(Gradients.of(model, model.initial(0), BATCH, 0).loss().mean())
          .isCloseTo(15, within(0.01));
      assertThat(answer(model, List.of(BATCH), 12)).isCloseTo(3, within(0.01f));
      assertThat(model.weights(new float[] {7}, List.of()).parameters(pretrained(0).layout()))
          .containsExactly(7, 10, 4, 1, 0);
      assertThat(model.name("v1")).isNotEqualTo(other.name("v1"));
      assertThat(strict.name("v1")).isNotEqualTo(plain.name("v1"));
    }
  }

  private TorchModel<float[]> withFrozenScale(float scale) {
    return TorchModel.of(
        () -> {
          Linear frozen = Linear.builder().setUnits(1).optBias(false).build();
          frozen.setInitializer(new ConstantInitializer(scale), Parameter.Type.WEIGHT);
          frozen.freezeParameters(true);
          return new SequentialBlock().add(frozen).add(Linear.builder().setUnits(1).build());
        },
        INPUT,
        SUM);
  }

  @Test
  void other_frozen_values_keep_the_name_and_change_the_digest_of_the_gradient() {
    try (TorchModel<float[]> model = withFrozenScale(2);
        TorchModel<float[]> same = withFrozenScale(2);
        TorchModel<float[]> other = withFrozenScale(3)) {
      assertThat(other.name("v1")).isEqualTo(model.name("v1"));
      assertThat(model.gradient().frozenDigest())
          .isEqualTo(same.gradient().frozenDigest())
          .isNotEqualTo(other.gradient().frozenDigest());
      assertThat(model.gradient().repeatsParameters()).isFalse();
    }
  }

  @Test
  void a_gradient_that_is_put_into_a_buffer_equals_the_added_one() throws Exception {
    try (TorchModel<float[]> model =
        TorchModel.of(
            () -> new SequentialBlock().add(Linear.builder().setUnits(3).build()), INPUT, SUM)) {
      float[] parameters = model.initial(0);
      float[] gradient = new float[model.size()];
      Arrays.fill(gradient, Float.NaN);
      StepContext context = new StepContext(0, 0, 0, 0, 1, () -> false);

      ((BufferGradient<float[]>) model.gradient())
          .put(parameters, BATCH, FloatBuffer.wrap(gradient)::put, context);

      assertThat(gradient).isEqualTo(Gradients.of(model, parameters, BATCH, 0).sum());
    }
  }

  @Test
  void tied_weights_count_once() throws Exception {
    ScriptModule part = ScriptModule.scale("torch.mul(x, self.weight)");
    try (TorchModel<float[]> plain =
            load(
                new ScriptModule("Both", "torch.mul((self.part).forward(x, ), self.weight)")
                    .tiedTo(part)
                    .with("part", part));
        TorchModel<float[]> model = plain.withStrictLayout()) {
      assertThat(model.initial(0)).containsExactly(1);
      assertThat(Gradients.of(model, new float[] {3}, BATCH, 0).sum()).containsExactly(2 * 3 * 80);
      assertThat(plain.size()).isEqualTo(2);
      assertThat(plain.gradient().repeatsParameters()).isTrue();
      assertThat(model.gradient().repeatsParameters()).isFalse();
      assertThat(Gradients.of(plain, plain.initial(0), BATCH, 0).sum()).containsExactly(160, 160);
    }
  }

  @Test
  void a_network_whose_dropout_is_always_on_is_not_served() throws IOException {
    Path script =
        ScriptModule.scale("torch.mul(torch.dropout(x, 0.5, True), self.weight)")
            .write(directory.resolve("traced.pt"));
    try (TorchModel<float[]> model = TorchModel.load(script, new Shape(2, 50), SUM)) {
      assertThatThrownBy(() -> model.open(model.initial(0), List.of()))
          .hasMessageContaining("traced in training");
    }
  }

  @Test
  void the_first_gradient_of_a_new_thread_has_the_bits_of_later_ones() throws Exception {
    Supplier<Block> network =
        () ->
            new SequentialBlock()
                .add(Linear.builder().setUnits(128).build())
                .add(Activation::relu)
                .add(Linear.builder().setUnits(10).build());
    float[] pixels = new float[64 * 784];
    SplittableRandom random = new SplittableRandom(1);
    for (int i = 0; i < pixels.length; i++) {
      pixels[i] = random.nextFloat();
    }
    try (TorchModel<float[]> model =
        TorchModel.of(
            network,
            new Shape(64, 784),
            (layers, batch, arrays) ->
                new TorchLoss(
                    layers.apply(arrays.create(batch, new Shape(64, 784))).square().sum(), 64))) {
      float[] parameters = model.initial(1);
      float[] here = Gradients.of(model, parameters, pixels, 0).sum();
      FutureTask<Gradients> there =
          new FutureTask<>(() -> Gradients.of(model, parameters, pixels, 0));
      new Thread(there).start();

      assertThat(there.get().sum()).isEqualTo(here);
    }
  }

  @Test
  void a_damaged_pickle_is_read_or_refused() {
    byte[] good =
        (ScriptModule.norm(0.1, true).pickle(new TreeSet<>(), new ArrayList<>()) + ".")
            .getBytes(StandardCharsets.ISO_8859_1);
    SplittableRandom random = new SplittableRandom(1);
    int refused = 0;
    for (int i = 0; i < 20_000; i++) {
      byte[] bytes = good.clone();
      bytes[random.nextInt(bytes.length)] = (byte) random.nextInt();
      try {
        PickleReader.read(bytes);
      } catch (IOException e) {
        refused++;
      }
    }
    assertThat(refused).isBetween(1_000, 19_000);
  }
}
