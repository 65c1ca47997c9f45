package io.quorate.replication.parameters.node;

import io.quorate.core.Environment;
import io.quorate.core.RefusedException;
import io.quorate.core.admin.Recoverable;
import io.quorate.core.admin.Report;
import io.quorate.core.future.AsyncStepLoops;
import io.quorate.core.future.FutureCombinators;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.storage.CorruptionException;
import io.quorate.core.storage.Storage;
import io.quorate.core.storage.StorageException;
import io.quorate.core.storage.StorageFile;
import io.quorate.core.storage.io.StorageInput;
import io.quorate.replication.parameters.core.SnapshotId;
import io.quorate.replication.parameters.rows.RowServer;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.zip.CRC32C;
import java.util.zip.CheckedInputStream;

/**
 * Saves and restores the snapshots on this node. A backup has the snapshots of all nodes, and any
 * node can restore those of another. Checkpoints decide which snapshot counts, so snapshots are
 * never compared.
 *
 * <pre>
 * int8 version 1 | int32 files | (int64 length | the file, with its own checksum)*
 * int32 cuts | (UTF id | int32 length | slots as bits | int32 files | int32 number of a file*)*
 * </pre>
 */
final class TableRecovery implements Recoverable {
  private static final int VERSION = 1;
  private static final int BUFFER_BYTES = 64 << 10;

  private final Storage storage;
  private final Scope scope;
  private final RowServerDriver driver;
  private final String job;
  private final Environment environment;

  /** Tells apart the temporary files of restores. */
  private final AtomicLong restores = new AtomicLong();

  /** A snapshot with its files, the oldest first. */
  private record TableSnapshot(SnapshotId id, BitSet slots, List<String> paths) {}

  TableRecovery(Environment environment, String job, Scope scope, RowServerDriver driver) {
    this.environment = environment;
    this.storage = environment.storage();
    this.job = job;
    this.scope = scope;
    this.driver = driver;
  }

  /** Opens the files, which stay readable even if the job deletes them. */
  @Override
  public CompletableFuture<Snapshot> secure(Report arguments) {
    return with(this::open);
  }

  private <T> CompletableFuture<T> with(Function<RowServer, T> work) {
    return scope.call(() -> driver.with(work));
  }

  private <T> CompletableFuture<T> blocking(Callable<T> work) {
    return scope.call(() -> scope.<T>blocking(environment.callbackExecutor(), work));
  }

  private Snapshot open(RowServer rows) {
    List<TableSnapshot> snapshots = new ArrayList<>();
    rows.filesOfSnapshots()
        .forEach((id, paths) -> snapshots.add(new TableSnapshot(id, rows.slotsOf(id), paths)));
    SortedMap<String, StorageFile> files = new TreeMap<>();
    Runnable close = () -> files.values().forEach(StorageFile::close);
    try {
      snapshots.forEach(snapshot ->
          snapshot.paths.forEach(path -> files.computeIfAbsent(path, storage::openToRead)));
    } catch (StorageException e) {
      close.run();
      throw e;
    }
    Report slots = Report.EMPTY;
    for (TableSnapshot snapshot : snapshots) {
      slots = slots.with(snapshot.id.toString(), snapshot.slots.toByteArray());
    }
    return Snapshot.of(
        Report.of("slots", rows.slotCount()).with("cuts", slots),
        // The files stay open, so the backup may outlast this instance of the tables.
        out ->
            scope.blocking(
                environment.callbackExecutor(),
                () -> write(snapshots, files, new DataOutputStream(out))),
        close);
  }

  private static long write(
      List<TableSnapshot> snapshots, SortedMap<String, StorageFile> files, DataOutputStream out)
      throws IOException {
    out.writeByte(VERSION);
    out.writeInt(files.size());
    for (StorageFile file : files.values()) {
      out.writeLong(file.size());
      copyChecked(file, out);
    }
    out.writeInt(snapshots.size());
    for (TableSnapshot snapshot : snapshots) {
      byte[] slots = snapshot.slots.toByteArray();
      out.writeUTF(snapshot.id.toString());
      out.writeInt(slots.length);
      out.write(slots);
      out.writeInt(snapshot.paths.size());
      for (String path : snapshot.paths) {
        out.writeInt(files.headMap(path).size());
      }
    }
    return snapshots.size();
  }

