package io.quorate.replication.training.codec;

import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.replication.training.GradientCodec;

/** A codec whose residual is rounded for each checkpoint. */
public record RoundedCodec(GradientCodec codec, GradientCodec residualCodec)
    implements GradientCodec {
  public RoundedCodec {
    if (!codec.isStateful()) {
      throw new IllegalArgumentException(codec.description() + " does not keep a residual");
    }
  }

  @Override
  public String description() {
    return codec.description() + " residual=" + residualCodec.description();
  }

  @Override
  public boolean isStateful() {
    return true;
  }

  @Override
  public void encode(float[] gradient, ByteWriter out) {
    codec.encode(gradient, out);
  }

  @Override
  public void decodeAdd(ByteReader in, float[] sum) {
    codec.decodeAdd(in, sum);
  }
}
