package io.quorate.torch;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.python.Python;
import io.quorate.resilience.serving.Tensor;
import io.quorate.resilience.serving.Tensors;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;

/** The Java code of {@code torch-serving.md}. */
class ServingPageTest {
  @Test
  void the_sample_gets_the_scores_of_one_row() throws Exception {
    Path folder = Exports.file("ranker").getParent();
    Path python = Python.environment();
    float[] scores;

    Torch torch = Torch.load(python);
    try (ExportedModel model = ExportedModel.open(torch, folder.resolve("ranker.pt2"))) {
      Tensors input =
          Tensors.of("dense", Tensor.row(0.1f, 0.2f, 0.3f, 0.4f, 0.5f))
              .with("ids", Tensor.of(new long[] {1, 2, 3, 4, 1, 2, 3, 4}, 1, 8));
      scores = model.answer(input).get("scores").floats();
    }

    assertThat(scores).hasSize(3).doesNotHaveDuplicates();
  }
}
