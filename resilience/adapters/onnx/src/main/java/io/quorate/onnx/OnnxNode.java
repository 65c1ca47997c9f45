package io.quorate.onnx;

import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * One operator of a graph. An omitted input or output has an empty name.
 *
 * @param operator the type, after its domain unless that is the standard one
 */
record OnnxNode(
    String operator, List<String> inputs, List<String> outputs, Map<String, Attribute> attributes) {
  /**
   * The value of an attribute. Long lists are cut, except those of classes.
   *
   * @param count the length of a list before it was cut
   */
  record Attribute(
      List<Long> integers, List<String> texts, int count, Optional<SymbolicTensor> tensor) {}

  boolean has(String attribute) {
    return attributes.containsKey(attribute);
  }

  List<Long> integers(String attribute) {
    return has(attribute) ? attributes.get(attribute).integers : List.of();
  }

  /** A writer of proto3 omits a value of 0. */
  long integer(String attribute, long absent) {
    return has(attribute) ? integers(attribute).stream().findFirst().orElse(0L) : absent;
  }

  String text(String attribute) {
    return has(attribute) ? String.join("", attributes.get(attribute).texts) : "";
  }
}
