package io.quorate.onnx;

import io.quorate.onnx.OutputSizeLimit.OversizedAnswerException;
import io.quorate.resilience.serving.Tensors;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongSupplier;
import java.util.function.UnaryOperator;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Computes a request of many rows in steps, so that its working memory does not grow with its rows.
 * A model whose rows affect each other gets each request whole. Thread-safe.
 */
final class LargeRequestSplitter {
  private static final Logger log = LoggerFactory.getLogger(OnnxModel.class);

  /**
   * The rows of the first step. The test of independence sees no effect that begins with more rows,
   * so this exceeds the cut-off of a usual ranking model, such as the best 100 or 1,000 candidates.
   */
  static final int FIRST_ROWS = 1_024;

  /**
   * A faster step doubles the next one. The runtime does not report working memory, but a core can
   * fill only a few megabytes in this time.
   */
  private static final long SHORT_NANOS = 500_000;

  private final LongSupplier clock;
  private final OutputSizeLimit limit;
  private final RowIndependenceCheck independenceCheck = new RowIndependenceCheck();
  private final AtomicLong requests = new AtomicLong();
  private volatile boolean hasSucceeded;
  private volatile boolean isDisproved;

  LargeRequestSplitter(LongSupplier clock, OutputSizeLimit limit) {
    this.clock = clock;
    this.limit = limit;
  }

  Tensors compute(UnaryOperator<Tensors> model, Tensors input) {
    if (isDisproved
        || input.rows() <= FIRST_ROWS
        || !VerifiedRequestBatcher.haveRows(input, input.rows())) {
      return model.apply(input);
    }
    try {
      Optional<Tensors> answer = inSteps(model, input);
      if (answer.isPresent()) {
        hasSucceeded = true;
        return answer.orElseThrow();
      }
    } catch (IllegalArgumentException | ModelFailure e) {
      if (hasSucceeded || e instanceof OversizedAnswerException) {
        throw e;
      }
      // A traced model may declare any number of rows, and still work for one number only.
      log.debug("request cannot be computed in steps", e);
    }
    // This comes first, so that a bad request is not taken for a property of the model.
    Tensors whole = model.apply(input);
    isDisproved = true;
    log.info("model computes each request whole: in steps, it gets another answer");
    return whole;
  }

  /** Returns nothing if steps would change the answer. */
  private Optional<Tensors> inSteps(UnaryOperator<Tensors> model, Tensors input) {
    List<Tensors> parts = new ArrayList<>();
    int stepRows = FIRST_ROWS;
    int from = 0;
    while (from < input.rows()) {
      int left = input.rows() - from;
      // No step has a single row: a model may squeeze it away, and kernels round it differently.
      int rows = left == stepRows + 1 ? stepRows - 1 : Math.min(stepRows, left);
      Tensors step = VerifiedRequestBatcher.rows(input, from, rows);
      long beganNanos = clock.getAsLong();
      Tensors output = model.apply(step);
      if (clock.getAsLong() - beganNanos < SHORT_NANOS && stepRows < input.rows() / 2) {
        stepRows *= 2;
      }
      boolean fits =
          VerifiedRequestBatcher.haveRows(output, step.rows())
              && (parts.isEmpty()
                  ? ignoresRowCount(model, step, output)
                  : VerifiedRequestBatcher.isAlike(parts.get(0), output));
      if (!fits || !independenceCheck.holdFor(model, step, output)) {
        return Optional.empty();
      }
      limit.checkWhole(output, input.rows());
      parts.add(output);
      from += step.rows();
    }
    return Optional.of(VerifiedRequestBatcher.joined(parts));
  }

  /** Returns whether half of a step gets the same answers. Tests request 1, 2, 4 and so on. */
  private boolean ignoresRowCount(UnaryOperator<Tensors> model, Tensors step, Tensors output) {
    int half = step.rows() / 2;
    return (Long.bitCount(requests.incrementAndGet()) > 1 && hasSucceeded)
        || VerifiedRequestBatcher.isLike(
            VerifiedRequestBatcher.rows(output, 0, half),
            model.apply(VerifiedRequestBatcher.rows(step, 0, half)));
  }
}
