package io.quorate.consensus.store.state;

import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.codec.Codec;
import io.quorate.core.lsm.ValueFormat;

/**
 * A value of a store with its properties.
 *
 * @param version the index of the entry that wrote the value
 * @param expiryMillis the log time at which the value expires; 0 for never
 */
public record Record(byte[] value, long version, long expiryMillis) {
  private static final int OBJECT_BYTES = 48;

  /** {@code block value | varint version | varint expiry}. */
  public static final Codec<Record> CODEC =
      new Codec<>() {
        @Override
        public void write(ByteWriter out, Record record) {
          out.block(record.value).varint(record.version).varint(record.expiryMillis);
        }

        @Override
        public Record read(ByteReader in) {
          return new Record(in.block(), in.varint(), in.varint());
        }
      };

  static final ValueFormat<Record> FORMAT =
      new ValueFormat<>(CODEC, new Record(new byte[0], 0, 0), Record::heapBytes);

  long heapBytes() {
    return OBJECT_BYTES + (long) value.length;
  }
}
