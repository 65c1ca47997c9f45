package io.quorate.replication.local;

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
record Place(
    boolean tombstone,
    Tag tag,
    long expiryMillis,
    int segment,
    int offset,
    int length,
    long sequence) {
  /** A record and a tag, whose writer is shared. */
  private static final int HEAP_BYTES = 80;

  static final Codec<Place> CODEC =
      new Codec<>() {
        @Override
        public void write(ByteWriter out, Place place) {
          Tag.CODEC.write(out.bool(place.tombstone), place.tag);
          out.varint(place.expiryMillis).varint(place.segment).varint(place.offset);
          out.varint(place.length).varint(place.sequence);
        }

        @Override
        public Place read(ByteReader in) {
          return new Place(
              in.bool(),
              Tag.CODEC.read(in),
              in.varint(),
              in.varint(Integer.MAX_VALUE, "segment"),
              in.varint(Integer.MAX_VALUE, "offset"),
              in.varint(Integer.MAX_VALUE, "length"),
              in.varint());
        }
      };

  static final ValueFormat<Place> FORMAT =
      new ValueFormat<>(CODEC, new Place(true, Tag.NONE, 0, 0, 0, 0, 0), place -> HEAP_BYTES);

  static Place of(Entry entry) {
    return new Place(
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
