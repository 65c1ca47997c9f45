package io.quorate.consensus.raft.storage;

import io.quorate.consensus.raft.core.Effect;
import io.quorate.consensus.raft.core.RaftEntry;
import io.quorate.consensus.raft.core.Units;
import io.quorate.core.Environment;
import io.quorate.core.MemoryBudget;
import io.quorate.core.RefusedException;
import io.quorate.core.argument.Text;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.lsm.BatchFiles;
import io.quorate.core.lsm.FileExtent;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Deque;
import java.util.List;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;

/**
 * A journal whose large units are in the {@link BatchFiles} of the state machine, if that machine
 * wants them there. The write-ahead log has all other units, and a {@link UnitReference} for each
 * large one.
 *
 * <p>A reference is appended only after its bytes are durable. So the write-ahead log alone decides
 * which units survive a crash, and bytes that differ from their reference are damaged. A unit that
 * cannot be written to a file goes into the write-ahead log.
 */
public final class BatchFileJournal implements Journal {
  /** The disk is behind if this fraction of the memory budget waits for it, within bounds. */
  private static final int PARTS_UNSYNCED = 4;

  private static final long MIN_UNSYNCED_BYTES = 8L << 20;
  private static final long MAX_UNSYNCED_BYTES = 32L << 20;

  /** References of this size stand for more bytes than a reader wants. */
  private static final long REFERENCES_BYTES = 8 << 10;

  /** A unit on its way to a file. */
  private static final class Large {
    final Effect.Persist unit;
    final BatchFiles.Batch batch;
    boolean isReady;

    /** Null until the unit is durable in a file, and for ever if that has failed. */
    FileExtent extent;

    Large(Effect.Persist unit, BatchFiles.Batch batch) {
      this.unit = unit;
      this.batch = batch;
    }
  }

  private final WalJournal wal;
  private final Optional<BatchFiles> files;
  private final Environment environment;
  private final Scope scope;
  private final String group;
  private final BatchFilePolicy policy;
  private final long maxUnsyncedBytes;

  /** The large units that are prepared but not appended, in their order. */
  private final Deque<Large> prepared = new ArrayDeque<>();

  /** The prepared units for the next write. */
  private List<Large> gathering = new ArrayList<>();

  /** The size of the {@link #prepared} units. */
  private long preparedBytes;

  private boolean writing;

  /** The extents that hold their files, by the numbers of their units. */
  private final SortedMap<Long, FileExtent> extents = new TreeMap<>();

  /** The first unit of each read that is under way. */
  private final List<Long> reads = new ArrayList<>();

  /** No crash brings back the units before this one. */
  private long droppedBefore;

  private boolean isRecovered;
  private boolean hasReadReferences;

  /**
   * Creates a journal.
   *
   * @param files empty if all further units go into {@code wal}
   * @param scope of the group
   */
  public BatchFileJournal(
      WalJournal wal,
      Optional<BatchFiles> files,
      Environment environment,
      String group,
      Scope scope) {
    this.wal = wal;
    this.files = files;
    this.environment = environment;
    this.scope = scope;
    this.group = group;
    this.maxUnsyncedBytes =
        Math.clamp(
            MemoryBudget.of(environment).limitBytes() / PARTS_UNSYNCED,
            MIN_UNSYNCED_BYTES,
            MAX_UNSYNCED_BYTES);
    this.policy = new BatchFilePolicy(environment.clock(), environment.faults());
  }

  @Override
  public CompletableFuture<List<byte[]>> read(long unit, long maxBytes) {
    CompletableFuture<List<byte[]>> stored =
        wal.read(unit, hasReadReferences ? Math.min(maxBytes, REFERENCES_BYTES) : maxBytes);
    reads.add(unit);
    return stored
        .thenCompose(records -> resolve(unit, records, maxBytes))
        .whenComplete((_, _) -> {
          reads.remove(Long.valueOf(unit));
          release();
        });
  }

  private CompletableFuture<List<byte[]>> resolve(long unit, List<byte[]> records, long maxBytes) {
    hasReadReferences = records.stream().anyMatch(UnitReference::isOne);
    if (!hasReadReferences) {
      return CompletableFuture.completedFuture(records);
    }
    for (int i = 0; i < records.size() && !isRecovered; i++) {
      if (UnitReference.isOne(records.get(i))) {
        extents.put(unit + i, UnitReference.decode(records.get(i)));
      }
    }
    return scope.blocking(
        environment.blockingExecutor("raft-batch-reads"),
        () -> UnitReference.resolve(environment.storage(), records, maxBytes));
  }

