package io.quorate.onnx;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;

import io.quorate.resilience.serving.Tensor;
import io.quorate.resilience.serving.Tensors;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class RowWiseGraphCheckTest {
  private static final int ROWS = 4;

  /** Constant vectors of integers. */
  private static final Map<String, List<Long>> VECTORS =
      Map.of(
          "zero", List.of(0L),
          "one", List.of(1L),
          "rest", List.of(-1L),
          "byTwo", List.of(-1L, 2L),
          "byFour", List.of(-1L, 4L),
          "fourRows", List.of(4L, -1L),
          "cube", List.of(0L, 2L, 2L),
          "columns", List.of(0L, 1L, 0L, 1L),
          "shifted", List.of(1L, 0L, -1L, 0L));

  /** Parses a node such as {@code y Softmax h axis=1}; a prefix of the operator is its domain. */
  private static OnnxProtoBuilder node(String text) {
    List<String> words = List.of(text.strip().split(" "));
    String operator = words.get(1);
    int colon = operator.indexOf(':');
    OnnxProtoBuilder node =
        new OnnxProtoBuilder()
            .text(4, operator.substring(colon + 1))
            .text(7, operator.substring(0, Math.max(0, colon)));
    List.of(words.get(0).split("&")).forEach(output -> node.text(2, output));
    for (String word : words.subList(2, words.size())) {
      int sign = word.indexOf('=');
      if (sign < 0) {
        node.text(1, word);
        continue;
      }
      String name = word.substring(0, sign);
      boolean isList = List.of("axes", "perm", "kernel_shape").contains(name);
      OnnxProtoBuilder attribute = new OnnxProtoBuilder().text(1, name).number(20, isList ? 7 : 2);
      List.of(word.substring(sign + 1).split("/"))
          .forEach(value -> attribute.number(isList ? 8 : 3, Long.parseLong(value)));
      node.message(5, attribute);
    }
    return node;
  }

  private static OnnxProtoBuilder weights(String name, int... shape) {
    OnnxProtoBuilder tensor = new OnnxProtoBuilder().text(8, name).number(2, 1);
    IntStream.of(shape).forEach(size -> tensor.number(1, size));
    float[] values = gaussians(IntStream.of(shape).reduce(1, (a, b) -> a * b), new Random(1));
    ByteBuffer raw = ByteBuffer.allocate(4 * values.length).order(ByteOrder.LITTLE_ENDIAN);
    raw.asFloatBuffer().put(values);
    return tensor.bytes(9, raw.array());
  }

  /** A graph from {@code x}, which has four floats in each row, to {@code y} of any shape. */
  private static byte[] model(String nodes) {
    OnnxProtoBuilder graph = new OnnxProtoBuilder().text(2, "graph");
    List.of(nodes.split(";")).forEach(text -> graph.message(1, node(text)));
    graph.message(5, weights("matrix", 4, 4)).message(5, weights("vector", 4));
    graph.message(5, weights("filters", 2, 2, 1)).message(5, weights("scalar"));
    VECTORS.forEach((name, values) -> {
      OnnxProtoBuilder tensor = new OnnxProtoBuilder().text(8, name).number(2, 7);
      values.forEach(value -> tensor.number(7, value));
      graph.message(5, tensor.number(1, values.size()));
    });
    OnnxProtoBuilder floats =
        new OnnxProtoBuilder().message(1, new OnnxProtoBuilder().number(1, 1));
    graph.message(11, new OnnxProtoBuilder().text(1, "x").message(2, floats));
    graph.message(12, new OnnxProtoBuilder().text(1, "y").message(2, floats));
    return new OnnxProtoBuilder()
        .number(1, 8)
        .message(7, graph)
        .message(8, new OnnxProtoBuilder().number(2, 17))
        .toByteArray();
  }

  private static Optional<String> obstacle(byte[] model, int fixedRows) throws IOException {
    return RowWiseGraphCheck.obstacle(
        ModelOutline.of(new ByteArrayInputStream(model)),
        Map.of("x", List.of(-1L, 4L)),
        Set.of("y"),
        fixedRows);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "h MatMul x matrix; y Relu h",
        "h Gemm x matrix vector transB=1; y Softmax h",
        "h MatMul x matrix; s Add h vector; y LayerNormalization s vector axis=-1",
        "w Transpose matrix; y MatMul x w",
        "t Transpose x; h MatMul matrix t; s Softmax h axis=0; y Transpose s",
        "i ArgMax x axis=1; e Gather matrix i; y ReduceMean e axes=1",
        "c Reshape x cube; f Conv c filters; p MaxPool f kernel_shape=1; y Reshape p byFour",
        "c Reshape x cube; t Transpose c perm=0/2/1; a MatMul c t; y Flatten a",
        "s Shape x; n Gather s zero; t Concat n rest axis=0; y Reshape x t",
        "s Shape x; e Expand vector s; y Concat x e axis=1",
        "a&b Split x axis=1; y Mul a b",
        "y Slice x zero one one",
        "y Pad x columns",
        "y&i TopK x one",
        "y CumSum x one",
        "q QuantizeLinear x scalar; y DequantizeLinear q scalar"
      })
  void a_proved_graph_gives_each_row_the_answer_that_it_has_alone(String nodes) throws IOException {
    assertThat(obstacle(model(nodes), 0)).isEmpty();
    Tensors all = Tensors.of("x", Tensor.of(gaussians(4 * ROWS, new Random(2)), ROWS, 4));
    try (OnnxModel model = OnnxModel.open(model(nodes))) {
      Tensor together = model.predict(List.of(all)).get(0).get("y");
      for (int row = 0; row < ROWS; row++) {
        Tensor alone = model.predict(List.of(RequestJoiner.rows(all, row, 1))).get(0).get("y");
        assertThat(together.rows(row, 1).floats()).containsExactly(alone.floats(), within(1e-5f));
      }
    }
  }

  @ParameterizedTest
  @CsvSource({
    "y Flatten x axis=0, Flatten",
    "h MatMul x vector; y Softmax h, Softmax",
    "y Softmax x axis=-2, Softmax",
    "t Transpose x; s Softmax t axis=1; y Transpose s, Softmax",
    "h Gemm x x transB=1; y MatMul h x, Gemm",
    "y Gemm x matrix transA=1, Gemm",
    "y Gemm x matrix matrix, Gemm",
    "y MatMul matrix x, MatMul",
    "y Add x matrix, Add",
    "v MatMul x vector; c Unsqueeze v one; y Add v c, Add",
    "y BatchNormalization x vector vector vector vector training_mode=1, BatchNormalization",
    "y LayerNormalization x vector axis=0, LayerNormalization",
    "y example:Relu x, example.Relu",
    "y CumSum x zero, CumSum",
    "i ArgMax x axis=1; y Gather x i, Gather",
    "y ArgMax x, ArgMax",
    "y ReduceSum x, ReduceSum",
    "y ReduceSum x zero, ReduceSum",
    "y Squeeze x, Squeeze",
    "y Reshape x byTwo, Reshape",
    "t Transpose x; s Shape x; y Reshape t s, Reshape",
    "y Concat x x axis=0, Concat",
    "y Slice x zero one, Slice",
    "y Pad x shifted, Pad",
    "c Reshape x cube; y&i MaxPool c kernel_shape=1, MaxPool",
    "s Shape x; n Gather s zero; f Cast n to=1; y Div x f, Cast",
    "s Shape x; n Gather s zero; i Cast x to=7; y Add i n, Add",
    "s Shape x; n Gather s zero; y Gather x n axis=1, Gather",
    "s Shape x; n Gather s zero; r Range zero n one; y Gather matrix r, Range",
    "s Shape x; y Reshape matrix s, Reshape",
    "q&s&z DynamicQuantizeLinear x; y DequantizeLinear q s z, DynamicQuantizeLinear",
    "y DequantizeLinear x vector axis=0, DequantizeLinear",
    "v MatMul x vector; y ai.onnx.ml:Normalizer v, ai.onnx.ml.Normalizer",
    "y If one, If"
  })
  void the_proof_names_the_operator_that_may_combine_rows(String nodes, String operator)
      throws IOException {
    for (int fixedRows : new int[] {0, ROWS}) {
      if (fixedRows == 0 || !operator.equals("Squeeze")) {
        assertThat(obstacle(model(nodes), fixedRows).orElseThrow())
            .startsWith("the operator " + operator + " ");
      }
    }
  }

  @Test
  void a_constant_stands_for_the_rows_only_in_an_export_for_that_number() throws IOException {
    byte[] model = model("y Reshape x fourRows");

    assertThat(obstacle(model, 4)).isEmpty();
    assertThat(obstacle(model, 8)).isPresent();
    assertThat(obstacle(model, 0)).isPresent();
  }

  @Test
  void an_output_must_have_the_rows_on_its_first_axis() throws IOException {
    assertThat(obstacle(model("y Transpose x"), 0).orElseThrow()).contains("output y");
    assertThat(obstacle(model("y Relu matrix"), ROWS).orElseThrow()).contains("output y");
  }

  @Test
  void a_file_in_another_format_does_not_pass() throws IOException {
    assertThat(obstacle(new byte[] {20, 0, 0, 0, 'O', 'R', 'T', 'M'}, 0)).isPresent();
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

    try (OnnxModel whole = OnnxModel.open(file).withBatchSize(1);
        OnnxModel stepwise = OnnxModel.open(file)) {
      assertThat(stepwise.hasIndependentRows()).isTrue();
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
