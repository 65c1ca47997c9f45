package io.quorate.onnx;

import ai.onnxruntime.TensorInfo;
import io.quorate.resilience.serving.Tensor;
import io.quorate.resilience.serving.Tensors;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.UnaryOperator;

/**
 * Computes any number of rows with a model that was exported for a fixed number, in steps of that
 * number. Thread-safe.
 */
final class FixedRowsAdapter {
  private final int fixedRows;
  private final Map<String, TensorInfo> inputs;
  private final RowIndependenceCheck independenceCheck = new RowIndependenceCheck();

  FixedRowsAdapter(int fixedRows, Map<String, TensorInfo> inputs) {
    this.fixedRows = fixedRows;
    this.inputs = inputs;
  }

  /**
   * Computes the answer to {@code input}.
   *
   * @throws IllegalArgumentException if the rows of the model affect each other
   */
  Tensors compute(UnaryOperator<Tensors> model, Tensors input) {
    int rows = input.rows();
    TreeMap<String, List<Tensor>> parts = new TreeMap<>();
    // Even a request without rows is computed, since only the answer shows its shape.
    for (int from = 0; from < Math.max(1, rows); from += fixedRows) {
      Tensors step = filled(input, from);
      Tensors output = model.apply(step);
      if (!independenceCheck.holdFor(model, step, output)) {
        String name = input.byName().firstKey();
        throw new IllegalArgumentException(
            "input "
                + name
                + " must be "
                + OrtTensorConverter.text(inputs.get(name))
                + ", was "
                + input.get(name)
                + ": the rows of this model affect each other, so none can be added or split off");
      }
      OutputSizeLimit.OF_HEAP.checkWhole(output, rows);
      output
          .byName()
          .forEach((name, part) -> parts.computeIfAbsent(name, key -> new ArrayList<>()).add(part));
    }
    TreeMap<String, Tensor> whole = new TreeMap<>();
    parts.forEach((name, list) -> whole.put(name, Tensor.joined(list).rows(0, rows)));
    return new Tensors(whole);
  }

  /**
   * The rows of one step. Missing rows are copies of the first, since zeros may be invalid, as
   * divisors for example. A request without rows gets ones for its integers.
   */
  private Tensors filled(Tensors input, int from) {
    int present = Math.min(fixedRows, input.rows() - from);
    Tensors filler = VerifiedRequestBatcher.rows(input, from, 1);
    if (present == 0) {
      for (Tensor tensor : filler.byName().values()) {
        if (tensor.values() instanceof long[] longs) {
          Arrays.fill(longs, 1);
        } else if (tensor.values() instanceof int[] ints) {
          Arrays.fill(ints, 1);
        }
      }
    }
    List<Tensors> rows =
        new ArrayList<>(List.of(VerifiedRequestBatcher.rows(input, from, present)));
    rows.addAll(Collections.nCopies(fixedRows - present, filler));
    return VerifiedRequestBatcher.joined(rows);
  }
}
