package io.quorate.replication.parameters.core;

import static io.quorate.core.codec.format.Formats.field;

import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.codec.Codec;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.FloatBuffer;

/**
 * Encodes the floats of rows in messages. They are little-endian, unlike all other numbers, since
 * this is the native order of nearly all processors. They can be copied unchanged, which takes a
 * fraction of the time.
 */
public final class RowFloatCodec {
  /** The number of floats, then the floats. */
  static final Codec<float[]> FLOATS = field(RowFloatCodec::write, RowFloatCodec::read);

  private RowFloatCodec() {}

  /** A view of {@code count} floats in the message from {@code at} on, for reading or writing. */
  public static FloatBuffer in(byte[] message, int at, int count) {
    return ByteBuffer.wrap(message, at, Float.BYTES * count)
        .order(ByteOrder.LITTLE_ENDIAN)
        .asFloatBuffer();
  }

  private static void write(ByteWriter out, float[] floats) {
    int at = out.varint(floats.length).reserve(Float.BYTES * floats.length);
    in(out.array(), at, floats.length).put(floats);
  }

  /** A view of the next floats, without a copy. */
  static FloatBuffer next(ByteReader in) {
    int count = in.count(Float.BYTES, "floats");
    return in(in.array(), in.skip(Float.BYTES * count), count);
  }

  private static float[] read(ByteReader in) {
    FloatBuffer found = next(in);
    float[] floats = new float[found.remaining()];
    found.get(floats);
    return floats;
  }
}
