package io.quorate.consensus.store.state;

import io.quorate.consensus.raft.Frozen;
import io.quorate.consensus.replica.FileBackedFrozenState;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.lsm.ByteTree;
import io.quorate.core.lsm.LsmTree;
import io.quorate.core.lsm.RunFile;
import io.quorate.core.lsm.RunFolder;
import java.io.DataInputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;

/** Records in the heap. Freezing them costs nothing, see {@link ByteTree}. */
final class HeapRecordTable implements RecordTable {
  /** For snapshots of members that have their state on disk; empty if this node has no files. */
  private final Optional<RunFolder> folder;

  /** The folder from which the last snapshot was restored, if that consisted of files. */
  private Optional<RunFolder> source = Optional.empty();

  /** The records of the last snapshot. */
  private Optional<ByteTree<StoreRecord>> captured = Optional.empty();

  private ByteTree<StoreRecord> records = new ByteTree<>(StoreRecord.FORMAT);
  private final KeyExpiryIndex expiries = new KeyExpiryIndex();
  private final ByteWriter encoded = new ByteWriter(0);

  HeapRecordTable(Optional<RunFolder> folder) {
    this.folder = folder;
  }

  @Override
  public StoreRecord get(byte[] key) {
    return records.get(key);
  }

  @Override
  public void prefetch(List<ByteReader> keys) {
    records.prefetch(keys);
  }

  @Override
  public void put(byte[] key, StoreRecord record) {
    if (record.expiryMillis() != 0 || expiries.size() > 0) {
      expiries.replace(key, records.get(key), record);
    }
    records.put(key, record);
  }

  @Override
  public void put(byte[] key, ByteReader value, long version, long expiryMillis) {
    if (expiryMillis != 0 || !ByteTree.isSmall(StoreRecord.heapBytes(value.remaining()))) {
      put(key, StoreRecord.of(value, version, expiryMillis));
      return;
    }
    if (expiries.size() > 0) {
      expiries.replace(key, records.get(key), null);
    }
    encoded.clear();
    StoreRecord.write(encoded, value, version);
    records.putEncoded(key, encoded);
  }

  @Override
  public void remove(byte[] key) {
    if (expiries.size() > 0) {
      expiries.replace(key, records.get(key), null);
    }
    records.remove(key);
  }

  @Override
  public void visit(byte[] from, byte[] to, ByteTree.Visitor<? super StoreRecord> visitor) {
    records.visit(from, to, visitor);
  }

  @Override
  public int count(byte[] from, byte[] to, int limit) {
    return records.count(from, to, limit);
  }

  @Override
  public byte[] firstExpired(long timeMillis) {
    return expiries.firstDue(timeMillis);
  }

  @Override
  public OptionalLong nextExpiryMillis() {
    return expiries.next();
  }

  @Override
  public long heapBytes() {
    return records.heapBytes();
  }

  @Override
  public View freeze() {
    ByteTree<StoreRecord> frozen = records.freeze();
    return new View() {
      @Override
      public void visit(byte[] from, byte[] to, ByteTree.Visitor<? super StoreRecord> visitor) {
        frozen.visit(from, to, visitor);
      }

      @Override
      public void close() {
        frozen.release();
      }
    };
  }

  @Override
  public Frozen snapshot(SnapshotHeader header) {
    // Snapshots are taken one at a time, so the last one is over even if it was never written.
    captured.ifPresent(ByteTree::release);
    ByteTree<StoreRecord> copy = records.freeze();
    captured = Optional.of(copy);
    Frozen frozen =
        out -> {
          try {
            StoreSnapshot.write(out, header, copy);
          } finally {
            copy.release();
          }
        };
    if (source.isEmpty()) {
      return frozen;
    }
    RunFolder former = source.get();
    long snapshot = former.beginSnapshot(List.of());
    Runnable cleanup = () -> former.durable(snapshot);
    return new FileBackedFrozenState() {
      @Override
      public void writeTo(OutputStream out) throws IOException {
        frozen.writeTo(out);
      }

      @Override
      public List<RunFile> files() {
        return List.of();
      }

      @Override
      public Runnable cleanup() {
        return cleanup;
      }
    };
  }

  @Override
  public void restore(int format, DataInputStream in) throws IOException {
    records = new ByteTree<>(StoreRecord.FORMAT);
    expiries.clear();
    source = Optional.empty();
    ByteTree<StoreRecord>.Appender appender = records.new Appender();
    ByteTree.Visitor<StoreRecord> adding =
        (key, record) -> {
          appender.append(key, record);
          expiries.replace(key, null, record);
          return true;
        };
    if (format == StoreSnapshot.RECORDS) {
      // Files may be left over from a time with the state on disk, or from a former leader.
      folder.ifPresent(files -> files.restore(List.of()));
      StoreSnapshot.readRecords(in, adding);
    } else if (format == StoreSnapshot.FILES) {
      source = folder;
      copy(
          folder.orElseThrow(() -> new IOException("the snapshot has files, this node has none")),
          StoreSnapshot.readFiles(in),
          adding);
    } else {
      throw StoreSnapshot.unknown(format);
    }
  }

  private static void copy(
      RunFolder folder, StoreSnapshot.Files files, ByteTree.Visitor<StoreRecord> target) {
    folder.restore(files.all());
    try (LsmTree<StoreRecord> stored = LsmTree.open(folder, StoreRecord.FORMAT, files.records())) {
      stored.visit(StoreMachine.lowest(), null, target);
    }
    files.all().forEach(folder::unused);
  }
}
