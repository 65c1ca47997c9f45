package io.quorate.replication.training.core;

import io.quorate.core.codec.ByteReader;
import java.nio.ByteBuffer;

/** A range of an array; not a copy. */
public record Slice(byte[] array, int from, int length) {
  /** All of {@code array}. */
  static Slice of(byte[] array) {
    return new Slice(array, 0, array.length);
  }

  /** A big-endian copy of {@code vector}. */
  static Slice of(float[] vector) {
    ByteBuffer bytes = ByteBuffer.allocate(Float.BYTES * vector.length);
    bytes.asFloatBuffer().put(vector);
    return of(bytes.array());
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
    ByteBuffer.wrap(array, from, length).asFloatBuffer().get(vector, at, floats());
  }
}
