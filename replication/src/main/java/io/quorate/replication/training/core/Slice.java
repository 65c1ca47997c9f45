package io.quorate.replication.training.core;

import io.quorate.core.codec.ByteReader;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.nio.ByteOrder;

/** A range of an array; not a copy. */
public record Slice(byte[] array, int from, int length) {
  /** Loops over this view are up to twice as fast as a {@code FloatBuffer} that swaps bytes. */
  private static final VarHandle INTS =
      MethodHandles.byteArrayViewVarHandle(int[].class, ByteOrder.BIG_ENDIAN);

  /** All of {@code array}. */
  static Slice of(byte[] array) {
    return new Slice(array, 0, array.length);
  }

  /** A big-endian copy of {@code vector}. */
  static Slice of(float[] vector) {
    Slice copy = of(new byte[Float.BYTES * vector.length]);
    copy.fromFloats(vector, 0);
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
    for (int i = 0, count = floats(); i < count; i++) {
      vector[at + i] = Float.intBitsToFloat((int) INTS.get(array, from + Float.BYTES * i));
    }
  }

  /** Fills this range with big-endian floats of {@code vector}, from {@code at} on. */
  void fromFloats(float[] vector, int at) {
    for (int i = 0, count = floats(); i < count; i++) {
      INTS.set(array, from + Float.BYTES * i, Float.floatToRawIntBits(vector[at + i]));
    }
  }
}
