package io.quorate.onnx;

import static io.quorate.onnx.UnprovedException.require;

import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/** The rules of {@link RowWiseGraphCheck} for operators that compute new elements. */
final class ArithmeticOperatorRules {
  private static final List<Long> INTEGER_TYPES = List.of(6L, 7L);

  private ArithmeticOperatorRules() {}

  static SymbolicTensor elementWise(OperatorCall call) {
    return call.inputsFrom(0).stream().reduce(SymbolicTensor.of(), SymbolicTensor::broadcast);
  }

  /** An element-wise operator with which exporters also compute shapes. */
  static SymbolicTensor onSizes(OperatorCall call) {
    SymbolicTensor result = elementWise(call);
    List<SymbolicTensor> inputs = call.inputsFrom(0);
    if (inputs.stream().anyMatch(input -> input.elements().isEmpty())) {
      return result;
    }
    List<Dimension> elements = new ArrayList<>();
    for (int i = 0; i < result.fromEnd(1).value(); i++) {
      List<Dimension> operands = new ArrayList<>();
      for (SymbolicTensor input : inputs) {
        List<Dimension> all = input.elements().orElseThrow();
        operands.add(all.get(i % all.size()));
      }
      elements.add(evaluate(call.node().operator(), operands));
    }
    return result.withElements(Optional.of(elements));
  }

  private static Dimension evaluate(String operator, List<Dimension> operands) {
    Dimension first = operands.get(0);
    Dimension second = operands.get(1);
    if (operator.equals("Mul")) {
      return Dimension.product(operands);
    } else if (operator.equals("Add")) {
      return first.plus(second);
    } else if (operator.equals("Div")) {
      return Dimension.quotient(List.of(first), List.of(second));
    } else if (operator.equals("Where") && first.isConstant()) {
      return first.is(0) ? operands.get(2) : second;
    } else if (operator.equals("Equal") && first.isConstant() && second.isConstant()) {
      return Dimension.of(first.equals(second) ? 1 : 0);
    } else if (operator.equals("Equal") && first.isRows() && second.is(-1)) {
      return Dimension.of(0);
    }
    require(!operands.contains(Dimension.ROWS));
    return Dimension.unknown();
  }

  static SymbolicTensor cast(OperatorCall call) {
    return INTEGER_TYPES.contains(call.node().integer("to", 0))
        ? call.data()
        : SymbolicTensor.of(call.data().shape());
  }

  static List<SymbolicTensor> dropout(OperatorCall call) {
    require(!call.has(2) || call.input(2).constants().equals(List.of(0L)));
    SymbolicTensor result = SymbolicTensor.of(call.data().shape());
    return List.of(result, result);
  }

  static SymbolicTensor quantize(OperatorCall call) {
    SymbolicTensor data = call.data();
    require(!data.hasRows() || call.node().integer("block_size", 0) == 0);
    if (!Dimension.product(call.input(1).shape()).is(1)) {
      data.axisWithinRow(call.node().integer("axis", 1));
    }
    return SymbolicTensor.of(data.shape());
  }

  static SymbolicTensor matMul(OperatorCall call) {
    SymbolicTensor left = call.input(0);
    SymbolicTensor right = call.input(1);
    left.axisWithinRow(-1);
    right.axisWithinRow(right.rank() == 1 ? -1 : -2);
    List<Dimension> sizes = new ArrayList<>(stackOf(left).broadcast(stackOf(right)).shape());
    if (left.rank() > 1) {
      sizes.add(left.fromEnd(2));
    }
    if (right.rank() > 1) {
      sizes.add(right.fromEnd(1));
    }
    return SymbolicTensor.of(sizes);
  }

  private static SymbolicTensor stackOf(SymbolicTensor matrices) {
    return SymbolicTensor.of(matrices.shape().subList(0, Math.max(0, matrices.rank() - 2)));
  }

  static SymbolicTensor gemm(OperatorCall call) {
    int leftOuter = call.node().integer("transA", 0) == 0 ? 0 : 1;
    int rightOuter = call.node().integer("transB", 0) == 0 ? 1 : 0;
    call.input(0).axisWithinRow(1 - leftOuter);
    call.input(1).axisWithinRow(1 - rightOuter);
    SymbolicTensor product =
        SymbolicTensor.of(
            call.input(0).shape().get(leftOuter), call.input(1).shape().get(rightOuter));
    return call.has(2) ? product.broadcast(call.input(2)) : product;
  }

  static SymbolicTensor convolution(OperatorCall call) {
    List<Dimension> weights = call.input(1).shape();
    return windows(call, weights.subList(2, weights.size())).withSize(1, weights.get(0));
  }

  static SymbolicTensor pool(OperatorCall call) {
    return windows(call, call.node().integers("kernel_shape").stream().map(Dimension::of).toList());
  }

