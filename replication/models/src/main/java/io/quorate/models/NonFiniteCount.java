package io.quorate.models;

import io.quorate.resilience.serving.Tensor;
import io.quorate.resilience.serving.Tensors;
import java.util.Arrays;
import java.util.Collection;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/**
 * The NaNs and infinities in each output of an answer. Counts are compared instead of positions,
 * since a retrained version may mask or pad other elements.
 *
 * @param outputs by the name and shape of each output
 */
record NonFiniteCount(Map<String, Count> outputs) {
  static final NonFiniteCount NONE = new NonFiniteCount(Map.of());

  /** Bounds the search in collections that contain themselves. */
  private static final int MAX_DEPTH = 4;

  /** The elements of one output. */
  static final class Count {
    private long elements;
    private long nans;
    private long infinities;

    private void add(double value) {
      elements++;
      if (!Double.isFinite(value)) {
        nans += Double.isNaN(value) ? 1 : 0;
        infinities += Double.isNaN(value) ? 0 : 1;
      }
    }

    private Count addAll(Object value, int depth) {
      if (value instanceof Float || value instanceof Double) {
        add(((Number) value).doubleValue());
      } else if (value instanceof float[] floats) {
        for (float each : floats) {
          add(each);
        }
      } else if (value instanceof double[] doubles) {
        for (double each : doubles) {
          add(each);
        }
      } else if (value instanceof Tensor tensor) {
        addTensor(tensor);
      } else if (depth < MAX_DEPTH) {
        partsOf(value).forEach(part -> addAll(part, depth + 1));
      }
      return this;
    }

    private void addTensor(Tensor tensor) {
      if (tensor.type() != Tensor.Type.FP16 && tensor.type() != Tensor.Type.BF16) {
        addAll(tensor.values(), MAX_DEPTH);
        return;
      }
      int infinity = tensor.type() == Tensor.Type.FP16 ? 0x7C00 : 0x7F80;
      for (short bits : (short[]) tensor.values()) {
        int size = bits & 0x7FFF;
        add(size < infinity ? 0 : size == infinity ? Double.POSITIVE_INFINITY : Double.NaN);
      }
    }

    private static Collection<?> partsOf(Object value) {
      if (value instanceof Collection<?> parts) {
        return parts;
      } else if (value instanceof Map<?, ?> map) {
        return map.values();
      }
      return Arrays.asList(value instanceof Object[] parts ? parts : new Object[0]);
    }
  }

  /** Scans tensors, numbers, and arrays, collections and maps of them. Takes linear time. */
  static NonFiniteCount of(Object answer) {
    Map<String, Count> outputs = new TreeMap<>();
    if (answer instanceof Tensors tensors) {
      tensors
          .byName()
          .forEach(
              (name, tensor) ->
                  outputs.put(
                      "output " + name + " " + Arrays.toString(tensor.shape()),
                      new Count().addAll(tensor, 0)));
    } else {
      Count count = new Count().addAll(answer, 0);
      outputs.put("answer of " + count.elements + " numbers", count);
    }
    return new NonFiniteCount(outputs);
  }

  boolean hasNan() {
    return outputs.values().stream().anyMatch(count -> count.nans > 0);
  }

  boolean hasInfinity() {
    return outputs.values().stream().anyMatch(count -> count.infinities > 0);
  }

  /**
   * Describes an output that has more NaNs than in {@code other}, or as many and more infinities.
   * Empty if there is none, or if {@code other} has such an output too.
   */
  Optional<String> excessOver(NonFiniteCount other) {
    return firstExcess(other).filter(any -> other.firstExcess(this).isEmpty());
  }

  private Optional<String> firstExcess(NonFiniteCount other) {
    for (Map.Entry<String, Count> output : outputs.entrySet()) {
      Count own = output.getValue();
      Count theirs = other.outputs.getOrDefault(output.getKey(), own);
      if (own.nans > theirs.nans) {
        return Optional.of("its " + output.getKey() + " has NaN");
      } else if (own.nans == theirs.nans && own.infinities > theirs.infinities) {
        return Optional.of("its " + output.getKey() + " has Infinity");
      }
    }
    return Optional.empty();
  }
}
