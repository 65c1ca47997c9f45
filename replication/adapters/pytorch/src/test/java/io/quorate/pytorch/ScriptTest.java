package io.quorate.pytorch;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import ai.djl.ndarray.types.Shape;
import io.quorate.resilience.serving.Model;
import io.quorate.resilience.serving.Tensor;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Networks from TorchScript files. */
class ScriptTest {
  private static final Shape INPUT = new Shape(1, Quadrants.SIDE * Quadrants.SIDE);

  private static TorchModel<Quadrants> load(Path script) {
    return TorchModel.load(
        script,
        INPUT,
        (network, batch, arrays) ->
            TorchLoss.crossEntropy(
                network.apply(batch.images(arrays).reshape(-1, INPUT.get(1))),
                batch.labels(arrays)));
  }

  @Test
  void a_script_is_trained_saved_and_opened_again(@TempDir Path directory) throws Exception {
    Path script = ScriptFile.write(directory.resolve("scores.pt"), ScriptFile.LINEAR, 144, 4);
    Path file = directory.resolve("trained.pt");
    Tensor image = Tensor.of(Quadrants.generate(5, 1).pixels(), 1, 144);
    try (TorchModel<Quadrants> model = load(script)) {
      assertThat(model.size()).isEqualTo(576);
      assertThat(model.initial(1)).containsOnly(1);
      float[] trained;
      try (SimulatedTraining<Quadrants> job =
          new SimulatedTraining<>(model, Quadrants.batches(), 2, 1)) {
        trained = job.crash(5).finish().parameters();
        assertThat(job.steps.lastEntry().getValue().loss().mean())
            .isLessThan(job.steps.get(0L).loss().mean());
      }
      model.save(trained, List.of(), file);
      try (Model<Tensor, Tensor> opened = model.open(trained, List.of());
          Model<Tensor, Tensor> read = model.open(file)) {
        float[] scores = opened.predict(List.of(image)).get(0).floats();
        assertThat(scores).hasSize(4);
        assertThat(read.predict(List.of(image)).get(0).floats()).isEqualTo(scores);
      }
    }
    try (TorchModel<Quadrants> again = load(file)) {
      assertThat(again.initial(1)).doesNotContain(1);
    }
  }

  @Test
  void the_first_gradient_has_the_same_bits_as_later_ones(@TempDir Path directory)
      throws Exception {
    Path script = ScriptFile.write(directory.resolve("scores.pt"), ScriptFile.LINEAR, 144, 4);
    Quadrants batch = Quadrants.generate(3, 16);
    try (TorchModel<Quadrants> model = load(script)) {
      float[] parameters = model.initial(1);
      float[] first = Gradients.of(model, parameters, batch, 0).sum();
      assertThat(Gradients.of(model, parameters, batch, 1).sum()).isNotEqualTo(first);
      for (int i = 0; i < 5; i++) {
        assertThat(Gradients.of(model, parameters, batch, 0).sum()).isEqualTo(first);
      }
    }
  }

  @Test
  void a_script_that_reads_tokens_has_an_exact_name(@TempDir Path directory) throws Exception {
    Path script = ScriptFile.write(directory.resolve("tokens.pt"), ScriptFile.EMBEDDING, 50, 4);
    try (TorchModel<long[][]> model =
        TorchModel.load(
            script,
            new Shape(2, 6),
            (network, tokens, arrays) ->
                TorchLoss.crossEntropy(
                    network.apply(arrays.create(tokens)),
                    arrays.zeros(new Shape(tokens.length))))) {
      assertThat(model.exactName("v1")).startsWith(model.name("v1") + "-");
      long[][] tokens = {{1, 2, 3, 4, 5, 6}, {7, 7, 7, 7, 7, 7}};
      assertThat(Gradients.of(model, model.initial(0), tokens, 0).loss().weight()).isEqualTo(2);
      try (Model<Tensor, Tensor> served = model.open(model.initial(0), List.of())) {
        Tensor answer = served.predict(List.of(Tensor.of(tokens[0], 1, 6))).get(0);
        assertThat(answer.floats()).containsExactly(1, 1, 1, 1);
        Tensor unknown = Tensor.of(new long[] {1, 2, 3, 4, 5, 50}, 1, 6);
        assertThatThrownBy(() -> served.predict(List.of(unknown)))
            .hasMessageContaining("out of range");
      }
    }
  }

  @Test
  void files_that_are_no_scripts_are_refused_by_name(@TempDir Path directory) throws Exception {
    assertThatThrownBy(() -> load(directory.resolve("missing.pt")))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessageContaining("missing.pt");
    Path text = Files.writeString(directory.resolve("text.pt"), "no zip file");
    assertThatThrownBy(() -> load(text))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessageContaining("text.pt");
  }
}
