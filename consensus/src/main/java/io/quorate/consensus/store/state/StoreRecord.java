package io.quorate.consensus.store.state;

import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.codec.Codec;
import io.quorate.core.lsm.ValueFormat;
import java.util.Arrays;

/**
 * A value of a store with its properties.
 *
 * @param version the index of the entry that wrote the value
 * @param expiryMillis the log time at which the value expires; 0 for never
 */
public record StoreRecord(byte[] value, long version, long expiryMillis) {
  private static final int OBJECT_BYTES = 48;

  /** {@code block value | varint version | varint expiry}. */
  public static final Codec<StoreRecord> CODEC =
      new Codec<>() {
        @Override
        public void write(ByteWriter out, StoreRecord record) {
          out.block(record.value).varint(record.version).varint(record.expiryMillis);
        }

        @Override
        public StoreRecord read(ByteReader in) {
          return new StoreRecord(in.block(), in.varint(), in.varint());
        }
      };

  static final ValueFormat<StoreRecord> FORMAT =
      new ValueFormat<>(
          CODEC, new StoreRecord(new byte[0], 0, 0), record -> heapBytes(record.value.length));

  /** Returns a record with a copy of the remaining bytes of {@code value}. */
  static StoreRecord of(ByteReader value, long version, long expiryMillis) {
    int from = value.position();
    return new StoreRecord(
        Arrays.copyOfRange(value.array(), from, from + value.remaining()), version, expiryMillis);
  }

  /** As {@link #CODEC}, for a record with the remaining bytes of {@code value} and no expiry. */
  static void write(ByteWriter out, ByteReader value, long version) {
    out.varint(value.remaining()).bytes(value.array(), value.position(), value.remaining());
    out.varint(version).varint(0);
  }

  /** The number of bytes that {@link #CODEC} writes. */
  int encodedBytes() {
    return ByteWriter.varintBytes(value.length)
        + value.length
        + ByteWriter.varintBytes(version)
        + ByteWriter.varintBytes(expiryMillis);
  }

  static long heapBytes(int valueLength) {
    return OBJECT_BYTES + (long) valueLength;
  }
}
