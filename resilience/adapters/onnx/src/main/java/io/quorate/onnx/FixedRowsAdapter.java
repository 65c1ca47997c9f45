package io.quorate.onnx;

import io.quorate.resilience.serving.Tensor;
import io.quorate.resilience.serving.Tensors;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.TreeMap;
import java.util.function.UnaryOperator;

/**
 * Computes any number of rows with a model that was exported for a fixed number, in steps of that
 * number. Thread-safe.
 */
final class FixedRowsAdapter {
  private final int fixedRows;

  FixedRowsAdapter(int fixedRows) {
    this.fixedRows = fixedRows;
  }

  /** Computes the answer to {@code input}, whose rows must be independent. */
  Tensors compute(UnaryOperator<Tensors> model, Tensors input) {
    int rows = input.rows();
    TreeMap<String, List<Tensor>> parts = new TreeMap<>();
    // Even a request without rows is computed, since only the answer shows its shape.
    for (int from = 0; from < Math.max(1, rows); from += fixedRows) {
      Tensors step = filled(input, from);
      Tensors output = model.apply(step);
      RequestJoiner.requireRows(output, fixedRows);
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
    Tensors filler = RequestJoiner.rows(input, from, 1);
    if (present == 0) {
      for (Tensor tensor : filler.byName().values()) {
        if (tensor.values() instanceof long[] longs) {
          Arrays.fill(longs, 1);
        } else if (tensor.values() instanceof int[] ints) {
          Arrays.fill(ints, 1);
        }
      }
    }
    List<Tensors> rows = new ArrayList<>(List.of(RequestJoiner.rows(input, from, present)));
    rows.addAll(Collections.nCopies(fixedRows - present, filler));
    return RequestJoiner.joined(rows);
  }
}
