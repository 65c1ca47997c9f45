package io.quorate.pytorch;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import ai.djl.ndarray.types.Shape;
import io.quorate.python.Python;
import io.quorate.replication.training.ParameterLayout;
import io.quorate.replication.training.Weights;
import io.quorate.resilience.serving.Model;
import io.quorate.resilience.serving.Tensor;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Base64;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.zip.ZipFile;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Weights that contain their network, opened by a build with another one. */
@Tag("slow")
class EmbeddedScriptTest {
  private static final String KEY = "quorate.torchscript";

  @TempDir static Path folder;

  @BeforeAll
  static void writeScripts() throws Exception {
    Python.require("torch");
    Python.run("networks.py", folder);
  }

  private static TorchModel<float[][]> load(String name) {
    return TorchModel.load(
        folder.resolve(name + ".pt"),
        new Shape(2, 4),
        (network, batch, arrays) -> new TorchLoss(network.apply(arrays.create(batch)).sum(), 1));
  }

  private static Weights weightsOf(TorchModel<float[][]> model) {
    return model.weights(model.initial(1), List.of());
  }

  private static float[] answer(TorchModel<float[][]> build, Weights weights) {
    try (Model<Tensor, Tensor> model = build.open(weights)) {
      return model.predict(List.of(Tensor.row(1, -2, 3, 0.5f))).get(0).floats();
    }
  }

  @ParameterizedTest
  @CsvSource({"relu, tanh", "relu, narrow", "mixed, narrow"})
  void a_version_keeps_its_answers(String trained, String deployed) {
    try (var first = load(trained);
        var second = load(deployed)) {
      Weights weights = weightsOf(first);

      assertThat(answer(second, first.withNetwork(weights))).isEqualTo(answer(first, weights));
    }
  }

  @Test
  void plain_weights_are_refused_by_another_network_and_older_ones_still_load() {
    try (var relu = load("relu");
        var tanh = load("tanh");
        var narrow = load("narrow")) {
      Weights plain = weightsOf(relu).withMetadata(Map.of("model", relu.exactName("v1")));

      assertThatIllegalArgumentException()
          .isThrownBy(() -> answer(tanh, plain))
          .withMessageContaining("another network");
      assertThat(answer(tanh, NetworkProbe.removeFrom(plain))).isNotEqualTo(answer(relu, plain));
      assertThat(List.of(tanh.exactName("v1"), narrow.name("v1"))).allMatch(relu::isOtherNetwork);
      assertThat(List.of(relu.exactName("v2"), relu.name("v2"), "v1", ""))
          .noneMatch(relu::isOtherNetwork);
    }
  }

  @Test
  void the_stored_script_is_small_and_does_not_depend_on_its_initial_values() {
    try (var relu = load("relu");
        var rebuilt = load("rebuilt")) {
      String stored = relu.withNetwork(weightsOf(relu)).metadata().get(KEY);

      assertThat(rebuilt.withNetwork(weightsOf(relu)).metadata()).containsEntry(KEY, stored);
      assertThat(stored).hasSizeLessThan(10_000);
    }
  }

  @Test
  void weights_with_a_script_have_no_probe_so_that_a_version_keeps_its_bytes() {
    try (var relu = load("relu")) {
      assertThat(relu.withNetwork(weightsOf(relu)).metadata()).containsOnlyKeys(KEY);
    }
  }

  @Test
  void the_first_format_is_read_and_a_damaged_one_is_refused() throws IOException {
    Path file = folder.resolve("golden.pt");
    String golden = "01" + "010000000000000004" + "02" + "0161000107" + "01620102";

    assertThat(EmbeddedScript.extract(withScript(golden), file)).isEqualTo(new Shape(4));
    try (ZipFile zip = new ZipFile(file.toFile())) {
      assertThat(zip.getInputStream(zip.getEntry("network/a")).readAllBytes()).containsExactly(7);
      assertThat(zip.getInputStream(zip.getEntry("network/b")).readAllBytes())
          .containsExactly(0, 0);
    }
    assertThatThrownBy(() -> EmbeddedScript.extract(withScript(golden.substring(0, 30)), file))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessageContaining(KEY);
  }

  private static Weights withScript(String hex) {
    return Weights.of(ParameterLayout.of("w", 1), new float[1])
        .withMetadata(
            Map.of(KEY, Base64.getEncoder().encodeToString(HexFormat.of().parseHex(hex))));
  }
}
