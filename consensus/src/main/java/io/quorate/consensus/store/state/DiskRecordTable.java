package io.quorate.consensus.store.state;

import io.quorate.consensus.raft.Frozen;
import io.quorate.consensus.replica.FileBackedFrozenState;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.codec.Codec;
import io.quorate.core.lsm.ByteTree;
import io.quorate.core.lsm.LsmTree;
import io.quorate.core.lsm.RunFile;
import io.quorate.core.lsm.RunFolder;
import io.quorate.core.lsm.RunReaderPool;
import io.quorate.core.lsm.ValueFormat;
import java.io.DataInputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.List;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;

/**
 * Records on disk, of which only recent changes, indexes and filters are in the heap.
 *
 * <p>Each record that expires has an entry in a second tree, whose keys are the time and the key. A
 * write therefore reads the former record, unless no record expires. Earlier releases left the
 * entries of replaced records behind; such an entry is skipped when its time comes. A bookmark is
 * an entry whose time never comes, so earlier releases ignore it.
 */
final class DiskRecordTable implements RecordTable {
  private static final byte[] DELETED = {};
  private static final byte[] PRESENT = {};
  private static final long NEVER = Long.MAX_VALUE;
  private static final ValueFormat<byte[]> EXPIRIES =
      new ValueFormat<>(
          new Codec<>() {
            @Override
            public void write(ByteWriter out, byte[] value) {}

            @Override
            public byte[] read(ByteReader in) {
              return PRESENT;
            }
          },
          DELETED,
          value -> 0);

  /** The most that a restored state keeps in the heap. */
  private static final long MAX_RESTORED_BYTES = 16L << 20;

  private final RunFolder folder;
  private final RunReaderPool readers;
  private LsmTree<StoreRecord> records;
  private LsmTree<byte[]> expiries;

  /** No entry of {@link #expiries} is earlier; {@code Long.MAX_VALUE} if there is none. */
  private long nextExpiryMillis = Long.MAX_VALUE;

  DiskRecordTable(RunFolder folder, RunReaderPool readers) {
    this.readers = readers;
    this.folder = folder;
    this.records = new LsmTree<>(folder, StoreRecord.FORMAT);
    this.expiries = new LsmTree<>(folder, EXPIRIES);
  }

  @Override
  public StoreRecord get(byte[] key) {
    return records.get(key);
  }

  @Override
  public CompletableFuture<StoreRecord> getAsync(byte[] key) {
    return records.get(key, readers);
  }

  @Override
  public void prefetch(List<ByteReader> keys) {
    records.prefetch(keys);
  }

  @Override
  public void put(byte[] key, StoreRecord record) {
    removeExpiry(key);
    records.put(key, record);
    if (record.expiryMillis() != 0) {
      expiries.put(expiryKey(record.expiryMillis(), key), PRESENT);
      nextExpiryMillis = Math.min(nextExpiryMillis, record.expiryMillis());
    }
  }

  private static byte[] expiryKey(long timeMillis, byte[] key) {
    return new ByteWriter(Long.BYTES + key.length).int64(timeMillis).bytes(key).finish();
  }

  @Override
  public void remove(byte[] key) {
    removeExpiry(key);
    records.remove(key);
  }

  private void removeExpiry(byte[] key) {
    StoreRecord former = nextExpiryMillis == NEVER ? null : records.get(key);
    if (former != null && former.expiryMillis() != 0) {
      expiries.remove(expiryKey(former.expiryMillis(), key));
    }
  }

  @Override
  public void visit(byte[] from, byte[] to, ByteTree.Visitor<? super StoreRecord> visitor) {
    records.visit(from, to, visitor);
  }

  @Override
  public byte[] firstExpired(long timeMillis) {
    while (nextExpiryMillis <= timeMillis) {
      byte[] first = firstExpiry();
      ByteReader in = new ByteReader(first == null ? DELETED : first);
      nextExpiryMillis = first == null ? Long.MAX_VALUE : in.int64();
      if (nextExpiryMillis <= timeMillis) {
        byte[] key = in.bytes(in.remaining());
        StoreRecord record = records.get(key);
        if (record != null && record.expiryMillis() == nextExpiryMillis) {
          return key;
        }
        expiries.remove(first);
      }
    }
    return null;
  }

