package io.quorate.replication.training.core;

import io.quorate.core.codec.ByteReader;
import io.quorate.replication.training.codec.FloatVectorKernels;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.FloatBuffer;

/** A range of an array; not a copy. */
public record ByteArraySlice(byte[] array, int from, int length) {
  /** All of {@code array}. */
  public static ByteArraySlice of(byte[] array) {
    return new ByteArraySlice(array, 0, array.length);
  }

  /** A big-endian copy of {@code vector}. */
  static ByteArraySlice of(float[] vector) {
    ByteArraySlice copy = of(new byte[Float.BYTES * vector.length]);
    copy.fromFloats(vector, 0, ByteOrder.BIG_ENDIAN);
    return copy;
  }

  public ByteReader reader() {
    return new ByteReader(array, from, length);
  }

  /** The number of floats. */
  int floats() {
    return length / Float.BYTES;
  }

  /** Copies its big-endian floats to {@code vector}, from {@code at} on. */
  public void toFloats(float[] vector, int at) {
    FloatVectorKernels.read(vector, at, at + floats(), array, from);
  }

  /** Copies its floats of that byte order to {@code vector}, from {@code at} on. */
  public void toFloats(float[] vector, int at, ByteOrder order) {
    if (order == ByteOrder.BIG_ENDIAN) {
      toFloats(vector, at);
    } else {
      view(order).get(vector, at, floats());
    }
  }

  /** Fills this range with floats of {@code vector}, from {@code at} on. */
  public void fromFloats(float[] vector, int at, ByteOrder order) {
    if (order == ByteOrder.BIG_ENDIAN) {
      FloatVectorKernels.write(vector, at, at + floats(), array, from);
    } else {
      view(order).put(vector, at, floats());
    }
  }

  private FloatBuffer view(ByteOrder order) {
    return ByteBuffer.wrap(array, from, length).order(order).asFloatBuffer();
  }
}