  @Override
  public void recovered() {
    isRecovered = true;
    if (files.isPresent()) {
      List<FileExtent> all = List.copyOf(extents.values());
      // If this process had the group open before, its last drop may not be durable yet.
      wal.dropBefore(wal.firstUnit());
      wal.afterDrop(() -> {
        if (!scope.isClosed()) {
          files.get().recovered(all);
        }
      });
    }
  }

  @Override
  public void prepare(Effect.Persist unit) {
    if (files.isEmpty()) {
      return;
    }
    policy.observe(wal.usualSyncNanos());
    if (files.get().isWanted()
        && policy.isWorthAFile(RaftEntry.bytes(unit.entries()), unsyncedBytes())) {
      Large large = new Large(unit, files.get().announce(Units.pieces(unit)));
      prepared.addLast(large);
      gathering.add(large);
      preparedBytes += large.batch.length();
      write();
    }
  }

  private void write() {
    if (writing || gathering.isEmpty()) {
      return;
    }
    writing = true;
    List<Large> together = gathering;
    gathering = new ArrayList<>();
    List<BatchFiles.Batch> batches = together.stream().map(large -> large.batch).toList();
    scope.then(
        scope.blocking(writer(), () -> files.orElseThrow().write(batches)),
        (written, failure) -> {
          if (scope.isClosed() || failure instanceof RefusedException) {
            // The group or its environment has closed, and the units were never acknowledged.
            return;
          }
          if (failure != null) {
            wal.listener().failed(new IllegalStateException("cannot write a batch file", failure));
          } else {
            written(together, written);
          }
        });
  }

  private void written(List<Large> together, List<FileExtent> written) {
    for (int i = 0; i < together.size(); i++) {
      together.get(i).isReady = true;
      together.get(i).extent = written.isEmpty() ? null : written.get(i);
    }
    environment.faults().reached(written.isEmpty() ? "raft.batch-in-log" : "raft.batch-in-file");
    writing = false;
    write();
    wal.listener().ready();
  }

  private Executor writer() {
    return environment.blockingExecutor(Text.nameOfPath(group) + "-batches");
  }

  @Override
  public boolean isReady(Effect.Persist unit) {
    return !isLarge(unit) || prepared.getFirst().isReady;
  }

  private boolean isLarge(Effect.Persist next) {
    return !prepared.isEmpty() && prepared.getFirst().unit == next;
  }

  @Override
  public boolean isBehind() {
    // References are too small to reach the limit of the write-ahead log.
    return files.isPresent() && unsyncedBytes() > maxUnsyncedBytes;
  }

  private long unsyncedBytes() {
    return wal.unsyncedBytes() + preparedBytes;
  }

  @Override
  public long append(Effect.Persist unit) {
    if (!isLarge(unit)) {
      return wal.append(unit);
    }
    FileExtent extent = prepared.getFirst().extent;
    long number =
        extent == null
            ? wal.append(unit)
            : wal.append(UnitReference.encode(extent), extent.length());
    preparedBytes -= prepared.removeFirst().batch.length();
    if (extent != null) {
      extents.put(number, extent);
    }
    return number;
  }

  @Override
  public void dropBefore(long unit) {
    wal.dropBefore(unit);
    long first = wal.firstUnit();
    if (!extents.isEmpty() && extents.firstKey() < first) {
      // If the log stops instead, the next start deletes the files.
      wal.afterDrop(() -> droppedDurably(first));
    }
  }

  private void droppedDurably(long first) {
    droppedBefore = Math.max(droppedBefore, first);
    release();
  }

  /** Releases the files of dropped units that no read needs. */
  private void release() {
    if (extents.isEmpty() || scope.isClosed()) {
      return;
    }
    SortedMap<Long, FileExtent> free =
        extents.headMap(
            reads.isEmpty() ? droppedBefore : Math.min(droppedBefore, Collections.min(reads)));
    if (!free.isEmpty()) {
      files.ifPresent(own -> own.release(free.values()));
      free.clear();
    }
  }

  @Override
  public long firstUnit() {
    return wal.firstUnit();
  }

  @Override
  public long lastUnit() {
    return wal.lastUnit();
  }

  @Override
  public long memoryBytes() {
    return wal.memoryBytes();
  }

  @Override
  public boolean isFull() {
    return wal.isFull();
  }
}
