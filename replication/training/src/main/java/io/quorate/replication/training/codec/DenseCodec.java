package io.quorate.replication.training.codec;

import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.replication.training.GradientCodec;
import java.util.Arrays;

/** Encodes every entry as a full float, without loss. */
public record DenseCodec() implements GradientCodec {
  @Override
  public String description() {
    return "dense";
  }

  @Override
  public boolean isStateful() {
    return false;
  }

  @Override
  public void encode(float[] gradient, ByteWriter out) {
    int at = out.reserve(Float.BYTES * gradient.length);
    FloatVectorKernels.write(gradient, 0, gradient.length, out.array(), at);
    Arrays.fill(gradient, 0);
  }

  @Override
  public void decodeAdd(ByteReader in, float[] sum) {
    FloatVectorKernels.add(sum, 0, sum.length, in.array(), skip(in, sum.length));
  }

  /** Skips a whole gradient, and returns its position in the array of {@code in}. */
  public static int skip(ByteReader in, int parameters) {
    int at = in.skip(Float.BYTES * parameters);
    in.expectEnd();
    return at;
  }
}
