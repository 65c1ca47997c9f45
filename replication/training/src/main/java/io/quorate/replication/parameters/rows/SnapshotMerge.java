package io.quorate.replication.parameters.rows;

import io.quorate.core.RefusedException;
import io.quorate.core.storage.Storage;
import io.quorate.core.storage.StorageFile;
import io.quorate.core.storage.io.StorageInput;
import io.quorate.core.storage.io.StorageOutput;
import io.quorate.replication.parameters.core.SnapshotId;
import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.util.BitSet;
import java.util.List;
import java.util.Optional;

/**
 * Adds slots from the files of another node to this node's part of a snapshot. The result is one
 * file, which has the records of each slot in the order of the files that they come from. Created
 * and {@linkplain #install installed} on the thread of the rows; the other methods may run on
 * another thread, and block.
 */
public final class SnapshotMerge {
  private final Storage storage;
  private final SnapshotFileStore files;
  private final SlotFormat format;
  private final SnapshotId id;
  private final List<SnapshotFileStore.Snapshot> own;
  private final String path;

  /** Null until {@link #write} has ended. */
  private volatile SnapshotFileStore.Snapshot merged;

  SnapshotMerge(
      Storage storage, SnapshotFileStore files, SlotFormat format, SnapshotId id, String path) {
    this.storage = storage;
    this.files = files;
    this.format = format;
    this.id = id;
    this.own = List.copyOf(files.chain(id));
    this.path = path;
  }

  /**
   * Writes the merged file.
   *
   * @param foreign the other node's files of the snapshot, the oldest first
   * @param wanted the slots to take from these files
   */
  public void write(List<String> foreign, BitSet wanted) throws IOException {
    List<SnapshotFileStore.Snapshot> theirs =
        foreign.stream().map(its -> files.verified(id, its)).toList();
    SnapshotFileStore.Snapshot last = theirs.get(theirs.size() - 1);
    BitSet kept = own.isEmpty() ? new BitSet() : own.get(own.size() - 1).slots();
    BitSet taken = (BitSet) wanted.clone();
    taken.andNot(kept);
    if (own.stream().anyMatch(snapshot -> !snapshot.layout().equals(last.layout()))) {
      throw new RefusedException("the tables of snapshot " + id + " differ between the nodes");
    }
    storage.delete(path);
    try (StorageFile file = storage.create(path)) {
      StorageOutput output = new StorageOutput(file);
      DataOutputStream out = new DataOutputStream(output);
      SnapshotFileStore.writeHeader(out, last.layout(), Optional.empty(), last.placement());
      for (SnapshotFileStore.Snapshot snapshot : own) {
        copy(files.verified(snapshot.id(), snapshot.path()), kept, out);
      }
      for (SnapshotFileStore.Snapshot snapshot : theirs) {
        copy(snapshot, taken, out);
      }
      out.writeByte(0);
      out.writeInt(output.crc());
      output.force();
    }
    merged = files.verified(id, path);
  }

  private void copy(SnapshotFileStore.Snapshot snapshot, BitSet slots, DataOutputStream out)
      throws IOException {
    try (StorageFile file = storage.openToRead(snapshot.path())) {
      ByteArrayOutputStream header = new ByteArrayOutputStream();
      SnapshotFileStore.writeHeader(
          new DataOutputStream(header), snapshot.layout(), snapshot.before(), snapshot.placement());
      Copying copying = new Copying(new StorageInput(file, header.size()));
      DataInputStream in = new DataInputStream(copying);
      while (in.readByte() == 1) {
        int number = format.readNumber(in);
        if (slots.get(number)) {
          out.writeByte(1);
          out.writeInt(number);
          copying.sink = out;
        }
        format.skip(in, snapshot.layout());
        copying.sink = OutputStream.nullOutputStream();
      }
    }
  }

  /** Replaces this node's file of the snapshot, unless the snapshot has changed meanwhile. */
  public void install() {
    if (!List.copyOf(files.chain(id)).equals(own)) {
      throw new RefusedException("snapshot " + id + " has changed during the merge");
    }
    files.replaceWith(merged);
  }

  /** Writes all bytes that are read or skipped to {@link #sink}. */
  private static final class Copying extends InputStream {
    private final InputStream source;
    OutputStream sink = OutputStream.nullOutputStream();

    Copying(InputStream source) {
      this.source = source;
    }

    @Override
    public int read() throws IOException {
      int next = source.read();
      if (next >= 0) {
        sink.write(next);
      }
      return next;
    }

    @Override
    public int read(byte[] bytes, int offset, int length) throws IOException {
      int count = source.read(bytes, offset, length);
      sink.write(bytes, offset, Math.max(0, count));
      return count;
    }
  }
}
