package io.quorate.resilience.serving;

import java.util.Collection;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * Tensors by name: the inputs or outputs of a model. Immutable, apart from the arrays.
 *
 * @param byName sorted by name
 * @param requestedOutputs the outputs that the sender of these inputs needs; empty for all. A model
 *     may omit the other outputs
 */
public record Tensors(SortedMap<String, Tensor> byName, List<String> requestedOutputs) {
  public Tensors {
    byName = Collections.unmodifiableSortedMap(new TreeMap<>(byName));
    requestedOutputs = List.copyOf(requestedOutputs);
  }

  /** Creates outputs, or inputs that request all outputs. */
  public Tensors(SortedMap<String, Tensor> byName) {
    this(byName, List.of());
  }

  public static Tensors of(String name, Tensor tensor) {
    TreeMap<String, Tensor> one = new TreeMap<>();
    one.put(name, tensor);
    return new Tensors(one);
  }

  public Tensors with(String name, Tensor tensor) {
    TreeMap<String, Tensor> more = new TreeMap<>(byName);
    more.put(name, tensor);
    return new Tensors(more, requestedOutputs);
  }

  /**
   * The same inputs with other {@link #requestedOutputs}.
   *
   * @since 0.2.0
   */
  public Tensors withRequestedOutputs(Collection<String> names) {
    return names.isEmpty() && requestedOutputs.isEmpty()
        ? this
        : new Tensors(byName, List.copyOf(names));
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

  @Override
  public String toString() {
    String outputs = requestedOutputs.isEmpty() ? "" : ", requestedOutputs=" + requestedOutputs;
    return "Tensors[byName=" + byName + outputs + "]";
  }
}
