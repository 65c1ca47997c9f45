package io.quorate.onnx;

import io.quorate.resilience.serving.Tensors;
import java.util.ArrayList;
import java.util.List;
import java.util.function.LongSupplier;
import java.util.function.UnaryOperator;

/**
 * Computes a request of many independent rows in steps, so that its working memory does not grow
 * with its rows. Thread-safe.
 */
final class LargeRequestSplitter {
  /** The rows of the first step. */
  static final int FIRST_ROWS = 1_024;

  /**
   * A faster step doubles the next one. The runtime does not report working memory, but a core can
   * fill only a few megabytes in this time.
   */
  private static final long SHORT_NANOS = 500_000;

  private final LongSupplier clock;
  private final OutputSizeLimit limit;

  LargeRequestSplitter(LongSupplier clock, OutputSizeLimit limit) {
    this.clock = clock;
    this.limit = limit;
  }

  Tensors compute(UnaryOperator<Tensors> model, Tensors input) {
    if (input.rows() <= FIRST_ROWS || !RequestJoiner.haveRows(input, input.rows())) {
      return model.apply(input);
    }
    List<Tensors> parts = new ArrayList<>();
    int stepRows = FIRST_ROWS;
    int from = 0;
    while (from < input.rows()) {
      int left = input.rows() - from;
      // No step has a single row: a model may squeeze it away, and kernels round it differently.
      int rows = left == stepRows + 1 ? stepRows - 1 : Math.min(stepRows, left);
      Tensors step = RequestJoiner.rows(input, from, rows);
      long beganNanos = clock.getAsLong();
      Tensors output = model.apply(step);
      if (clock.getAsLong() - beganNanos < SHORT_NANOS && stepRows < input.rows() / 2) {
        stepRows *= 2;
      }
      RequestJoiner.requireRows(output, rows);
      limit.checkWhole(output, input.rows());
      parts.add(output);
      from += rows;
    }
    return RequestJoiner.joined(parts);
  }
}
