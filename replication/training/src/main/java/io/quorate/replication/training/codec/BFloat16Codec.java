package io.quorate.replication.training.codec;

import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.replication.training.GradientCodec;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.nio.ByteOrder;
import java.util.Arrays;

/** The upper 2 bytes of each float, rounded to the nearest, and ties to even. Little-endian. */
public record BFloat16Codec() implements GradientCodec {
  private static final int EXPONENT = 0x7F80_0000;
  private static final VarHandle SHORTS =
      MethodHandles.byteArrayViewVarHandle(short[].class, ByteOrder.LITTLE_ENDIAN);

  @Override
  public String description() {
    return "bf16";
  }

  @Override
  public boolean isStateful() {
    return false;
  }

  @Override
  public void encode(float[] gradient, ByteWriter out) {
    int at = out.reserve(Short.BYTES * gradient.length);
    write(gradient, 0, gradient.length, out.array(), at);
    Arrays.fill(gradient, 0);
  }

  @Override
  public void decodeAdd(ByteReader in, float[] sum) {
    int at = in.skip(Short.BYTES * sum.length);
    in.expectEnd();
    for (int i = 0; i < sum.length; i++) {
      sum[i] += read(in.array(), at + Short.BYTES * i);
    }
  }

  /** The nearest bfloat16 of a finite value, or the largest one instead of infinity. */
  public static float round(float value) {
    int bits = Float.floatToRawIntBits(value);
    int rounded = bits + 0x7FFF + ((bits >>> 16) & 1);
    return Float.intBitsToFloat(((rounded & EXPONENT) == EXPONENT ? bits : rounded) & 0xFFFF_0000);
  }

  /** Writes {@code count} entries of {@code vector} to {@code bytes}, from {@code at} on. */
  public static void write(float[] vector, int from, int count, byte[] bytes, int at) {
    for (int i = 0; i < count; i++) {
      int bits = Float.floatToRawIntBits(round(vector[from + i]));
      SHORTS.set(bytes, at + Short.BYTES * i, (short) (bits >>> 16));
    }
  }

  public static float read(byte[] bytes, int at) {
    return Float.intBitsToFloat((short) SHORTS.get(bytes, at) << 16);
  }
}
