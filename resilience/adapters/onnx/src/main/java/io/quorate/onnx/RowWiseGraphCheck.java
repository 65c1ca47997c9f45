package io.quorate.onnx;

import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * Decides from the operators of a graph whether it computes each row alone. Tests on sample inputs
 * cannot show that: a model of a series may compare neighbouring rows and rarely find a difference.
 * Any operator that is not listed here fails the check.
 */
final class RowWiseGraphCheck {
  private static final Set<String> STANDARD_DOMAINS = Set.of("", "ai.onnx");

  private static final Set<String> ELEMENT_WISE =
      Set.of(
          "Add",
          "Sub",
          "Mul",
          "Div",
          "Relu",
          "LeakyRelu",
          "PRelu",
          "Clip",
          "Gelu",
          "Erf",
          "Sigmoid",
          "Tanh",
          "Cast",
          "Constant",
          "Identity");

  /**
   * One operator of a graph.
   *
   * @param integers the single integer of each attribute; 0 for an attribute of another type
   */
  record Node(
      String domain,
      String operator,
      List<String> inputs,
      List<String> outputs,
      Map<String, Long> integers) {}

  /** The values that depend on no input. */
  private final Set<String> constants = new HashSet<>();

  /** The values that are known to have at least two dimensions, so that the last is not rows. */
  private final Set<String> matrices = new HashSet<>();

  private RowWiseGraphCheck(Map<String, Long> weightRanks) {
    weightRanks.forEach(
        (name, rank) -> {
          constants.add(name);
          if (rank >= 2) {
            matrices.add(name);
          }
        });
  }

  /**
   * Checks a graph.
   *
   * @param nodes in topological order; empty if the graph is unknown
   * @param weightRanks the number of dimensions of each initializer
   */
  static boolean passes(List<Node> nodes, Map<String, Long> weightRanks) {
    RowWiseGraphCheck check = new RowWiseGraphCheck(weightRanks);
    for (Node node : nodes) {
      if (!check.isRowWise(node)) {
        return false;
      }
      check.addOutputs(node);
    }
    return !nodes.isEmpty();
  }

  private boolean isRowWise(Node node) {
    if (!STANDARD_DOMAINS.contains(node.domain) || node.outputs.size() != 1) {
      return false;
    }
    return switch (node.operator) {
      // A product of two inputs, as in attention, can combine rows.
      case "Gemm", "MatMul" ->
          node.inputs.size() >= 2
              && constants.contains(node.inputs.get(1))
              && node.integers.getOrDefault("transA", 0L) == 0;
      case "BatchNormalization" -> node.integers.getOrDefault("training_mode", 0L) == 0;
      case "Softmax", "LogSoftmax", "LayerNormalization" -> {
        long axis = node.integers.getOrDefault("axis", -1L);
        yield axis > 0
            || (axis == -1 && node.inputs.stream().limit(1).anyMatch(matrices::contains));
      }
      case "Flatten" -> node.integers.getOrDefault("axis", 1L) == 1;
      default -> ELEMENT_WISE.contains(node.operator);
    };
  }

  private void addOutputs(Node node) {
    if (constants.containsAll(node.inputs)) {
      constants.addAll(node.outputs);
    }
    boolean isMatrix =
        switch (node.operator) {
          case "Gemm", "Flatten" -> true;
          case "MatMul" -> matrices.contains(node.inputs.get(1));
          default -> node.inputs.stream().anyMatch(matrices::contains);
        };
    if (isMatrix) {
      matrices.addAll(node.outputs);
    }
  }
}
