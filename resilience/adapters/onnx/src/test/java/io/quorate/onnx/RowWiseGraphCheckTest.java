package io.quorate.onnx;

import static io.quorate.onnx.TextGraphs.gaussians;
import static io.quorate.onnx.TextGraphs.model;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;

import io.quorate.resilience.serving.Tensor;
import io.quorate.resilience.serving.Tensors;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class RowWiseGraphCheckTest {
  private static final int ROWS = 4;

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
    "c Reshape x cube; y Resize c _ series mode=linear, Resize",
    "y Resize x _ table mode=cubic, Resize",
    "c Reshape x square; t Transpose c perm=1/0/2/3; y Resize t _ images mode=linear, Resize",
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
}
