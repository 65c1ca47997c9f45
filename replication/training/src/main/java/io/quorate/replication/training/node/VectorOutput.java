package io.quorate.replication.training.node;

import java.io.OutputStream;
import java.nio.ByteBuffer;

/**
 * Decodes the big-endian floats that are written to it into a vector of known length, without a
 * copy of all bytes.
 */
final class VectorOutput extends OutputStream {
  private final float[] values;
  private final ByteBuffer pending = ByteBuffer.allocate(1 << 16);
  private int filled;

  VectorOutput(int length) {
    this.values = new float[length];
  }

  @Override
  public void write(int next) {
    write(new byte[] {(byte) next}, 0, 1);
  }

  @Override
  public void write(byte[] bytes, int from, int length) {
    for (int done = 0; done < length; ) {
      int count = Math.min(length - done, pending.remaining());
      pending.put(bytes, from + done, count).flip();
      done += count;
      int floats = pending.remaining() / Float.BYTES;
      pending.asFloatBuffer().get(values, filled, floats);
      filled += floats;
      pending.position(floats * Float.BYTES).compact();
    }
  }

  float[] values() {
    return values;
  }
}
