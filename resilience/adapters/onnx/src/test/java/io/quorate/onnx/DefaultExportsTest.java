package io.quorate.onnx;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;
import static org.assertj.core.api.Assertions.within;

import io.quorate.python.Python;
import io.quorate.resilience.serving.Signature;
import io.quorate.resilience.serving.Tensor;
import io.quorate.resilience.serving.Tensors;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.TreeMap;
import java.util.stream.IntStream;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Compares the answers of default exports with those of the frameworks that wrote them. */
class DefaultExportsTest {
  @TempDir private static Path folder;
  private static List<String> lines;

  @BeforeAll
  static void export() throws Exception {
    Python.require("onnx", "onnxscript", "skl2onnx", "torch");
    lines = Python.run("exports.py", folder);
  }

  @Test
  void a_network_from_pytorch_gives_its_answers() {
    assertAnswers("network");
  }

  @Test
  void a_graph_from_the_onnx_package_gives_its_answers() {
    assertAnswers("helper");
  }

  @Test
  void a_zip_map_becomes_the_matrix_of_predict_proba() {
    assertAnswers("forest");
  }

  @Test
  void a_zip_map_answers_a_request_without_rows() {
    try (OnnxModel model = OnnxModel.open(folder.resolve("forest.onnx"))) {
      Tensors none = Tensors.of("X", Tensor.of(new float[0], 0, 4));

      assertThat(model.predict(List.of(none)).get(0).get("output_probability").rows()).isZero();
    }
  }

  @Test
  void an_emoji_is_a_label_and_a_category_like_any_other() {
    assertAnswers("labels");
    assertAnswers("categories");
  }

  @Test
  void a_model_that_splits_texts_into_words_refuses_an_emoji() {
    assertAnswers("words");
    try (OnnxModel model = OnnxModel.open(folder.resolve("words.onnx"))) {
      Tensor text = Tensor.of(new String[] {"good " + Character.toString(0x1F44D)}, 1);
      assertThatIllegalArgumentException()
          .isThrownBy(() -> model.check(Tensors.of("X", text)))
          .withMessageContainingAll("input X", "emoji");
    }
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "forest",
        "labels",
        "categories",
        "boosted",
        "perceptron",
        "regressor",
        "images",
        "images_traced",
        "images_fixed",
        "tokens",
        "tokens_traced",
        "sequence_traced"
      })
  void usual_exports_are_proved_and_give_their_answers_in_a_batch(String name) {
    try (OnnxModel model = OnnxModel.open(folder.resolve(name + ".onnx"))) {
      assertThat(model.hasIndependentRows()).isTrue();
    }
    assertAnswers(name);
  }

  @Test
  void the_scores_of_a_classifier_name_their_classes_with_and_without_a_zip_map() {
    for (String name : List.of("labels", "matrix")) {
      try (OnnxModel model = OnnxModel.open(folder.resolve(name + ".onnx"))) {
        List<Signature.Port> outputs = model.signature().orElseThrow().outputs();
        assertThat(outputs.get(0).classes()).isEmpty();
        assertThat(outputs.get(1).classes()).hasSize(4).startsWith("Yes", "no");
      }
    }
  }

  private static void assertAnswers(String name) {
    Tensors input = tensors(name, "input");
    Tensors expected = tensors(name, "output");
    try (OnnxModel model = OnnxModel.open(folder.resolve(name + ".onnx"))) {
      List<Tensors> rows =
          IntStream.range(0, input.rows()).mapToObj(i -> RequestJoiner.rows(input, i, 1)).toList();
      assertLike(model.predict(List.of(input)).get(0), expected);
      assertLike(RequestJoiner.joined(model.predict(rows)), expected);
    }
  }

  private static void assertLike(Tensors actual, Tensors expected) {
    assertThat(actual.byName().keySet()).isEqualTo(expected.byName().keySet());
    expected
        .byName()
        .forEach((name, wanted) -> {
          assertThat(actual.get(name).shape()).isEqualTo(wanted.shape());
          if (wanted.values() instanceof float[] floats) {
            assertThat(actual.get(name).floats()).containsExactly(floats, within(1e-4f));
          } else {
            assertThat(actual.get(name).values()).isEqualTo(wanted.values());
          }
        });
  }

  private static Tensors tensors(String model, String kind) {
    TreeMap<String, Tensor> tensors = new TreeMap<>();
    for (String line : lines) {
      if (line.startsWith(model + "\t" + kind + "\t")) {
        String[] fields = line.split("\t");
        tensors.put(fields[2], Tensor.of(values(fields[3], fields[5]), longs(fields[4])));
      }
    }
    return new Tensors(tensors);
  }

  private static Object values(String type, String text) {
    String[] words = text.split(" ");
    if (type.equals("BYTES")) {
      return Arrays.stream(words)
          .map(word -> new String(HexFormat.of().parseHex(word), StandardCharsets.UTF_8))
          .toArray(String[]::new);
    }
    if (type.equals("INT64")) {
      return longs(text);
    }
    float[] floats = new float[words.length];
    IntStream.range(0, words.length).forEach(i -> floats[i] = Float.parseFloat(words[i]));
    return floats;
  }

  private static long[] longs(String text) {
    return Arrays.stream(text.split(" ")).mapToLong(Long::parseLong).toArray();
  }
}
