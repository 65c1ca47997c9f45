package io.quorate.models;

import io.quorate.resilience.serving.Tensor;
import io.quorate.resilience.serving.Tensors;
import java.util.Collection;
import java.util.Map;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Detects a loaded version that answers nothing but NaN, without another version to compare it
 * with. Single answers prove nothing, since NaN may mean "unknown user". The first answer of any
 * other kind ends the search, so a working version pays for one scan. Thread-safe.
 */
final class NanAnswerMonitor {
  /** The answers without a finite number that still reach their callers. */
  static final int TOLERATED_ANSWERS = 20;

  private final AtomicLong nanAnswers = new AtomicLong();
  private volatile boolean isCleared;

  /** Counts an answer, and returns whether its caller should get a failure instead. */
  boolean rejects(Object input, Object answer) {
    if (isCleared) {
      return false;
    }
    NonFiniteCount found = NonFiniteCount.orNone(answer);
    if (!found.hasNan() || found.hasFinite() || !hasOnlyNumbers(answer)) {
      isCleared = true;
      return false;
    }
    // Arithmetic passes NaN on, so such an input says nothing about the version.
    return !NonFiniteCount.orNone(input).hasNan()
        && nanAnswers.incrementAndGet() > TOLERATED_ANSWERS;
  }

  /** An application's own type may hold a valid label beside a score that is always NaN. */
  private static boolean hasOnlyNumbers(Object answer) {
    return switch (answer) {
      case Collection<?> items -> items.stream().allMatch(NanAnswerMonitor::isNumeric);
      case Map<?, ?> map -> map.values().stream().allMatch(NanAnswerMonitor::isNumeric);
      default -> isNumeric(answer);
    };
  }

  private static boolean isNumeric(Object value) {
    return value instanceof Float
        || value instanceof Double
        || value instanceof float[]
        || value instanceof double[]
        || value instanceof Tensor
        || value instanceof Tensors;
  }
}
