package io.quorate.replication.parameters.rows;

import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.replication.parameters.core.RowLayout;
import java.io.ByteArrayOutputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * The slots of a snapshot, on one node or in an archive. The bytes of a slot are its records in the
 * snapshot's files, the oldest first, each with the byte 1 that precedes it there.
 *
 * <pre>
 * 1 byte    version, 1
 * text      {@link RowLayout}
 * varint    count of the slots, then of each:
 *   varint    number
 *   varint    length in bytes
 *   4 bytes   CRC32C
 * </pre>
 *
 * @param slots in ascending order
 */
public record SnapshotContents(RowLayout layout, List<Slot> slots) {
  private static final int VERSION = 1;

  /** The length and the checksum of the bytes of one slot. */
  public record Slot(int number, long bytes, int crc32c) {}

  public SnapshotContents {
    slots = List.copyOf(slots);
  }

  public byte[] encode() {
    ByteWriter out = new ByteWriter().int8(VERSION).text(layout.toString()).varint(slots.size());
    slots.forEach(slot -> out.varint(slot.number).varint(slot.bytes).int32(slot.crc32c));
    return out.toByteArray();
  }

  /**
   * Decodes the format of {@link #encode}.
   *
   * @throws io.quorate.core.codec.MalformedException if the bytes have another format or version
   */
  public static SnapshotContents decode(byte[] bytes) {
    ByteReader in = new ByteReader(bytes);
    in.expectVersion(VERSION, "contents of a snapshot");
    RowLayout layout = RowLayout.parse(in.text());
    List<Slot> slots = new ArrayList<>();
    for (int left = in.count(2 + Integer.BYTES, "slots"); left > 0; left--) {
      slots.add(new Slot(in.varint(layout.slots() - 1, "slot"), in.varint(), in.int32()));
    }
    in.expectEnd();
    return new SnapshotContents(layout, slots);
  }

  /** The beginning of a file that has any of these slots, and needs no other file. */
  public byte[] fileHeader() {
    ByteArrayOutputStream header = new ByteArrayOutputStream();
    try {
      SnapshotFileStore.writeHeader(
          new DataOutputStream(header), layout, Optional.empty(), new byte[0]);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    return header.toByteArray();
  }
}
