package io.quorate.replication.training.codec;

import io.quorate.core.codec.ByteReader;

/**
 * IEEE 754 half precision: 1 sign bit, 5 exponent bits, 10 fraction bits. Rounds to the nearest,
 * ties to even. Larger values than 65,504 must be scaled first: see {@link #shiftFor}.
 */
final class Half {
  private static final float MAX_VALUE = 65_504;

  /** The smallest value that does not round to 65,504. */
  private static final float OVERFLOW = 65_520;

  private Half() {}

  /** The power of two by which values up to {@code largest} are divided to fit; 0 if they fit. */
  static int shiftFor(float largest) {
    return largest < OVERFLOW ? 0 : Math.getExponent(largest) - 14;
  }

  static short of(float value) {
    return Float.floatToFloat16(Math.clamp(value, -MAX_VALUE, MAX_VALUE));
  }

  /** Reads a result of {@link #shiftFor} that is stored in one byte. */
  static int readShift(ByteReader in) {
    return in.varint(Float.MAX_EXPONENT - 14, "scale");
  }
}
