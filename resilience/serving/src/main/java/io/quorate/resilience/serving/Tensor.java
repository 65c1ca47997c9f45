package io.quorate.resilience.serving;

import java.lang.reflect.Array;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.Optional;

/**
 * A typed array with a shape. The values are not copied: do not change them afterwards.
 *
 * <p>If the shape has dimensions, the first one is the number of rows, that is, examples.
 */
public final class Tensor {
  /** The type of the elements. Unsigned integers and 16-bit floats are stored as their bits. */
  public enum Type {
    BOOL(boolean[].class),
    INT8(byte[].class),
    INT16(short[].class),
    INT32(int[].class),
    INT64(long[].class),
    FP32(float[].class),
    FP64(double[].class),
    /** Texts in a {@code String[]}, or arbitrary bytes in a {@code byte[][]}. */
    BYTES(String[].class),
    UINT8(byte[].class),
    UINT16(short[].class),
    UINT32(int[].class),
    UINT64(long[].class),
    FP16(short[].class),
    BF16(short[].class);

    private final Class<?> array;

    Type(Class<?> array) {
      this.array = array;
    }

    private boolean isStoredIn(Object values) {
      return values.getClass() == array || this == BYTES && values instanceof byte[][];
    }
  }

  private static final List<Type> TYPES = List.of(Type.values());

  private final Type type;
  private final Object values;
  private final long[] shape;

  /** True if the type was stated, and not inferred from the array. */
  private final boolean isTyped;

  private Tensor(Type type, boolean isTyped, Object values, long[] shape) {
    if (!type.isStoredIn(Objects.requireNonNull(values, "values"))) {
      throw new IllegalArgumentException(
          "values of the type "
              + type
              + " must be "
              + type.array.getSimpleName()
              + ", were "
              + values.getClass().getSimpleName());
    }
    long size = 1;
    for (long dimension : shape) {
      if (dimension < 0) {
        throw new IllegalArgumentException("shape must not be negative, was " + text(shape));
      }
      size = Math.multiplyExact(size, dimension);
    }
    if (size != Array.getLength(values)) {
      throw new IllegalArgumentException(
          "values must be "
              + size
              + " for the shape "
              + text(shape)
              + ", were "
              + Array.getLength(values));
    }
    this.type = type;
    this.isTyped = isTyped;
    this.values = values;
    this.shape = shape.clone();
  }

  /**
   * Creates a tensor of any type.
   *
   * @param values {@code float[]}, {@code double[]}, {@code long[]}, {@code int[]}, {@code
   *     short[]}, {@code byte[]}, {@code boolean[]} or {@code String[]}, the last dimension varying
   *     fastest
   */
  public static Tensor of(Object values, long... shape) {
    Objects.requireNonNull(values, "values");
    for (Type type : TYPES) {
      if (type.isStoredIn(values)) {
        return new Tensor(type, false, values, shape);
      }
    }
    throw new IllegalArgumentException(
        "values must be an array of numbers, booleans or texts, were "
            + values.getClass().getSimpleName());
  }

  /**
   * Creates a tensor whose array does not determine its type, such as {@code FP16} or {@code
   * UINT8}.
   */
  public static Tensor typed(Type type, Object values, long... shape) {
    return new Tensor(Objects.requireNonNull(type, "type"), true, values, shape);
  }

  /** The type of the elements; for {@link #of}, the signed or full-size type of the array. */
  public Type type() {
    return type;
  }

  /**
   * Returns whether this tensor is valid input of a type. A tensor from {@link #of} fits every type
   * that is stored in its kind of array.
   */
  public boolean fits(Type wanted) {
    return isTyped ? type == wanted : wanted.isStoredIn(values);
  }

  /** Creates one row of numbers, of the shape {@code [1, n]}. */
  public static Tensor row(float... values) {
    return new Tensor(Type.FP32, false, values, new long[] {1, values.length});
  }

  /** The array, not copied. */
  public Object values() {
    return values;
  }

