package io.quorate.torch.archive;

import io.quorate.resilience.serving.Signature;
import java.util.Arrays;
import java.util.List;
import java.util.stream.Collectors;

/** The name, type and shape of a program's input, output or weight. Immutable. */
public final class TensorSpec {
  private static final long ROWS = -1;
  private static final long LENGTH = -2;

  private final String name;
  private final ElementType type;
  private final long[] sizes;

  /**
   * Parses a shape such as {@code rows length 768}.
   *
   * @throws IllegalArgumentException if a size is neither one of those words nor a natural number
   */
  TensorSpec(String name, ElementType type, String shape) {
    this.name = name;
    this.type = type;
    this.sizes =
        Arrays.stream(shape.split(" "))
            .filter(word -> !word.isEmpty())
            .mapToLong(word ->
                switch (word) {
                  case "rows" -> ROWS;
                  case "length" -> LENGTH;
                  default -> Integer.toUnsignedLong(Integer.parseUnsignedInt(word));
                })
            .toArray();
  }

  public String name() {
    return name;
  }

  public ElementType type() {
    return type;
  }

  /** Returns whether the second dimension is the varying length. */
  public boolean isSequence() {
    return sizes.length > 1 && sizes[1] == LENGTH;
  }

  /** The shape in a batch of this size. */
  public long[] shape(int rows, int length) {
    long[] shape = new long[sizes.length];
    Arrays.setAll(shape, i -> size(i, rows, length));
    return shape;
  }

  /** The shape of a weight, which no batch changes. */
  public long[] shape() {
    return shape(0, 0);
  }

  /** The number of elements in a batch of this size. */
  public long count(int rows, int length) {
    long count = 1;
    for (int i = 0; i < sizes.length; i++) {
      count = Math.multiplyExact(count, size(i, rows, length));
    }
    return count;
  }

  /** The number of elements of a weight. */
  public long count() {
    return count(0, 0);
  }

  /** The size of the elements in a batch of this size. */
  public long bytes(int rows, int length) {
    return Math.multiplyExact(count(rows, length), type.bytes());
  }

  /** The size of a weight's elements. */
  public long bytes() {
    return bytes(0, 0);
  }

  private long size(int dimension, int rows, int length) {
    long size = sizes[dimension];
    return size == ROWS ? rows : size == LENGTH ? length : size;
  }

  /** The form that clients see. */
  public Signature.Port port() {
    List<Long> shape = Arrays.stream(shape(-1, -1)).boxed().toList();
    return new Signature.Port(name, type.tensorType(), shape);
  }

  /** The type and the shape, such as {@code INT64[rows, length]}. */
  @Override
  public String toString() {
    return Arrays.stream(sizes)
        .mapToObj(size -> size == ROWS ? "rows" : size == LENGTH ? "length" : Long.toString(size))
        .collect(Collectors.joining(", ", type + "[", "]"));
  }
}
