package io.quorate.onnx;

import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.IntStream;

/**
 * An operator with the facts about its inputs.
 *
 * @param values the values of the graph so far, by name
 * @param opset the version of the standard operators
 * @param fixedRows the number of rows for which the model was exported; 0 for any number
 */
record OperatorCall(OnnxNode node, Map<String, SymbolicTensor> values, long opset, int fixedRows) {
  boolean has(int index) {
    return index < node.inputs().size() && !node.inputs().get(index).isEmpty();
  }

  SymbolicTensor input(int index) {
    UnprovedException.require(has(index) && values.containsKey(node.inputs().get(index)));
    return values.get(node.inputs().get(index));
  }

  /** The inputs from an index on, without omitted ones. */
  List<SymbolicTensor> inputsFrom(int index) {
    return IntStream.range(index, node.inputs().size())
        .filter(this::has)
        .mapToObj(this::input)
        .toList();
  }

  /** The first input of an operator whose other inputs, such as weights, must not have rows. */
  SymbolicTensor data() {
    UnprovedException.require(inputsFrom(1).stream().noneMatch(SymbolicTensor::hasRows));
    return input(0);
  }

  /** The {@link #data} of an operator that treats the first axis as a batch of examples. */
  SymbolicTensor examples() {
    UnprovedException.require(data().rank() >= 2 && data().rowAxis() <= 0);
    return data();
  }

  /** A list that is an attribute in older opsets, and a constant input in newer ones. */
  Optional<List<Long>> list(String attribute, int index) {
    if (node.has(attribute)) {
      return Optional.of(node.integers(attribute));
    }
    return has(index) ? Optional.of(input(index).constants()) : Optional.empty();
  }
}
