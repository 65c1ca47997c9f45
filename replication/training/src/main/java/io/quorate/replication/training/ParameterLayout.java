package io.quorate.replication.training;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;

/**
 * The names and shapes of the tensors in a vector of parameters. The tensors follow each other
 * without gaps, each in row-major order.
 *
 * @param entries in the order of the vector, with different names
 */
public record ParameterLayout(List<Entry> entries) {
  /**
   * One tensor.
   *
   * @param shape the size of each dimension, at least 0; empty for a single number
   * @param from the index of its first number in the vector
   */
  public record Entry(String name, List<Integer> shape, int from) {
    public Entry {
      Objects.requireNonNull(name, "name");
      shape = List.copyOf(shape);
      double length = shape.stream().mapToDouble(Integer::doubleValue).reduce(1, (a, b) -> a * b);
      if (from < 0
          || shape.stream().anyMatch(size -> size < 0)
          || !(from + length <= Integer.MAX_VALUE - 8)) {
        throw new IllegalArgumentException(
            "tensor "
                + name
                + " must lie between the indexes 0 and 2^31, had the shape "
                + shape
                + " at "
                + from);
      }
    }

    /** The count of its numbers. */
    public int length() {
      return shape.stream().reduce(1, (a, b) -> a * b);
    }

    /** The index after its last number. */
    public int to() {
      return from + length();
    }
  }

  public ParameterLayout {
    entries = List.copyOf(entries);
    Set<String> names = new TreeSet<>();
    int next = 0;
    for (Entry entry : entries) {
      if (!names.add(entry.name())) {
        throw new IllegalArgumentException(
            "entries must have different names, had " + entry.name() + " twice");
      }
      if (entry.from() != next) {
        throw new IllegalArgumentException(
            "tensor " + entry.name() + " must begin at " + next + ", began at " + entry.from());
      }
      next = entry.to();
    }
  }

  /** A layout with one tensor. Add further tensors with {@link #and}. */
  public static ParameterLayout of(String name, int... shape) {
    return new ParameterLayout(List.of()).and(name, shape);
  }

  /** This layout with another tensor at its end. */
  public ParameterLayout and(String name, int... shape) {
    List<Entry> more = new ArrayList<>(entries);
    more.add(new Entry(name, Arrays.stream(shape).boxed().toList(), size()));
    return new ParameterLayout(more);
  }

  /** The count of numbers in all tensors. */
  public int size() {
    return entries.isEmpty() ? 0 : entries.get(entries.size() - 1).to();
  }

  /** The tensor with this name, if there is one. */
  public Optional<Entry> find(String name) {
    return entries.stream().filter(entry -> entry.name().equals(name)).findFirst();
  }
}
