package io.quorate.serve;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.onnx.OnnxModel;
import io.quorate.resilience.serving.Tensor;
import io.quorate.resilience.serving.Tensors;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Base64;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ClusterModelOpenerTest {
  /** The ONNX graph {@code scores = Sqrt(x); label = ArgMax(scores)}, for rows of two floats. */
  private static final String CLASSIFIER =
      "CAg6hwEKEQoBeBIGc2NvcmVzIgRTcXJ0CiQKBnNjb3JlcxIFbGFiZWwiBkFyZ01heCoLCgRheGlzGAGg"
          + "AQISAWdaFAoBeBIPCg0IARIJCgMSAW4KAggCYhgKBWxhYmVsEg8KDQgHEgkKAxIBbgoCCAFiGQoGc2Nv"
          + "cmVzEg8KDQgBEgkKAxIBbgoCCAJCBAoAEA0=";

  @TempDir private Path directory;

  private Tensors requestLabel(boolean allowsNan) throws IOException {
    Path file = Files.write(directory.resolve("m.onnx"), Base64.getDecoder().decode(CLASSIFIER));
    Tensors input = Tensors.of("x", Tensor.row(-1, -1)).withRequestedOutputs(List.of("label"));
    try (OnnxModel model = ModelFormats.openInPlace(file, allowsNan)) {
      model.chooseBatchRows(64);
      return model.predict(List.of(input)).get(0);
    }
  }

  @Test
  void a_label_fails_the_check_if_its_unrequested_scores_are_nan() throws IOException {
    Tensors answer = requestLabel(false);
    assertThatThrownBy(() -> ClusterModelOpener.check(false).test(answer))
        .hasMessageContaining("scores has NaN");
  }

  @Test
  void without_the_check_only_requested_outputs_are_fetched() throws IOException {
    assertThat(requestLabel(true).byName()).containsOnlyKeys("label");
  }
}
