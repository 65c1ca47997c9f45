package io.quorate.inference;

import io.quorate.resilience.serving.Tensor;
import io.quorate.resilience.serving.Tensors;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.TreeMap;
import java.util.function.BiFunction;

/**
 * Collects the inputs of one request from their binary form: little-endian, row-major, and with a
 * length of four bytes before each element of the type {@code BYTES}. Applies the limits of the
 * HTTP server. Not thread-safe.
 *
 * @since 0.2.0
 */
public final class RawTensors {
  private final InferenceCall call;
  private final int maxBytes;
  private final TreeMap<String, Tensor> tensors = new TreeMap<>();
  private long tensorBytes;

  /** Creates an empty collection that reserves its memory from {@code call}. */
  public RawTensors(InferenceCall call, InferenceOptions options) {
    this.call = call;
    this.maxBytes = options.maxRequestBytes();
  }

  /** The binary form of a tensor, which may share its array. */
  public static byte[] bytes(Tensor tensor) {
    return BinaryTensorCodec.write(tensor);
  }

  /**
   * Adds an input, or throws an exception for {@link InferenceService#failed} that names it.
   *
   * @param content supplies the bytes, given the type and the number of elements; may throw an
   *     {@link IllegalArgumentException}
   */
  public void add(
      String name,
      String datatype,
      List<Long> shape,
      BiFunction<Tensor.Type, Integer, ByteBuffer> content) {
    try {
      checkName(name);
      Tensor.Type type = InferenceMessageReader.type(datatype);
      int count = count(shape);
      ByteBuffer bytes = content.apply(type, count);
      if (count > bytes.remaining()) {
        throw StatusException.invalid(
            "the shape " + shape + " needs " + count + " elements, more than were sent");
      }
      reserve(type, count, bytes.remaining());
      long[] dimensions = shape.stream().mapToLong(Long::longValue).toArray();
      tensors.put(name, Tensor.typed(type, BinaryTensorCodec.read(type, count, bytes), dimensions));
    } catch (StatusException | IllegalArgumentException e) {
      throw new StatusException(
          InferenceHttpResponse.explain(e).status(),
          "input " + StatusException.quote(name) + ": " + e.getMessage());
    }
  }

  private void checkName(String name) {
    if (name.isEmpty() || name.length() > InferenceMessageReader.MAX_NAME) {
      throw StatusException.invalid(
          "name must have 1 to "
              + InferenceMessageReader.MAX_NAME
              + " characters, had "
              + name.length());
    }
    if (tensors.size() == InferenceMessageReader.MAX_TENSORS || tensors.containsKey(name)) {
      throw StatusException.invalid(
          "tensors must be at most "
              + InferenceMessageReader.MAX_TENSORS
              + ", with different names");
    }
  }

  private static int count(List<Long> shape) {
    if (shape.size() > InferenceMessageReader.MAX_RANK) {
      throw StatusException.invalid(
          "shape must have at most "
              + InferenceMessageReader.MAX_RANK
              + " dimensions, had "
              + shape.size());
    }
    double extent = 1;
    for (long dimension : shape) {
      extent *= (double) Math.max(1, dimension);
      if (dimension < 0 || extent > Integer.MAX_VALUE) {
        throw StatusException.invalid(
            "shape must have no negative dimension and fewer than 2^31 elements, was " + shape);
      }
    }
    return shape.contains(0L) ? 0 : (int) extent;
  }

  private void reserve(Tensor.Type type, long count, long length) {
    boolean isText = type == Tensor.Type.BYTES;
    long bytes =
        count * (isText ? InferenceMessageReader.TEXT_BYTES : BinaryTensorCodec.width(type));
    tensorBytes += bytes;
    if (tensorBytes > maxBytes) {
      throw new StatusException(
          413, "all tensors must take at most " + maxBytes + " bytes in memory");
    }
    call.reserve(isText ? bytes + 2 * length : bytes);
  }

  /** The inputs, of which there must be at least one. */
  public Tensors tensors() {
    if (tensors.isEmpty()) {
      throw StatusException.invalid("inputs must have at least one tensor");
    }
    return new Tensors(tensors);
  }
}
