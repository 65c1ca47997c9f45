package io.quorate.onnx;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;

/** Finds the class of each column in the scores of a classifier. */
final class ClassNameFinder {
  /** Begins the name of each attribute that lists classes. */
  static final String ATTRIBUTE_PREFIX = "classlabels_";

  /** The operators that exporters put between a classifier and its output. */
  private static final Set<String> KEEP_COLUMNS =
      Set.of("Identity", "Cast", "Mul", "Div", "Sigmoid", "Softmax", "ai.onnx.ml.Normalizer");

  private ClassNameFinder() {}

  /** The classes in the order of the columns, for each value whose classes the graph lists. */
  static Map<String, List<String>> of(List<OnnxNode> nodes) {
    Map<String, List<String>> classes = new HashMap<>();
    for (OnnxNode node : nodes) {
      if (node.inputs().isEmpty() || node.outputs().isEmpty()) {
        continue;
      }
      List<Object> labels = labelsOf(node);
      if (node.operator().equals("ai.onnx.ml.ZipMap")) {
        labels.sort(ZipMapConverter::compare);
        classes.put(node.outputs().get(0), labels.stream().map(String::valueOf).toList());
      } else if (!labels.isEmpty() && node.outputs().size() == 2) {
        // The first output is the label, which has no columns.
        classes.put(node.outputs().get(1), labels.stream().map(String::valueOf).toList());
      } else if (KEEP_COLUMNS.contains(node.operator())
          && classes.containsKey(node.inputs().get(0))) {
        classes.put(node.outputs().get(0), classes.get(node.inputs().get(0)));
      }
    }
    return classes;
  }

  private static List<Object> labelsOf(OnnxNode node) {
    List<Object> labels = new ArrayList<>();
    node.attributes()
        .forEach((name, value) -> {
          if (name.startsWith(ATTRIBUTE_PREFIX) && labels.isEmpty()) {
            labels.addAll(value.texts().isEmpty() ? value.integers() : value.texts());
          }
        });
    return labels;
  }
}
