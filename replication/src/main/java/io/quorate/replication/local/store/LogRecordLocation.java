package io.quorate.replication.local.store;

import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.codec.Codec;
import io.quorate.core.lsm.ValueFormat;
import io.quorate.replication.Tag;

/**
 * The location and version of a record in the log: an {@link Entry} without its key.
 *
 * <pre>
 * 1 byte    kind: 0 value, 1 tombstone
 * tag       see {@link Tag}
 * varints   expiry, segment, offset, length, sequence
 * </pre>
 */
record LogRecordLocation(
    boolean tombstone,
    Tag tag,
    long expiryMillis,
    int segment,
    int offset,
    int length,
    long sequence) {
  /** A record and a tag, whose writer is shared. */
  private static final int HEAP_BYTES = 80;

  static final Codec<LogRecordLocation> CODEC =
      new Codec<>() {
        @Override
        public void write(ByteWriter out, LogRecordLocation place) {
          Tag.CODEC.write(out.bool(place.tombstone), place.tag);
          out.varint(place.expiryMillis).varint(place.segment).varint(place.offset);
          out.varint(place.length).varint(place.sequence);
        }

        @Override
        public LogRecordLocation read(ByteReader in) {
          return new LogRecordLocation(
              in.bool(),
              Tag.CODEC.read(in),
              in.varint(),
              in.varint(Integer.MAX_VALUE, "segment"),
              in.varint(Integer.MAX_VALUE, "offset"),
              in.varint(Integer.MAX_VALUE, "length"),
              in.varint());
        }
      };

  static final ValueFormat<LogRecordLocation> FORMAT =
      new ValueFormat<>(
          CODEC, new LogRecordLocation(true, Tag.NONE, 0, 0, 0, 0, 0), place -> HEAP_BYTES);

  static LogRecordLocation of(Entry entry) {
    return new LogRecordLocation(
        entry.isTombstone(),
        entry.tag(),
        entry.expiryMillis(),
        entry.segment,
        entry.offset,
        entry.length,
        entry.sequence);
  }

  Entry entryOf(Key key) {
    return new Entry(key, tag, tombstone, expiryMillis, segment, offset, length, sequence);
  }
}
