package io.quorate.onnx;

import static io.quorate.onnx.UnprovedException.require;

import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;

/**
 * Proves from the operators of a graph that it computes each row alone. Tests on sample inputs
 * cannot show that: a model may use other rows only for rare values.
 *
 * <p>The proof derives a {@link SymbolicTensor} for each value. An operator must keep the axis of
 * the rows exactly once, and may use the number of rows only as a size. An operator without a rule
 * ends the proof, and so does one with a subgraph.
 *
 * <p>An operator must neither select nor combine along the axis of the rows.
 */
final class RowWiseGraphCheck {
  private static final Set<String> ELEMENT_WISE =
      words(
          """
          Abs Acos Acosh And Asin Asinh Atan Atanh BitShift BitwiseAnd BitwiseNot BitwiseOr
          BitwiseXor Ceil Celu Clip Cos Cosh Elu Erf Exp Floor Gelu Greater GreaterOrEqual
          HardSigmoid HardSwish IsInf IsNaN LeakyRelu Less LessOrEqual Log Max Mean Min Mish Mod
          Neg Not Or PRelu Pow Reciprocal Relu Round Selu Shrink Sigmoid Sign Sin Sinh Softplus
          Softsign Sqrt Sub Sum Swish Tan Tanh ThresholdedRelu Xor ai.onnx.ml.Binarizer
          ai.onnx.ml.CategoryMapper ai.onnx.ml.LabelEncoder\
          """);

  private static final Set<String> REDUCTIONS =
      words(
          """
          ReduceL1 ReduceL2 ReduceLogSum ReduceLogSumExp ReduceMax ReduceMean ReduceMin ReduceProd
          ReduceSum ReduceSumSquare\
          """);

  /** The input that each operator takes as the sizes of its result. */
  private static final Map<String, Integer> SIZE_INPUTS =
      Map.of("Reshape", 1, "Expand", 1, "Tile", 1, "Resize", 3, "ConstantOfShape", 0);

  /** The operators whose rules follow the elements of all inputs, and not only of the first. */
  private static final Set<String> ON_SIZES = words("Add Concat Div Equal Mul Where");

  private RowWiseGraphCheck() {}

  private static Set<String> words(String text) {
    return Set.of(text.split("\\s+"));
  }

  /**
   * Returns the reason why the proof fails; empty if the rows are independent.
   *
   * @param inputs the declared shape of each input, whose first axis has the rows
   * @param fixedRows the number of rows for which the model was exported; 0 for any number
   */
  static Optional<String> obstacle(
      ModelOutline graph, Map<String, List<Long>> inputs, Set<String> outputs, int fixedRows) {
    if (fixedRows == 1) {
      return Optional.empty(); // No computation ever contains a second row.
    } else if (graph.nodes().isEmpty()) {
      return Optional.of("the file has no readable operators");
    }
    Map<String, SymbolicTensor> values = new HashMap<>(graph.weights());
    inputs.forEach((name, shape) -> values.put(name, inputOf(shape)));
    for (OnnxNode node : graph.nodes()) {
      try {
        apply(new OperatorCall(node, values, graph.opset(), fixedRows));
      } catch (UnprovedException | IndexOutOfBoundsException | ArithmeticException e) {
        // The runtime finds some malformed attributes only when it computes.
        return Optional.of(
            "the operator " + node.operator() + " for " + node.outputs() + " may combine rows");
      }
    }
    return outputs.stream()
        .filter(name -> !values.containsKey(name) || values.get(name).rowAxis() != 0)
        .findFirst()
        .map(name -> "the first axis of the output " + name + " does not have the rows");
  }

  private static SymbolicTensor inputOf(List<Long> declared) {
    List<Dimension> shape = new ArrayList<>();
    declared.forEach(size -> shape.add(size < 0 ? Dimension.unknown() : Dimension.of(size)));
    shape.set(0, Dimension.ROWS);
    return SymbolicTensor.of(shape);
  }

  private static void apply(OperatorCall call) {
    OnnxNode node = call.node();
    boolean readsShape = node.operator().equals("Shape");
    boolean hasRows = !readsShape && call.inputsFrom(0).stream().anyMatch(SymbolicTensor::hasRows);
    List<SymbolicTensor> results = results(call);
    for (int i = 0; i < node.inputs().size(); i++) {
      if (call.has(i)
          && call.input(i).countsRows()
          && SIZE_INPUTS.getOrDefault(node.operator(), -1) != i) {
        require(i == 0 || ON_SIZES.contains(node.operator()));
        require(results.stream().allMatch(result -> result.elements().isPresent()));
      }
    }
    for (int i = 0; i < node.outputs().size(); i++) {
      if (!node.outputs().get(i).isEmpty()) {
        require(i < results.size());
        int rowAxes = Collections.frequency(results.get(i).shape(), Dimension.ROWS);
        require(hasRows ? rowAxes == 1 : rowAxes <= 1);
        call.values().put(node.outputs().get(i), results.get(i));
      }
    }
  }

