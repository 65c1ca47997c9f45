package io.quorate.resilience.serving;

import java.util.Collections;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * Tensors by name: the inputs or outputs of a model. Immutable, apart from the arrays.
 *
 * @param byName sorted by name
 */
public record Tensors(SortedMap<String, Tensor> byName) {
  public Tensors {
    byName = Collections.unmodifiableSortedMap(new TreeMap<>(byName));
  }

  public static Tensors of(String name, Tensor tensor) {
    TreeMap<String, Tensor> one = new TreeMap<>();
    one.put(name, tensor);
    return new Tensors(one);
  }

  public Tensors with(String name, Tensor tensor) {
    TreeMap<String, Tensor> more = new TreeMap<>(byName);
    more.put(name, tensor);
    return new Tensors(more);
  }

  /**
   * The tensor with a name.
   *
   * @throws IllegalArgumentException if there is no such tensor
   */
  public Tensor get(String name) {
    Tensor tensor = byName.get(name);
    if (tensor == null) {
      throw new IllegalArgumentException(
          "name must be one of " + byName.keySet() + ", was " + name);
    }
    return tensor;
  }

  /** The rows of the first tensor; 1 if there is none. */
  public int rows() {
    return byName.isEmpty() ? 1 : byName.get(byName.firstKey()).rows();
  }

  /**
   * Describes the first NaN or infinite element, such as {@code y has NaN at index 3}. The index
   * counts all elements of the tensor. Takes linear time.
   *
   * @since 0.2.0
   */
  public Optional<String> firstNonFinite() {
    for (Map.Entry<String, Tensor> entry : byName.entrySet()) {
      Optional<String> found = entry.getValue().firstNonFinite();
      if (found.isPresent()) {
        return Optional.of(entry.getKey() + " has " + found.orElseThrow());
      }
    }
    return Optional.empty();
  }
}