  /** The exact sizes matter for a later {@code Reshape} to {@code [-1, n]}. */
  private static SymbolicTensor windows(OperatorCall call, List<Dimension> kernel) {
    OnnxNode node = call.node();
    SymbolicTensor result = call.examples();
    for (int i = 0; i < kernel.size(); i++) {
      Dimension size = result.shape().get(i + 2);
      long stride = entry(node, "strides", i, 1);
      long reach = entry(node, "dilations", i, 1) * (kernel.get(i).value() - 1) + 1;
      long padding = entry(node, "pads", i, 0) + entry(node, "pads", i + kernel.size(), 0);
      long room =
          node.text("auto_pad").startsWith("SAME")
              ? size.value() - 1
              : size.value() + padding - reach;
      boolean isKnown =
          size.isConstant()
              && kernel.get(i).isConstant()
              && room >= 0
              && (node.integer("ceil_mode", 0) == 0 || room % stride == 0);
      result =
          result.withSize(i + 2, isKnown ? Dimension.of(room / stride + 1) : Dimension.unknown());
    }
    return result;
  }

  private static long entry(OnnxNode node, String attribute, int index, long absent) {
    return node.has(attribute) ? node.integers(attribute).get(index) : absent;
  }

  /** An operator on examples that changes all sizes from {@code axis} on. */
  static SymbolicTensor resizedFrom(OperatorCall call, int axis, boolean toOne) {
    SymbolicTensor result = call.examples();
    for (int i = axis; i < result.rank(); i++) {
      result = result.withSize(i, toOne ? Dimension.ONE : Dimension.unknown());
    }
    return result;
  }

  static SymbolicTensor batchNormalization(OperatorCall call) {
    require(call.node().integer("training_mode", 0) == 0);
    return call.examples();
  }

  /** Normalises over all axes from one on, with weights that are broadcast. */
  static SymbolicTensor layerNormalization(OperatorCall call) {
    require(call.data().rowAxis() < call.data().axis(call.node().integer("axis", -1)));
    return elementWise(call);
  }

  /** Before opset 13, the operator covers all axes from its axis on. */
  static SymbolicTensor softmax(OperatorCall call) {
    boolean isOld = call.opset() < 13;
    int axis = call.data().axisWithinRow(call.node().integer("axis", isOld ? 1 : -1));
    require(!isOld || call.data().rowAxis() < axis);
    return SymbolicTensor.of(call.data().shape());
  }

  static SymbolicTensor alongAxis(OperatorCall call, long axis) {
    call.data().axisWithinRow(axis);
    return SymbolicTensor.of(call.data().shape());
  }

  static List<SymbolicTensor> topK(OperatorCall call) {
    int axis = call.data().axisWithinRow(call.node().integer("axis", -1));
    SymbolicTensor best = call.data().withSize(axis, call.input(1).sizes().get(0));
    return List.of(best, best);
  }

  /** Reduces the given axes, or all if there are none. */
  static SymbolicTensor reduce(OperatorCall call, List<Long> axes) {
    SymbolicTensor data = call.data();
    if (axes.isEmpty() && call.node().integer("noop_with_empty_axes", 0) != 0) {
      return SymbolicTensor.of(data.shape());
    }
    List<Integer> reduced = axes.stream().map(data::axisWithinRow).toList();
    List<Dimension> sizes = new ArrayList<>();
    for (int i = 0; i < data.rank(); i++) {
      if (!axes.isEmpty() && !reduced.contains(i)) {
        sizes.add(data.shape().get(i));
      } else if (call.node().integer("keepdims", 1) != 0) {
        sizes.add(Dimension.ONE);
      }
    }
    return SymbolicTensor.of(sizes);
  }

  /** The input has the axes time, rows and features. Lengths and states must have the rows too. */
  static List<SymbolicTensor> recurrent(OperatorCall call) {
    require(call.node().integer("layout", 0) == 0 && call.input(0).rowAxis() == 1);
    for (int i = 1; i < call.node().inputs().size(); i++) {
      int rowAxis = i == 4 ? 0 : i == 5 || i == 6 ? 1 : -1;
      require(!call.has(i) || call.input(i).rowAxis() == rowAxis);
    }
    Dimension directions = call.input(2).shape().get(0);
    Dimension hidden = call.input(2).fromEnd(1);
    SymbolicTensor state = SymbolicTensor.of(directions, Dimension.ROWS, hidden);
    return List.of(
        SymbolicTensor.of(call.input(0).shape().get(0), directions, Dimension.ROWS, hidden),
        state,
        state);
  }

  /** A model of {@code ai.onnx.ml}, which would take a vector for a single example. */
  static SymbolicTensor scores(OperatorCall call, Dimension columns) {
    require(call.examples().rank() == 2);
    return call.examples().withSize(1, columns);
  }

  static List<SymbolicTensor> classifier(OperatorCall call) {
    SymbolicTensor scores = scores(call, Dimension.unknown());
    return List.of(SymbolicTensor.of(scores.shape().get(0)), scores);
  }

  static SymbolicTensor oneHotEncoder(OperatorCall call) {
    List<Dimension> sizes = new ArrayList<>(call.data().shape());
    String categories = call.node().has("cats_int64s") ? "cats_int64s" : "cats_strings";
    require(call.node().has(categories));
    sizes.add(Dimension.of(call.node().attributes().get(categories).count()));
    return SymbolicTensor.of(sizes);
  }

  /** Selects columns, or looks up the label of each row in a vector. */
  static SymbolicTensor arrayFeatureExtractor(OperatorCall call) {
    SymbolicTensor data = call.input(0);
    int axis = data.axisWithinRow(-1);
    Dimension count = Dimension.product(call.input(1).shape());
    return data.rank() == 1 ? SymbolicTensor.of(Dimension.ONE, count) : data.withSize(axis, count);
  }
}
