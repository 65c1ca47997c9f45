package io.quorate.replication.training.codec;

import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.nio.ByteOrder;
import java.util.Arrays;

/**
 * Loops over the range from {@code from} to just before {@code to} of a vector. In an array of
 * bytes, the range is big-endian and begins at {@code at}.
 */
public final class FloatVectorKernels {
  /** Ranges of this length of several vectors stay in a core's cache from one loop to the next. */
  public static final int BLOCK = 16_384;

  private static final int EXPONENT = 0x7f80_0000;
  private static final int CHUNK = 512;
  private static final float[] ZEROS = new float[BLOCK];

  /** Loops over this view are up to twice as fast as a {@code FloatBuffer} that swaps bytes. */
  private static final VarHandle INTS =
      MethodHandles.byteArrayViewVarHandle(int[].class, ByteOrder.BIG_ENDIAN);

  private FloatVectorKernels() {}

  /** Copies the range to {@code bytes}. */
  public static void write(float[] vector, int from, int to, byte[] bytes, int at) {
    for (int i = 0, count = to - from; i < count; i++) {
      INTS.set(bytes, at + Float.BYTES * i, Float.floatToRawIntBits(vector[from + i]));
    }
  }

  /** Copies the range from {@code bytes}. */
  public static void read(float[] vector, int from, int to, byte[] bytes, int at) {
    for (int i = 0, count = to - from; i < count; i++) {
      vector[from + i] = Float.intBitsToFloat((int) INTS.get(bytes, at + Float.BYTES * i));
    }
  }

  /** Adds the floats of {@code bytes} to the range, and returns whether all sums are finite. */
  public static boolean add(float[] vector, int from, int to, byte[] bytes, int at) {
    int carries = 0;
    for (int i = 0, count = to - from; i < count; i++) {
      float sum =
          vector[from + i] + Float.intBitsToFloat((int) INTS.get(bytes, at + Float.BYTES * i));
      vector[from + i] = sum;
      // Only the exponent of NaN and infinity overflows into the sign when it is incremented.
      carries |= (Float.floatToRawIntBits(sum) & EXPONENT) + Integer.lowestOneBit(EXPONENT);
    }
    return carries >= 0;
  }

  /**
   * Returns whether at most a {@link #BLOCK} of {@code checked} is finite. If so, that range of
   * {@code cleared} has become zero. Both may be the same vector.
   */
  public static boolean checkAndClear(float[] checked, float[] cleared, int from, int to) {
    for (int i = from; i < to; i++) {
      // NaN stays NaN, infinity becomes NaN, and the addition turns a negative zero into zero.
      cleared[i] = checked[i] * 0 + 0;
    }
    return Arrays.equals(cleared, from, to, ZEROS, 0, to - from);
  }

  /** Returns whether the vector is free of NaN and infinity. */
  public static boolean isFinite(float[] vector) {
    return isFinite(vector, 0, vector.length);
  }

  /** Returns whether the range is free of NaN and infinity. */
  public static boolean isFinite(float[] vector, int from, int to) {
    // One NaN or infinity makes the sum of products with zero NaN, without a branch per entry.
    // The JIT compiler vectorises the loop only if both arrays have the same index, hence the copy.
    float[] chunk = new float[Math.min(to - from, CHUNK)];
    float[] checks = new float[chunk.length];
    for (int left = to - from; left > 0; left -= chunk.length) {
      System.arraycopy(vector, to - Math.max(left, chunk.length), chunk, 0, chunk.length);
      addTimesZero(chunk, checks);
    }
    for (float check : checks) {
      if (check != 0) {
        return false;
      }
    }
    return true;
  }

  private static void addTimesZero(float[] values, float[] sums) {
    for (int i = 0; i < sums.length; i++) {
      sums[i] += values[i] * 0;
    }
  }
}
