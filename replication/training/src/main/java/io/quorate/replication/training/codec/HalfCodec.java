package io.quorate.replication.training.codec;

import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.replication.training.GradientCodec;
import java.util.Arrays;

/**
 * Half precision, 2 bytes for each entry. If an entry exceeds the range of that format, one more
 * byte follows for each block of 256 entries: the power of two by which the block was divided.
 */
public record HalfCodec() implements GradientCodec {
  private static final int BLOCK = 256;

  @Override
  public String description() {
    return "fp16";
  }

  @Override
  public boolean isStateful() {
    return false;
  }

  @Override
  public void encode(float[] gradient, ByteWriter out) {
    byte[] shifts = new byte[blocks(gradient.length)];
    boolean scaled = false;
    for (int from = 0; from < gradient.length; from += BLOCK) {
      int to = Math.min(gradient.length, from + BLOCK);
      float largest = 0;
      for (int i = from; i < to; i++) {
        largest = Math.max(largest, Math.abs(gradient[i]));
      }
      int shift = Half.shiftFor(largest);
      shifts[from / BLOCK] = (byte) shift;
      scaled |= shift > 0;
      float factor = Math.scalb(1f, -shift);
      for (int i = from; i < to; i++) {
        out.int16(Half.of(gradient[i] * factor));
      }
    }
    if (scaled) {
      out.bytes(shifts);
    }
    Arrays.fill(gradient, 0);
  }

  @Override
  public void decodeAdd(ByteReader in, float[] sum) {
    ByteReader values = new ByteReader(in.array(), in.skip(2 * sum.length), 2 * sum.length);
    boolean scaled = in.remaining() > 0;
    for (int from = 0; from < sum.length; from += BLOCK) {
      float factor = Math.scalb(1f, scaled ? Half.readShift(in) : 0);
      for (int i = from; i < Math.min(sum.length, from + BLOCK); i++) {
        sum[i] += Float.float16ToFloat(values.int16()) * factor;
      }
    }
    in.expectEnd();
  }

  private static int blocks(int entries) {
    return (entries + BLOCK - 1) / BLOCK;
  }
}