  /** Omits outputs that depend on other rows, such as the indexes of {@code MaxPool}. */
  private static List<SymbolicTensor> results(OperatorCall call) {
    return switch (call.node().operator()) {
      case "Split" -> LayoutOperatorRules.split(call);
      case "Dropout" -> ArithmeticOperatorRules.dropout(call);
      case "TopK" -> ArithmeticOperatorRules.topK(call);
      case "LSTM", "GRU", "RNN" -> ArithmeticOperatorRules.recurrent(call);
      case "ai.onnx.ml.TreeEnsembleClassifier",
          "ai.onnx.ml.LinearClassifier",
          "ai.onnx.ml.SVMClassifier" ->
          ArithmeticOperatorRules.classifier(call);
      default -> List.of(result(call));
    };
  }

  private static SymbolicTensor result(OperatorCall call) {
    OnnxNode node = call.node();
    if (ELEMENT_WISE.contains(node.operator())) {
      return ArithmeticOperatorRules.elementWise(call);
    } else if (REDUCTIONS.contains(node.operator())) {
      return ArithmeticOperatorRules.reduce(call, call.list("axes", 1).orElse(List.of()));
    }
    return switch (node.operator()) {
      case "Identity" -> call.input(0);
      case "Shape" -> LayoutOperatorRules.shape(call);
      case "Constant" -> LayoutOperatorRules.constant(call);
      case "ConstantOfShape" -> LayoutOperatorRules.constantOfShape(call);
      case "Reshape" -> LayoutOperatorRules.reshape(call);
      case "Flatten" -> LayoutOperatorRules.flatten(call);
      case "Transpose" -> LayoutOperatorRules.transpose(call);
      case "Squeeze" -> LayoutOperatorRules.squeeze(call);
      case "Unsqueeze" -> LayoutOperatorRules.unsqueeze(call);
      case "Concat" -> LayoutOperatorRules.concat(call);
      case "Gather" -> LayoutOperatorRules.gather(call);
      case "GatherElements" -> LayoutOperatorRules.gatherElements(call);
      case "Slice" -> LayoutOperatorRules.slice(call);
      case "Pad" -> LayoutOperatorRules.pad(call);
      case "Expand" -> LayoutOperatorRules.expand(call);
      case "Tile" -> LayoutOperatorRules.tile(call);
      case "Resize" -> LayoutOperatorRules.resize(call);
      case "Range" -> SymbolicTensor.of(Dimension.unknown());
      case "Add", "Div", "Equal", "Mul", "Where" -> ArithmeticOperatorRules.onSizes(call);
      case "Cast", "CastLike" -> ArithmeticOperatorRules.cast(call);
      case "QuantizeLinear", "DequantizeLinear" -> ArithmeticOperatorRules.quantize(call);
      case "MatMul" -> ArithmeticOperatorRules.matMul(call);
      case "Gemm" -> ArithmeticOperatorRules.gemm(call);
      case "Conv" -> ArithmeticOperatorRules.convolution(call);
      case "ConvTranspose" -> ArithmeticOperatorRules.resizedFrom(call, 1, false);
      case "MaxPool", "AveragePool", "LpPool" -> ArithmeticOperatorRules.pool(call);
      case "GlobalMaxPool", "GlobalAveragePool", "GlobalLpPool" ->
          ArithmeticOperatorRules.resizedFrom(call, 2, true);
      case "BatchNormalization" -> ArithmeticOperatorRules.batchNormalization(call);
      case "LayerNormalization", "RMSNormalization" ->
          ArithmeticOperatorRules.layerNormalization(call);
      case "InstanceNormalization",
          "GroupNormalization",
          "LRN",
          "ai.onnx.ml.Scaler",
          "ai.onnx.ml.Imputer",
          "ai.onnx.ml.Normalizer",
          "ai.onnx.ml.ZipMap" ->
          call.examples();
      case "Softmax", "LogSoftmax", "Hardmax" -> ArithmeticOperatorRules.softmax(call);
      case "LpNormalization" -> ArithmeticOperatorRules.alongAxis(call, node.integer("axis", -1));
      case "CumSum" -> ArithmeticOperatorRules.alongAxis(call, call.input(1).constants().get(0));
      case "ArgMax", "ArgMin" ->
          ArithmeticOperatorRules.reduce(call, List.of(node.integer("axis", 0)));
      case "ai.onnx.ml.TreeEnsembleRegressor",
          "ai.onnx.ml.TreeEnsemble",
          "ai.onnx.ml.LinearRegressor",
          "ai.onnx.ml.SVMRegressor" ->
          ArithmeticOperatorRules.scores(
              call, Dimension.of(node.integer("n_targets", node.integer("targets", 1))));
      case "ai.onnx.ml.OneHotEncoder" -> ArithmeticOperatorRules.oneHotEncoder(call);
      case "ai.onnx.ml.ArrayFeatureExtractor" ->
          ArithmeticOperatorRules.arrayFeatureExtractor(call);
      default -> throw new UnprovedException();
    };
  }
}
