package io.quorate.onnx;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.resilience.serving.Tensor;
import io.quorate.resilience.serving.Tensors;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Runs each rule of the proof on rows in the runtime, with NaN or Infinity in all other rows. Such
 * values reveal a row that is added with a weight of zero.
 */
class NonFiniteRowsTest {
  private static final int OPSET = 24;

  /** The runtime has no later version of {@code GlobalLpPool}. */
  private static final int OLDER_OPSET = 21;

  private static final int ROWS = 5;
  private static final float[] OWN = {0.3f, 0.9f, 0.2f, 0.6f};

  private static final String TREE =
      " nodes_treeids=0/0/0 nodes_nodeids=0/1/2 nodes_featureids=0/0/0 nodes_values=0.5/0/0"
          + " nodes_modes=BRANCH_LEQ/LEAF/LEAF nodes_truenodeids=1/0/0 nodes_falsenodeids=2/0/0";

  private static Stream<String> each(String operators, String graph) {
    return Stream.of(operators.split("\\s+")).map(graph::formatted);
  }

  static List<String> graphs() {
    return Stream.of(
            each(
                """
                Abs Acos Asin Asinh Atan Atanh Ceil Celu Clip Cos Cosh Elu Erf Exp Floor Gelu
                HardSigmoid HardSwish LeakyRelu Log Mish Neg Reciprocal Relu Round Selu Shrink
                Sigmoid Sign Sin Sinh Softplus Softsign Sqrt Swish Tan Tanh ThresholdedRelu
                Identity Dropout Flatten Softmax LogSoftmax Hardmax LpNormalization\
                """,
                "y %s x"),
            each("Add Sub Mul Div Max Mean Min Sum Pow PRelu MatMul", "y %s x vector"),
            each("Equal Greater GreaterOrEqual Less LessOrEqual", "b %s x vector; y Cast b to=1"),
            each("IsInf IsNaN", "b %s x; n Not b; y Where n x vector"),
            each("And Or Xor", "a Less x vector; b IsNaN x; c %s a b; y CastLike c vector"),
            each(
                "LEFT RIGHT",
                "i Cast x to=13; n Cast one to=13; j BitShift i n direction=%s; y Cast j to=1"),
            each("BitwiseAnd BitwiseOr BitwiseXor Mod", "i Cast x to=7; j %s i one; y Cast j to=1"),
            each(
                """
                ReduceL1 ReduceL2 ReduceLogSum ReduceLogSumExp ReduceMax ReduceMean ReduceMin
                ReduceProd ReduceSum ReduceSumSquare CumSum\
                """,
                "y %s x one"),
            each("ReduceSum ReduceMax", "t Transpose x; r %s t zero; y Transpose r"),
            each("ArgMax ArgMin", "i %s x axis=1; y Gather matrix i"),
            each("LayerNormalization RMSNormalization", "y %s x vector"),
            each(
                "MaxPool AveragePool LpPool",
                "c Reshape x square; y %s c kernel_shape=2/2 pads=1/1/1/1"),
            each("MaxPool AveragePool LpPool", "c Reshape x cube; y %s c kernel_shape=2 pads=1/1"),
            each("GlobalMaxPool GlobalAveragePool GlobalLpPool", "c Reshape x cube; y %s c"),
            each("Conv ConvTranspose", "c Reshape x square; y %s c kernel pads=1/1/0/0"),
            each("Conv ConvTranspose", "c Reshape x cube; y %s c filters"),
            each("nearest linear cubic", "c Reshape x square; y Resize c _ images mode=%s"),
            each("linear cubic", "c Reshape x square; y Resize c _ images mode=%s antialias=1"),
            each("constant edge reflect", "y Pad x columns mode=%s"),
            each("L1 L2 MAX", "y ai.onnx.ml:Normalizer x norm=%s"),
            Stream.of("RNN t gates1 gates1", "GRU t gates3 gates3", "LSTM t gates4 gates4")
                .map(
                    ("c Reshape x cube; t Transpose c perm=1/0/2; a&h %s hidden_size=2;"
                            + " y Transpose h perm=1/0/2")
                        ::formatted),
            """
            n IsNaN x; h Where n vector x; y ai.onnx.ml:Binarizer h
            h Add x variances; y Acosh h
            i Cast x to=7; j BitwiseNot i; y Cast j to=1
            y ai.onnx.ml:LabelEncoder x keys_floats=0.3/0.9 values_floats=1.0/2
            i Cast x to=7; s ai.onnx.ml:CategoryMapper i cats_int64s=0/1 cats_strings=a/b; \
            j ai.onnx.ml:CategoryMapper s cats_int64s=3/4 cats_strings=a/b; y Cast j to=1
            y ai.onnx.ml:TreeEnsemble x n_targets=1 tree_roots=0/ nodes_featureids=0/ \
            nodes_modes=#0 nodes_splits=#0.5 nodes_truenodeids=0/ nodes_trueleafs=1/ \
            nodes_falsenodeids=1/ nodes_falseleafs=1/ leaf_targetids=0/0 leaf_weights=#1.0/2
            y Gemm x matrix vector transB=1
            t Transpose x; h MatMul matrix t; y Transpose h
            c Reshape x cube; t Transpose c perm=0/2/1; y MatMul c t
            q QuantizeLinear x scalar; y DequantizeLinear q scalar
            y BatchNormalization x vector vector vector variances
            c Reshape x cube; y InstanceNormalization c pair pair
            c Reshape x cube; y GroupNormalization c pair pair num_groups=1
            c Reshape x square; y LRN c size=3
            y&i TopK x one
            a&b Split x axis=1 num_outputs=2; y Concat b a axis=1
            u Unsqueeze x one; y Squeeze u one
            y Slice x zero one one
            y Gather x one axis=1
            i ArgMax x axis=1; y GatherElements x i axis=1
            s Shape x; e Expand vector s; y Concat x e axis=1
            s Shape x; z ConstantOfShape s; y Add x z
            r Constant value_ints=1/2; y Tile x r
            a Constant value_int=0; b Constant value_int=4; d Constant value_int=1; r Range a b d; \
            y Gather x r axis=1
            c Reshape x cube; y Resize c _ series mode=nearest
            c Reshape x square; y Resize c _ lastChannels mode=linear
            c Reshape x square; v Unsqueeze c one; y Resize v _ volumes mode=linear
            y ai.onnx.ml:Scaler x offset=1.0/ scale=2.0/
            y ai.onnx.ml:Imputer x imputed_value_floats=1.0/
            y ai.onnx.ml:ArrayFeatureExtractor x one
            y ai.onnx.ml:OneHotEncoder x cats_int64s=0/1
            y ai.onnx.ml:LinearRegressor x coefficients=1.0/2/3/4 intercepts=1.0/
            l&y ai.onnx.ml:LinearClassifier x coefficients=1.0/2/3/4/4/3/2/1 intercepts=1.0/0 \
            classlabels_ints=0/1 post_transform=SOFTMAX
            y ai.onnx.ml:SVMRegressor x coefficients=1.0/ kernel_type=RBF kernel_params=0.5/0/3 \
            n_supports=1 support_vectors=1.0/2/3/4 rho=0.1/
            l&y ai.onnx.ml:SVMClassifier x coefficients=1.0/-1 kernel_type=RBF rho=0.1/ \
            kernel_params=0.5/0/3 vectors_per_class=1/1 support_vectors=1.0/0/0/0/0/1/0/0 \
            classlabels_ints=0/1
            y ai.onnx.ml:TreeEnsembleRegressor x TREE n_targets=1 target_treeids=0/0 \
            target_nodeids=1/2 target_ids=0/0 target_weights=1.0/2
            l&y ai.onnx.ml:TreeEnsembleClassifier x TREE classlabels_int64s=0/1 class_treeids=0/0 \
            class_nodeids=1/2 class_ids=0/1 class_weights=1.0/1
            """
                .replace(" TREE", TREE)
                .lines())
        .flatMap(graphs -> graphs)
        .toList();
  }

