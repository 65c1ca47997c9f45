package io.quorate.inference;

import io.quorate.resilience.serving.Tensor;

/** Converts between numbers and the bits of {@code FP16} and {@code BF16}, rounding to even. */
final class HalfFloatConverter {
  private HalfFloatConverter() {}

  static short bits(Tensor.Type type, double value) {
    int fraction = type == Tensor.Type.FP16 ? 10 : 7;
    int bias = (1 << (14 - fraction)) - 1;
    int infinity = (2 * bias + 1) << fraction;
    if (Double.isNaN(value)) {
      return (short) (infinity | (1 << (fraction - 1)));
    }
    int sign = Double.doubleToRawLongBits(value) < 0 ? 0x8000 : 0;
    int exponent = Math.max(Math.getExponent(value), 1 - bias);
    // The significand includes its leading 1, so a carry moves into the exponent by addition.
    double significand = Math.rint(Math.scalb(Math.abs(value), fraction - exponent));
    double bits = Math.scalb(exponent + bias - 1.0, fraction) + significand;
    return (short) (sign | (int) Math.min(bits, infinity));
  }

  static float value(Tensor.Type type, short bits) {
    if (type == Tensor.Type.BF16) {
      return Float.intBitsToFloat(bits << 16);
    }
    int exponent = (bits >> 10) & 31;
    int fraction = bits & 1023;
    float size;
    if (exponent == 31) {
      size = fraction == 0 ? Float.POSITIVE_INFINITY : Float.NaN;
    } else {
      size =
          Math.scalb(
              (float) (exponent == 0 ? fraction : 1024 + fraction), Math.max(1, exponent) - 25);
    }
    return bits < 0 ? -size : size;
  }
}