  /**
   * The values as {@code float[]}, not copied.
   *
   * @throws ClassCastException if they have another type
   */
  public float[] floats() {
    return (float[]) values;
  }

  public long[] shape() {
    return shape.clone();
  }

  /** The first dimension; 1 for a scalar. */
  public int rows() {
    return shape.length == 0 ? 1 : Math.toIntExact(shape[0]);
  }

  /** Returns whether both tensors have the same type and the same shape of each row. */
  public boolean hasRowsLike(Tensor other) {
    return type == other.type
        && values.getClass() == other.values.getClass()
        && shape.length == other.shape.length
        && Arrays.equals(
            shape,
            Math.min(1, shape.length),
            shape.length,
            other.shape,
            Math.min(1, shape.length),
            shape.length);
  }

  /** Concatenates the rows of several tensors that are {@linkplain #hasRowsLike alike}. */
  public static Tensor joined(List<Tensor> tensors) {
    Tensor first = tensors.get(0);
    if (tensors.size() == 1) {
      return first;
    }
    int length = tensors.stream().mapToInt(tensor -> Array.getLength(tensor.values)).sum();
    Object all = Array.newInstance(first.values.getClass().getComponentType(), length);
    int at = 0;
    int rows = 0;
    for (Tensor tensor : tensors) {
      if (!tensor.hasRowsLike(first)) {
        throw new IllegalArgumentException("rows must be alike, were " + first + " and " + tensor);
      }
      int own = Array.getLength(tensor.values);
      System.arraycopy(tensor.values, 0, all, at, own);
      at += own;
      rows += tensor.rows();
    }
    return new Tensor(first.type, first.isTyped, all, withRows(first.shape, rows));
  }

  /**
   * Some rows of this tensor; rows beyond the end are zeros, or empty strings.
   *
   * @param from the first row
   */
  public Tensor rows(int from, int count) {
    int width = Math.toIntExact(Arrays.stream(shape).skip(1).reduce(1, Math::multiplyExact));
    Object some = Array.newInstance(values.getClass().getComponentType(), count * width);
    if (some instanceof String[] texts) {
      Arrays.fill(texts, "");
    } else if (some instanceof byte[][] blobs) {
      Arrays.fill(blobs, new byte[0]);
    }
    int present = Math.max(0, Math.min(count, rows() - from));
    System.arraycopy(values, from * width, some, 0, present * width);
    return new Tensor(type, isTyped, some, withRows(shape, count));
  }

  /** Describes the first NaN or infinite element. */
  Optional<String> firstNonFinite() {
    if (values instanceof float[] floats) {
      for (int i = 0; i < floats.length; i++) {
        if (!Float.isFinite(floats[i])) {
          return nonFinite(Float.isNaN(floats[i]), i);
        }
      }
    } else if (values instanceof double[] doubles) {
      for (int i = 0; i < doubles.length; i++) {
        if (!Double.isFinite(doubles[i])) {
          return nonFinite(Double.isNaN(doubles[i]), i);
        }
      }
    } else if (type == Type.FP16 || type == Type.BF16) {
      short[] bits = (short[]) values;
      int infinity = type == Type.FP16 ? 0x7C00 : 0x7F80;
      for (int i = 0; i < bits.length; i++) {
        if ((bits[i] & 0x7FFF) >= infinity) {
          return nonFinite((bits[i] & 0x7FFF) > infinity, i);
        }
      }
    }
    return Optional.empty();
  }

  private static Optional<String> nonFinite(boolean isNan, int index) {
    return Optional.of((isNan ? "NaN" : "Infinity") + " at index " + index);
  }

  private static long[] withRows(long[] shape, int rows) {
    long[] next = shape.clone();
    next[0] = rows;
    return next;
  }

  private static String text(long[] shape) {
    return Arrays.toString(shape);
  }

  @Override
  public String toString() {
    String element = isTyped ? type.name() : values.getClass().getComponentType().getSimpleName();
    return element.toLowerCase(Locale.ROOT) + text(shape);
  }
}
