package io.quorate.pytorch;

import ai.djl.ndarray.NDArray;
import ai.djl.pytorch.engine.PtNDArray;
import ai.djl.pytorch.jni.JniUtils;
import java.nio.FloatBuffer;
import java.util.function.Consumer;
import java.util.function.Supplier;

/**
 * Computes gradients on several threads at once. The gradient collector of the Deep Java Library
 * (DJL) admits a single thread, so this class calls {@code JniUtils}, which may change with each
 * version of DJL.
 */
final class Autograd {
  private static final int CHUNK = 4_096;

  private Autograd() {}

  /** Runs {@code work} on this thread and records it for {@link #backward}, or not. */
  static <T> T recording(boolean on, Supplier<T> work) {
    boolean before = JniUtils.isGradMode();
    JniUtils.setGradMode(on);
    try {
      return work.get();
    } finally {
      JniUtils.setGradMode(before);
    }
  }

  /** Adds the gradients of {@code sum}, a single number, to those of all parameters. */
  static void backward(NDArray sum) {
    try (NDArray one = sum.onesLike()) {
      JniUtils.backward((PtNDArray) sum, (PtNDArray) one, false, false);
    }
  }

  /**
   * Sets the gradient of a parameter to zero, even if it is not a number. DJL cannot remove a
   * gradient, so its first entry becomes -0, which the addition of an ordinary zero overwrites.
   */
  static void reset(NDArray parameter) {
    JniUtils.zeroGrad((PtNDArray) parameter);
    try (PtNDArray gradient = JniUtils.getGradient((PtNDArray) parameter)) {
      if (gradient != null && !gradient.isSparse() && gradient.size() > 0) {
        JniUtils.getByteBuffer(gradient, true).asFloatBuffer().put(0, -0f);
      }
    }
  }

  /**
   * The first entry of a gradient, as training needs it: {@link Float#MIN_VALUE} if the loss has
   * reached the parameter, but all entries are zero.
   */
  private static float first(PtNDArray gradient, FloatBuffer values) {
    float first = values.get(0);
    if (Float.floatToRawIntBits(first) != 0 || gradient.isSparse()) {
      return first + 0;
    }
    for (int i = 1; i < values.limit(); i++) {
      if (values.get(i) != 0) {
        return 0;
      }
    }
    return Float.MIN_VALUE;
  }

  /**
   * Adds the gradient of a parameter to {@code sum}, beginning at {@code from}. A parameter that
   * did not take part has none.
   */
  static void addGradient(NDArray parameter, float[] sum, int from) {
    try (PtNDArray gradient = JniUtils.getGradient((PtNDArray) parameter)) {
      if (gradient == null || gradient.size() == 0) {
        return;
      }
      FloatBuffer values = JniUtils.getByteBuffer(gradient, true).asFloatBuffer();
      sum[from] += first(gradient, values);
      values.position(1);
      float[] chunk = new float[Math.min(CHUNK, values.remaining())];
      float[] part = new float[chunk.length];
      for (int at = from + 1; values.hasRemaining(); ) {
        int length = Math.min(chunk.length, values.remaining());
        values.get(chunk, 0, length);
        // The JIT compiler vectorises the loop only if both arrays have the same index.
        System.arraycopy(sum, at, part, 0, length);
        for (int i = 0; i < length; i++) {
          part[i] += chunk[i];
        }
        System.arraycopy(part, 0, sum, at, length);
        at += length;
      }
    }
  }

  /** Puts the gradient of a parameter, or {@code length} zeros if it did not take part. */
  static void putGradient(NDArray parameter, int length, Consumer<FloatBuffer> all) {
    try (PtNDArray gradient = JniUtils.getGradient((PtNDArray) parameter)) {
      if (gradient == null || length == 0) {
        all.accept(FloatBuffer.allocate(length));
      } else {
        FloatBuffer values = JniUtils.getByteBuffer(gradient, true).asFloatBuffer();
        all.accept(FloatBuffer.wrap(new float[] {first(gradient, values)}));
        all.accept(values.position(1));
      }
    }
  }

  /**
   * Stops PyTorch from optimising scripts on this thread after their first runs, which would change
   * the last bits of results.
   */
  static void keepOrderOfOperations() {
    JniUtils.setGraphExecutorOptimize(false);
  }

  /**
   * Applies the number of threads within an operation to this thread. OpenMP and MKL keep that
   * number for each thread, and PyTorch would set it only after the first matrix product.
   */
  static void initialiseThread() {
    JniUtils.getNumThreads();
  }

  /** The number of threads within an operation, which affects the last bits of results. */
  static int threads() {
    return JniUtils.getNumThreads();
  }
}