  private static Optional<String> obstacle(byte[] model) throws IOException {
    return RowWiseGraphCheck.obstacle(
        ModelOutline.of(new ByteArrayInputStream(model)),
        Map.of("x", List.of(-1L, 4L)),
        Set.of("y"),
        0);
  }

  private static Tensor predict(OnnxModel model, float[] values) {
    Tensors input = Tensors.of("x", Tensor.of(values, values.length / 4, 4));
    return model.predict(List.of(input)).getFirst().get("y");
  }

  /** The cases in which a row's answer differs from the one that it has alone. */
  private static List<String> spoilt(byte[] file) {
    List<String> spoilt = new ArrayList<>();
    try (OnnxModel model = OnnxModel.open(file)) {
      float[] alone = predict(model, OWN).floats();
      for (float other :
          new float[] {Float.NaN, Float.POSITIVE_INFINITY, Float.NEGATIVE_INFINITY}) {
        for (int row = 0; row < ROWS; row++) {
          float[] all = new float[4 * ROWS];
          Arrays.fill(all, other);
          System.arraycopy(OWN, 0, all, 4 * row, 4);
          float[] joined = predict(model, all).rows(row, 1).floats();
          // The comparison is false for NaN, so the own row must have a finite answer.
          if (!IntStream.range(0, alone.length)
              .allMatch(i -> Math.abs(joined[i] - alone[i]) < 1e-4)) {
            spoilt.add("row " + row + " among " + other + ": " + Arrays.toString(joined));
          }
        }
      }
    }
    return spoilt;
  }

  @ParameterizedTest
  @MethodSource("graphs")
  void a_proved_row_keeps_its_answer_among_rows_that_are_not_finite(String nodes)
      throws IOException {
    byte[] model = TextGraphs.model(nodes, nodes.contains("GlobalLpPool") ? OLDER_OPSET : OPSET);

    assertThat(obstacle(model)).as(nodes).isEmpty();
    assertThat(spoilt(model)).as(nodes).isEmpty();
  }

  @Test
  void control_the_interpolation_of_a_series_spoils_rows_and_is_not_proved() throws IOException {
    byte[] model = TextGraphs.model("c Reshape x cube; y Resize c _ series mode=linear", OPSET);

    assertThat(spoilt(model)).isNotEmpty();
    assertThat(obstacle(model).orElseThrow()).contains("Resize");
  }

  @Test
  void the_last_window_of_an_average_counts_only_its_own_elements() {
    String nodes =
        "c Unsqueeze x one; y AveragePool c kernel_shape=3 strides=3/ ceil_mode=1"
            + " count_include_pad=1";
    try (OnnxModel model = OnnxModel.open(TextGraphs.model(nodes))) {
      assertThat(predict(model, new float[] {1, 1, 1, 1}).floats()).containsExactly(1, 1);
    }
  }
}
