package io.quorate.onnx;

import io.quorate.resilience.serving.Tensors;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.UnaryOperator;

/**
 * Tests whether the rows of a model with a fixed first dimension are independent examples. Declared
 * shapes do not show this: the first dimension of a recurrent model is often time.
 */
final class RowIndependenceCheck {
  private final AtomicLong steps = new AtomicLong();
  private volatile boolean isDisproved;

  /** True once a step with different rows has passed the test. */
  private volatile boolean isShown;

  /**
   * Returns whether rows may be added and split off. Rows may agree by accident, so the test is
   * repeated for step 2, 4, 8 and so on.
   *
   * @param step an input of the exported size, with its {@code output}
   */
  boolean holdFor(UnaryOperator<Tensors> model, Tensors step, Tensors output) {
    int rows = step.rows();
    if (rows > 1 && !isDisproved && (Long.bitCount(steps.incrementAndGet()) == 1 || !isShown)) {
      if (ignoresPosition(model, step, output)
          && VerifiedRequestBatcher.ignoresOtherRows(
              model, step, output, 0, VerifiedRequestBatcher.OUTLIER)
          && VerifiedRequestBatcher.ignoresOtherRows(
              model, step, output, rows - 1, -VerifiedRequestBatcher.OUTLIER)) {
        isShown =
            isShown
                || steps.get() >= 16
                || !VerifiedRequestBatcher.haveEqualValues(
                    step, VerifiedRequestBatcher.copies(step, 0, rows));
      } else {
        isDisproved = true;
      }
    }
    return !isDisproved;
  }

  /** Returns whether the answers move with their rows, which a positional encoding prevents. */
  private static boolean ignoresPosition(
      UnaryOperator<Tensors> model, Tensors step, Tensors output) {
    return VerifiedRequestBatcher.isLike(rotated(output), model.apply(rotated(step)));
  }

  private static Tensors rotated(Tensors all) {
    return VerifiedRequestBatcher.joined(
        List.of(
            VerifiedRequestBatcher.rows(all, 1, all.rows() - 1),
            VerifiedRequestBatcher.rows(all, 0, 1)));
  }
}
