package io.quorate.onnx;

import io.quorate.resilience.serving.Signature;
import io.quorate.resilience.serving.Tensor;
import io.quorate.resilience.serving.Tensors;

/** The largest size of the outputs that one computation may copy to the heap. */
record OutputSizeLimit(long maxBytes) {
  /** An answer is copied several times on its way to a client. */
  static final OutputSizeLimit OF_HEAP = new OutputSizeLimit(Runtime.getRuntime().maxMemory() / 8);

  /** The refusal of a request whose answer is too large. */
  static final class OversizedAnswerException extends IllegalArgumentException {
    OversizedAnswerException(long bytes, long maxBytes) {
      super(
          "the answer must take at most "
              + maxBytes
              + " bytes, an eighth of the heap, but needs "
              + bytes
              + "; send smaller requests, or raise the heap");
    }
  }

  /** The memory of a tensor. A text counts as an object, and 16-bit floats may be widened. */
  static long bytes(Tensor.Type type, long[] shape) {
    long bytes =
        switch (type) {
          case BOOL, INT8, UINT8 -> 1;
          case INT16, UINT16 -> 2;
          case INT32, UINT32, FP16, BF16, FP32 -> 4;
          case INT64, UINT64, FP64 -> 8;
          case BYTES -> 64;
        };
    for (long dimension : shape) {
      bytes *= dimension;
    }
    return bytes;
  }

  /** The memory of one row of an output; 0 if its declared shape does not determine that. */
  static long declaredRowBytes(Signature.Port output) {
    return bytes(
        output.type(),
        output.shape().stream().skip(1).mapToLong(size -> Math.max(0, size)).toArray());
  }

  void check(long bytes) {
    if (bytes > maxBytes) {
      throw new OversizedAnswerException(bytes, maxBytes);
    }
  }

  /** Checks the size of an answer of {@code rows} rows, given some of them. */
  void checkWhole(Tensors part, int rows) {
    long bytes = 0;
    for (Tensor tensor : part.byName().values()) {
      bytes += bytes(tensor.type(), tensor.shape());
    }
    check(bytes / Math.max(1, part.rows()) * rows);
  }
}