  /** Damage must fail the backup, and not only the restore. */
  private static void copyChecked(StorageFile file, DataOutputStream out) throws IOException {
    long end = file.size() - Integer.BYTES;
    CRC32C crc = new CRC32C();
    new CheckedInputStream(new StorageInput(file, 0, end), crc).transferTo(out);
    int stored = new DataInputStream(new StorageInput(file, end)).readInt();
    if (stored != (int) crc.getValue()) {
      throw new CorruptionException(
          file.path(), end, "expected CRC " + (int) crc.getValue() + ", found " + stored);
    }
    out.writeInt(stored);
  }

  /** With the argument {@code idle}, refuses while a leader would continue with its own rows. */
  @Override
  public CompletableFuture<Long> count(Report arguments) {
    return scope.call(() -> {
      if (arguments.flag("idle")) {
        requireIdle();
      }
      return driver.with(rows -> (long) rows.filesOfSnapshots().size());
    });
  }

  private void requireIdle() {
    if (driver.isLed()) {
      throw new RefusedException(
          "the tables of job "
              + job
              + " are in use; restart the nodes with the tables open, but neither trained,"
              + " served nor looked up");
    }
  }

  @Override
  public CompletableFuture<Comparison> compare(InputStream in, Report arguments) {
    throw new RefusedException("tables are compared through their checkpoints");
  }

  @Override
  public CompletableFuture<?> clear(Report arguments) {
    return scope.call(() -> {
      requireIdle();
      return driver.with(RowServer::deleteSnapshots);
    });
  }

  @Override
  public CompletableFuture<Long> replace(InputStream in, Report arguments) {
    return clear(arguments).thenCompose(empty -> restore(in));
  }

  /**
   * Adds the slots that this node lacks to its snapshots; completes with the number of snapshots.
   */
  CompletableFuture<Long> restore(InputStream in) {
    String name = "restore-" + restores.incrementAndGet() + "-";
    List<String> paths = new CopyOnWriteArrayList<>();
    Supplier<CompletableFuture<Void>> tidy =
        () ->
            blocking(() -> {
              paths.forEach(storage::delete);
              storage.delete(driver.temporary(name));
              return null;
            });
    CompletableFuture<Long> merged =
        blocking(() -> read(new DataInputStream(in), name, paths))
            .thenCompose(snapshots ->
                AsyncStepLoops.each(scope, snapshots, snapshot -> merge(snapshot, name))
                    .thenApply(done -> (long) snapshots.size()));
    return FutureCombinators.endingOnFailure(merged, tidy)
        .thenCompose(count -> tidy.get().thenApply(done -> count));
  }

  private List<TableSnapshot> read(DataInputStream in, String name, List<String> paths)
      throws IOException {
    int version = in.readUnsignedByte();
    if (version != VERSION) {
      throw new IOException("a backup of tables of version " + version + ", not " + VERSION);
    }
    for (int left = in.readInt(); left > 0; left--) {
      paths.add(driver.temporary(name + paths.size()));
      store(in, paths.get(paths.size() - 1));
    }
    List<TableSnapshot> snapshots = new ArrayList<>();
    for (int left = in.readInt(); left > 0; left--) {
      TableSnapshot snapshot =
          new TableSnapshot(
              SnapshotId.parse(in.readUTF()),
              BitSet.valueOf(in.readNBytes(in.readInt())),
              new ArrayList<>());
      for (int files = in.readInt(); files > 0; files--) {
        snapshot.paths.add(paths.get(in.readInt()));
      }
      snapshots.add(snapshot);
    }
    return snapshots;
  }

  private void store(DataInputStream in, String path) throws IOException {
    long size = in.readLong();
    byte[] buffer = new byte[BUFFER_BYTES];
    storage.delete(path);
    try (StorageFile file = storage.create(path)) {
      for (long offset = 0; offset < size; offset += BUFFER_BYTES) {
        int count = (int) Math.min(BUFFER_BYTES, size - offset);
        in.readFully(buffer, 0, count);
        file.write(offset, ByteBuffer.wrap(buffer, 0, count));
      }
    }
  }

  private CompletableFuture<Void> merge(TableSnapshot snapshot, String name) {
    return with(rows -> rows.merge(snapshot.id, name))
        .thenCompose(merge ->
            blocking(() -> {
              merge.write(snapshot.paths, snapshot.slots);
              return merge;
            }))
        .thenCompose(merge ->
            with(rows -> {
              merge.install();
              return null;
            }));
  }
}
