package io.quorate.replication.parameters.rows;

import io.quorate.core.RefusedException;
import io.quorate.core.storage.CorruptionException;
import io.quorate.core.storage.Storage;
import io.quorate.core.storage.StorageFile;
import io.quorate.core.storage.io.StorageInput;
import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.zip.CRC32C;

/**
 * Reads single slots from this node's files of one snapshot. Created on the thread of the rows.
 * {@link #scan} and then {@link #read} may run on other threads, and block.
 *
 * <p>The reader holds no file open, so a merge may replace a file after the scan. The caller
 * detects that by the checksums of the slots.
 */
public final class SnapshotSlotReader {
  private record Extent(String path, long offset, long bytes) {}

  private record Records(List<Extent> extents, CRC32C crc) {}

  private final Storage storage;
  private final SlotFormat format;
  private final List<SnapshotFileStore.Snapshot> chain;
  private final SortedMap<Integer, Records> slots = new TreeMap<>();

  SnapshotSlotReader(Storage storage, SlotFormat format, List<SnapshotFileStore.Snapshot> chain) {
    if (chain.isEmpty()) {
      throw new RefusedException("this node has no rows of that snapshot");
    }
    this.storage = storage;
    this.format = format;
    this.chain = chain;
  }

  /** Returns whether the snapshot's files were the same when both readers were created. */
  public boolean hasFilesOf(SnapshotSlotReader other) {
    return chain.equals(other.chain);
  }

  /** Reads and verifies all files, and finds the slots in them. Call this once. */
  public SnapshotContents scan() throws IOException {
    chain.getLast().slots().stream()
        .forEach(slot -> slots.put(slot, new Records(new ArrayList<>(), new CRC32C())));
    for (SnapshotFileStore.Snapshot snapshot : chain) {
      try (StorageFile file = storage.openToRead(snapshot.path())) {
        scan(snapshot, file);
      }
    }
    List<SnapshotContents.Slot> found = new ArrayList<>();
    slots.forEach((slot, records) -> {
      long bytes = records.extents.stream().mapToLong(Extent::bytes).sum();
      found.add(new SnapshotContents.Slot(slot, bytes, (int) records.crc.getValue()));
    });
    return new SnapshotContents(chain.getLast().layout(), found);
  }

  private void scan(SnapshotFileStore.Snapshot snapshot, StorageFile file) throws IOException {
    if (file.size() != snapshot.bytes()) {
      throw new RefusedException(snapshot.path() + " has changed");
    }
    ByteArrayOutputStream header = new ByteArrayOutputStream();
    SnapshotFileStore.writeHeader(
        new DataOutputStream(header), snapshot.layout(), snapshot.before(), snapshot.placement());
    ChecksumInput checked = new ChecksumInput(new StorageInput(file, 0));
    DataInputStream in = new DataInputStream(checked);
    in.skipNBytes(header.size());
    for (long offset = checked.position; in.readByte() == 1; offset = checked.position) {
      int number = format.readNumber(in);
      // An earlier file may have slots that have moved to another node since.
      Records records = slots.getOrDefault(number, new Records(new ArrayList<>(), new CRC32C()));
      records.crc.update(
          ByteBuffer.allocate(1 + Integer.BYTES).put((byte) 1).putInt(number).flip());
      checked.ofSlot = records.crc;
      format.skip(in, snapshot.layout());
      checked.ofSlot = new CRC32C();
      records.extents.add(new Extent(snapshot.path(), offset, checked.position - offset));
    }
    int expected = (int) checked.ofFile.getValue();
    int found = in.readInt();
    if (found != expected) {
      throw new CorruptionException(
          snapshot.path(), file.size(), "expected CRC " + expected + ", found " + found);
    }
  }

  /** Reads {@code length} of the bytes of {@code slot}, from {@code offset} on. */
  public byte[] read(int slot, long offset, int length) {
    ByteBuffer target = ByteBuffer.allocate(length);
    long skipped = offset;
    for (Extent extent : slots.containsKey(slot) ? slots.get(slot).extents : List.<Extent>of()) {
      int count = Math.clamp(extent.bytes - skipped, 0, target.remaining());
      if (count > 0) {
        try (StorageFile file = storage.openToRead(extent.path)) {
          file.read(extent.offset + skipped, target.slice(target.position(), count));
        }
        target.position(target.position() + count);
      }
      skipped = Math.max(0, skipped - extent.bytes);
    }
    if (target.hasRemaining()) {
      throw new RefusedException("slot " + slot + " ends before byte " + (offset + length));
    }
    return target.array();
  }

  /** Counts the bytes that are read or skipped, and adds them to two checksums. */
  private static final class ChecksumInput extends InputStream {
    private final InputStream source;
    final CRC32C ofFile = new CRC32C();
    CRC32C ofSlot = new CRC32C();
    long position;

    ChecksumInput(InputStream source) {
      this.source = source;
    }

    @Override
    public int read() throws IOException {
      byte[] one = new byte[1];
      return read(one, 0, 1) < 0 ? -1 : one[0] & 0xff;
    }

    @Override
    public int read(byte[] bytes, int offset, int length) throws IOException {
      int count = source.read(bytes, offset, length);
      if (count > 0) {
        ofFile.update(bytes, offset, count);
        ofSlot.update(bytes, offset, count);
        position += count;
      }
      return count;
    }
  }
}
