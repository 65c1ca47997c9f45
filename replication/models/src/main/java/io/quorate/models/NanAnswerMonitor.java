package io.quorate.models;

import io.quorate.resilience.serving.Tensor;
import io.quorate.resilience.serving.Tensors;
import java.util.Arrays;
import java.util.Collection;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Detects a loaded version that answers nothing but NaN, without another version to compare it
 * with. Single inputs prove nothing, however often a probe repeats them, since NaN may mean
 * "unknown user". The first answer of any other kind ends the search, so a working version pays for
 * one scan. Thread-safe.
 */
final class NanAnswerMonitor {
  /** The distinct inputs whose answers reach their callers without a finite number. */
  static final int TOLERATED_INPUTS = 20;

  /** The hashes of the first inputs that had such an answer. */
  private final Set<Integer> inputs = ConcurrentHashMap.newKeySet();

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
    if (NonFiniteCount.orNone(input).hasNan()) {
      return false;
    }
    if (inputs.size() <= TOLERATED_INPUTS) {
      inputs.add(Arrays.deepHashCode(contentOf(input)));
    }
    return inputs.size() > TOLERATED_INPUTS;
  }

  private static Object[] contentOf(Object input) {
    return switch (input) {
      case Tensor tensor -> new Object[] {tensor.values()};
      case Tensors tensors -> tensors.byName().values().stream().map(Tensor::values).toArray();
      case null, default -> new Object[] {input};
    };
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
