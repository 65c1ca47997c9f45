package io.quorate.onnx;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.resilience.serving.Tensor;
import io.quorate.resilience.serving.Tensors;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class RowWiseGraphCheckTest {
  private static boolean isRowWise(byte[] model) throws IOException {
    return ModelOutline.of(new ByteArrayInputStream(model)).isRowWise();
  }

  /** Parses a node such as {@code y Softmax h axis=1}; a prefix of the operator is its domain. */
  private static OnnxProtoBuilder node(String text) {
    List<String> words = List.of(text.strip().split(" "));
    String operator = words.get(1);
    int colon = operator.indexOf(':');
    OnnxProtoBuilder node =
        new OnnxProtoBuilder()
            .text(2, words.get(0))
            .text(4, operator.substring(colon + 1))
            .text(7, operator.substring(0, Math.max(0, colon)));
    for (String word : words.subList(2, words.size())) {
      int sign = word.indexOf('=');
      if (sign < 0) {
        node.text(1, word);
      } else {
        long value = Long.parseLong(word.substring(sign + 1));
        node.message(5, new OnnxProtoBuilder().text(1, word.substring(0, sign)).number(3, value));
      }
    }
    return node;
  }

  @ParameterizedTest
  @CsvSource({
    "h MatMul x matrix; y Relu h, true",
    "h Gemm x matrix vector transB=1; y Softmax h, true",
    "h MatMul x matrix; s Add h vector; y LayerNormalization s vector axis=-1, true",
    "w Cast matrix to=1; y MatMul x w, true",
    "y Softmax x axis=1, true",
    "h Flatten x; y Softmax h, true",
    "y Flatten x axis=0, false",
    "y Softmax x, false",
    "h MatMul x vector; y Softmax h axis=-1, false",
    "h MatMul x matrix; y Softmax h axis=0, false",
    "h MatMul x matrix; y Softmax h axis=-2, false",
    "h Gemm x x transB=1; y MatMul h x, false",
    "y Gemm x matrix transA=1, false",
    "y BatchNormalization x vector vector vector vector training_mode=1, false",
    "y example:Relu x, false",
    "h Relu x; y CumSum h vector, false"
  })
  void only_listed_operators_that_keep_rows_apart_pass(String nodes, boolean passes)
      throws IOException {
    OnnxProtoBuilder graph = new OnnxProtoBuilder();
    List.of(nodes.split(";")).forEach(text -> graph.message(1, node(text)));
    graph.message(5, new OnnxProtoBuilder().bytes(1, new byte[] {4, 4}).text(8, "matrix"));
    graph.message(5, new OnnxProtoBuilder().number(1, 4).text(8, "vector"));

    assertThat(isRowWise(new OnnxProtoBuilder().message(7, graph).toByteArray())).isEqualTo(passes);
  }

  @Test
  void a_file_in_another_format_does_not_pass() throws IOException {
    assertThat(isRowWise(new byte[] {20, 0, 0, 0, 'O', 'R', 'T', 'M'})).isFalse();
  }

  @Test
  void steps_keep_the_bits_of_a_dense_networks_scores() throws IOException {
    List<Layer> layers =
        List.of(
            new Layer(37, 60, Layer.Activation.RELU),
            new Layer(60, 77, Layer.Activation.TANH),
            new Layer(77, 1, Layer.Activation.SIGMOID));
    Random random = new Random(1);
    byte[] file =
        OnnxExport.dense(
            gaussians(layers.stream().mapToInt(Layer::parameters).sum(), random), layers);
    List<Tensors> request =
        List.of(Tensors.of("x", Tensor.of(gaussians(37 * 9_217, random), 9_217, 37)));

    assertThat(isRowWise(file)).isTrue();
    try (OnnxModel whole = OnnxModel.open(file).withBatchSize(1);
        OnnxModel stepwise = OnnxModel.open(file)) {
      assertThat((float[]) stepwise.predict(request).get(0).get("y").values())
          .isEqualTo((float[]) whole.predict(request).get(0).get("y").values());
    }
  }

  private static float[] gaussians(int count, Random random) {
    float[] values = new float[count];
    for (int i = 0; i < count; i++) {
      values[i] = (float) random.nextGaussian() / 5;
    }
    return values;
  }
}