  private byte[] firstExpiry() {
    List<byte[]> first = new ArrayList<>(1);
    // All entries before this time have been removed, and reading past them would take time.
    expiries.visit(
        expiryKey(nextExpiryMillis, DELETED),
        null,
        (key, present) -> {
          first.add(key);
          return false;
        });
    return first.isEmpty() ? null : first.get(0);
  }

  @Override
  public OptionalLong nextExpiryMillis() {
    return nextExpiryMillis == Long.MAX_VALUE
        ? OptionalLong.empty()
        : OptionalLong.of(nextExpiryMillis);
  }

  @Override
  public void bookmark(Collection<byte[]> keys) {
    bookmarks().forEach(key -> expiries.remove(expiryKey(NEVER, key)));
    keys.forEach(key -> expiries.put(expiryKey(NEVER, key), PRESENT));
  }

  @Override
  public void visitBookmarks(ByteTree.Visitor<? super StoreRecord> visitor) {
    for (byte[] key : bookmarks()) {
      StoreRecord record = records.get(key);
      if (record != null && !visitor.visit(key, record)) {
        return;
      }
    }
  }

  private List<byte[]> bookmarks() {
    List<byte[]> keys = new ArrayList<>();
    expiries.visit(
        expiryKey(NEVER, DELETED),
        null,
        (entry, present) -> keys.add(Arrays.copyOfRange(entry, Long.BYTES, entry.length)));
    return keys;
  }

  @Override
  public long heapBytes() {
    return records.heapBytes() + expiries.heapBytes();
  }

  @Override
  public View freeze() {
    LsmTree.View<StoreRecord> frozen = records.freeze();
    return new View() {
      @Override
      public void visit(byte[] from, byte[] to, ByteTree.Visitor<? super StoreRecord> visitor) {
        frozen.visit(from, to, visitor);
      }

      @Override
      public void close() {
        frozen.close();
      }
    };
  }

  @Override
  public Frozen snapshot(SnapshotHeader header) {
    LsmTree<StoreRecord>.Flush recordFlush = records.flush();
    LsmTree<byte[]>.Flush expiryFlush = expiries.flush();
    List<String> names = new ArrayList<>(recordFlush.names());
    names.addAll(expiryFlush.names());
    long snapshot = folder.beginSnapshot(names);
    Runnable cleanup = () -> folder.durable(snapshot);
    return new FileBackedFrozenState() {
      private List<RunFile> written = List.of();

      @Override
      public void writeTo(OutputStream out) throws IOException {
        StoreSnapshot.Files files =
            new StoreSnapshot.Files(recordFlush.write(), expiryFlush.write());
        StoreSnapshot.write(out, header, files);
        written = files.all();
      }

      @Override
      public List<RunFile> files() {
        return written;
      }

      @Override
      public Runnable cleanup() {
        return cleanup;
      }
    };
  }

  @Override
  public CompletableFuture<Boolean> reclaim() {
    return records
        .reclaim()
        .thenCombine(expiries.reclaim(), Boolean::logicalOr)
        .thenCompose(replaced ->
            replaced ? CompletableFuture.completedFuture(true) : folder.awaitsSnapshot());
  }

  @Override
  public void restore(int format, DataInputStream in) throws IOException {
    close();
    if (format == StoreSnapshot.RECORDS) {
      folder.restore(List.of());
      records = new LsmTree<>(folder, StoreRecord.FORMAT);
      expiries = new LsmTree<>(folder, EXPIRIES);
      nextExpiryMillis = Long.MAX_VALUE;
      StoreSnapshot.readRecords(
          in,
          (key, record) -> {
            put(key, record);
            records.spill(MAX_RESTORED_BYTES);
            expiries.spill(MAX_RESTORED_BYTES);
            return true;
          });
    } else if (format == StoreSnapshot.FILES) {
      StoreSnapshot.Files files = StoreSnapshot.readFiles(in);
      folder.restore(files.all());
      records = LsmTree.open(folder, StoreRecord.FORMAT, files.records());
      expiries = LsmTree.open(folder, EXPIRIES, files.expiries());
      nextExpiryMillis = 0;
      firstExpired(0);
    } else {
      throw StoreSnapshot.unknown(format);
    }
  }

  @Override
  public void close() {
    records.close();
    expiries.close();
  }
}
