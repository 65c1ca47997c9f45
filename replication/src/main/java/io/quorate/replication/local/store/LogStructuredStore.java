package io.quorate.replication.local.store;

import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.RefusedException;
import io.quorate.core.argument.Text;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.memory.MemoryShares;
import io.quorate.core.storage.CorruptionException;
import io.quorate.core.storage.Storage;
import io.quorate.core.storage.StorageException;
import io.quorate.replication.local.LocalOptions;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A log that is the data, with an index in memory or on disk.
 *
 * <p>{@link GroupCommit} says where each record will be, so the index knows its place before it is
 * written. What is read before it is durable comes from memory.
 *
 * @see <a href="https://riak.com/assets/bitcask-intro.pdf">Sheehy and Smith, Bitcask</a>
 */
final class LogStructuredStore implements LocalStore {
  private static final Logger log = LoggerFactory.getLogger(LogStructuredStore.class);

  /** Limits the snapshots of an idle index, so that a rare write does not cost one each. */
  private static final int IDLE_SNAPSHOT_CALLS = 12;

  /** More than a record, and the group it is in, add to its key and its value. */
  private static final int MAX_OVERHEAD_BYTES = 1 << 10;

  private final EventLoop loop;
  private final LocalOptions options;
  private final Executor disk;
  private final Executor reads;
  private final SegmentFiles files;
  private final Storage.Lock lock;
  private final LogKeyIndex index;
  private final LogIndexPersistence saved;

  /** The memory that the keys take; empty if they are on disk. */
  private final Optional<KeyMemoryAccount> memory;

  /** Finds keys on disk; empty if all are in memory. */
  private final Optional<IndexLookupQueue> lookups;

  private final ValueCache cache;
  private final MemoryShares.Share cacheShare;
  private final Merge merge;
  private final GroupCommit commit;
  private final SnapshotSchedule snapshots;

  /** The sequence of the last {@link #forget}; no other write can make a key absent. */
  private long forgottenSequence;

  /** The calls of {@link #releaseIdleMemory} that remain until it may save the index again. */
  private int idleSnapshotPause;

  /** The last sequence at the previous {@link #releaseIdleMemory}; -1 before the first. */
  private long idleSequence = -1;

  /** The first failure to read the index. */
  private Optional<StorageException> indexFailure = Optional.empty();

  private CompletableFuture<Void> shutdown;

  private LogStructuredStore(
      Environment environment,
      EventLoop loop,
      LocalOptions options,
      SegmentFiles files,
      Storage.Lock lock) {
    this.loop = loop;
    this.options = options;
    this.files = files;
    this.lock = lock;
    this.disk = environment.blockingExecutor(Text.nameOfPath(options.directory()) + "-log");
    this.reads = environment.blockingExecutor(Text.nameOfPath(options.directory()) + "-reads");
    LogIndexPersistence.Position tail;
    if (options.onDisk()) {
      DiskIndex onDisk = new DiskIndex(environment, loop, options, reads);
      this.index = onDisk;
      this.saved = onDisk;
      tail = onDisk.recover(files);
      this.memory = Optional.empty();
    } else {
      HeapIndex inHeap = new HeapIndex(options.sorted());
      this.index = inHeap;
      this.saved =
          new HeapIndexPersistence(inHeap, environment.storage(), options.directory(), loop, disk);
      tail = Recovery.recover(files, index, saved);
      KeyMemoryAccount keys = new KeyMemoryAccount(environment, options.directory());
      index.forEach(entry -> keys.add(entry.key()));
      this.memory = Optional.of(keys);
    }
    this.cacheShare = MemoryShares.of(environment).join(options.cacheBytes());
    this.cache = new ValueCache(cacheShare::bytes, this::durableSequence, memory.isPresent());
    this.lookups =
        index instanceof DiskIndex onDisk
            ? Optional.of(new IndexLookupQueue(onDisk, cache, reads, loop, this::indexFailed))
            : Optional.empty();
    this.merge = new Merge(this, files, reads, loop, options);
    LogSpaceReserve reserve = new LogSpaceReserve(files, index::totals, options.onDisk());
    this.commit = new GroupCommit(loop, disk, files, options, tail, reserve, this::written);
    this.snapshots = new SnapshotSchedule(loop, options, commit, saved);
  }

  static CompletableFuture<LocalStore> open(
      Environment environment, EventLoop loop, LocalOptions options) {
    return new Scope(loop, environment.clock(), "the store")
        .blocking(
            environment.blockingExecutor(Text.nameOfPath(options.directory()) + "-log"),
            () -> recover(environment, loop, options));
  }

  private static LocalStore recover(Environment environment, EventLoop loop, LocalOptions options) {
    environment.storage().createDirectories(options.directory());
    Storage.Lock lock = environment.storage().lock(options.directory() + "/lock");
    SegmentFiles files = null;
    try {
      files = new SegmentFiles(environment.storage(), options);
      return new LogStructuredStore(environment, loop, options, files, lock);
    } catch (RuntimeException e) {
      if (files != null) {
        files.close();
      }
      lock.close();
      throw e;
    }
  }

  /** The newest entry of {@code key}, or null. */
  private Entry entryOf(Key key) {
    Entry cached = cache.find(key);
    if (cached != null) {
      return cached;
    }
    if (indexFailure.isPresent()) {
      throw indexFailure.get();
    }
    try {
      return index.get(key);
    } catch (StorageException e) {
      indexFailed(e);
      throw e;
    }
  }

  /** Without the versions of all keys, no write can be accepted. */
  private void indexFailed(StorageException e) {
    if (indexFailure.isEmpty() && !isClosing()) {
      indexFailure = Optional.of(e);
      log.error("index unreadable, a restart rebuilds it directory={}", options.directory(), e);
      saved.discard();
      fail(
          new StorageException(
              e.problem(), e.getMessage() + "; restart this node to rebuild its index", e));
    }
  }

  @Override
  public Optional<Stored> find(Key key) {
    return Optional.ofNullable(entryOf(key));
  }

  @Override
  public void prefetch(List<Key> keys) {
    index.prefetch(keys);
  }

  @Override
  public void whenFound(Key key, Runnable then) {
    if (lookups.isPresent()) {
      lookups.get().whenFound(key, then);
    } else {
      then.run();
    }
  }

  @Override
  public CompletableFuture<Optional<Cell>> read(Key key) {
    if (lookups.isEmpty()) {
      return readFound(key);
    }
    CompletableFuture<Optional<Cell>> result = new CompletableFuture<>();
    BiConsumer<Optional<Cell>, Throwable> answer =
        (cell, failure) -> {
          if (failure == null) {
            result.complete(cell);
          } else {
            result.completeExceptionally(FailureInspector.cause(failure));
          }
        };
    whenFound(key, () -> readFound(key).whenComplete(answer));
    return result;
  }

  private CompletableFuture<Optional<Cell>> readFound(Key key) {
    Entry entry;
    try {
      entry = entryOf(key);
    } catch (StorageException e) {
      return CompletableFuture.failedFuture(e);
    }
    if (entry == null) {
      return CompletableFuture.completedFuture(Optional.empty());
    }
    if (entry.resident != null) {
      entry.touched = true;
      return CompletableFuture.completedFuture(Optional.of(entry.resident));
    }
    long version = index.version();
    CompletableFuture<Optional<Cell>> result = new CompletableFuture<>();
    reads.execute(() -> {
      try {
        Cell cell = files.readRecord(entry.segment, entry.offset, entry.length).cell();
        loop.execute(() -> wasRead(entry, version, cell, result));
      } catch (StorageException e) {
        loop.execute(() -> whenFound(entry.key(), () -> couldNotRead(entry, e, result)));
      }
    });
    return result;
  }

  private void wasRead(
      Entry entry, long version, Cell cell, CompletableFuture<Optional<Cell>> result) {
    if (entry.resident == null
        && cache.find(entry.key()) == null
        && index.isNewest(entry, version)) {
      cache.add(entry, cell);
    }
    result.complete(Optional.ofNullable(cell));
  }

  private void couldNotRead(
      Entry entry, StorageException e, CompletableFuture<Optional<Cell>> result) {
    if (isAt(entry.key(), entry.segment, entry.offset)) {
      result.completeExceptionally(e);
      return;
    }
    // Merged or replaced meanwhile: what is there now is as good an answer.
    read(entry.key())
        .whenComplete((cell, again) -> {
          if (again == null) {
            result.complete(cell);
          } else {
            result.completeExceptionally(again);
          }
        });
  }

  @Override
  public boolean isWritable() {
    return commit.failure() == null && !commit.isFull() && shutdown == null;
  }

  @Override
  public boolean takesDeletions() {
    return isWritable() || hasReserveFor(0);
  }

  private boolean hasReserveFor(long bytes) {
    return !hasFailed() && !isClosing() && commit.hasReserveFor(bytes + MAX_OVERHEAD_BYTES);
  }

  /** Returns whether the disk is full or nearly so, and merging can make room. */
  boolean needsRoom() {
    return commit.isNearlyFull() && commit.hasRoomToMerge();
  }

  @Override
  public boolean hasMemoryFor(Key key) {
    return memory.isEmpty() || index.get(key) != null || memory.get().hasRoomFor(key);
  }

  @Override
  public long put(Key key, Cell cell) {
    long bytes = key.bytes().length + (long) cell.value().length;
    if (bytes > MAX_CELL_BYTES) {
      // Written it could not be read again, nor what is behind it.
      throw new RefusedException(
          "key "
              + key
              + " and its value have "
              + bytes
              + " bytes, the maximum is "
              + MAX_CELL_BYTES);
    }
    // Needed to free room: deletions, and the record of forgotten ones under the empty key.
    boolean frees = cell.isTombstone() || key.bytes().length == 0;
    requireWritable(bytes, frees);
    if (memory.isPresent() && index.get(key) == null) {
      if (frees) {
        memory.get().add(key);
      } else {
        memory.get().take(key);
      }
    }
    return append(key, cell);
  }

  @Override
  public long forget(Key key) {
    requireWritable(key.bytes().length, true);
    Entry before = entryOf(key);
    if (before == null) {
      return durableSequence();
    }
    index.remove(before);
    memory.ifPresent(its -> its.release(key));
    cache.remove(before);
    commit.appendForgotten(key);
    forgottenSequence = lastSequence();
    return forgottenSequence;
  }

  private void requireWritable(long bytes, boolean frees) {
    if (frees && hasReserveFor(bytes)) {
      return;
    }
    if (!commit.hasRoomFor(bytes + MAX_OVERHEAD_BYTES) || !isWritable()) {
      throw new RefusedException(
          hasFailed()
              ? "the store has failed: " + commit.failure().getMessage()
              : commit.isFull() ? commit.whyFull() : "the store is closed");
    }
  }

  /** Appends without asking whether there is room: merging makes room. */
  long append(Key key, Cell cell) {
    Entry before = entryOf(key);
    // The key that is here already: the collector has moved it to where it stays.
    Entry entry = commit.append(before == null ? key : before.key(), cell);
    index.put(before, entry);
    if (before != null) {
      cache.remove(before);
    }
    cache.add(entry, cell);
    return entry.sequence;
  }

  /** A group was written, or there may be room again. */
  private void written() {
    snapshots.takeIfDue();
    if (shutdown == null) {
      merge.consider();
    }
  }

  boolean isClosing() {
    return shutdown != null;
  }

  /** Files could not be read: no failure if they are being closed. */
  void fail(StorageException e) {
    if (!isClosing()) {
      commit.fail(e);
    }
  }

  @Override
  public void onFailure(Consumer<RuntimeException> then) {
    commit.onFailure(then);
  }

  @Override
  public long sequenceOf(Key key) {
    Entry entry = entryOf(key);
    return entry == null ? forgottenSequence : entry.sequence;
  }

  @Override
  public long durableSequence() {
    return commit.durableSequence();
  }

  @Override
  public void whenDurable(long sequence, Runnable then) {
    commit.whenDurable(sequence, then);
  }

  @Override
  public int size() {
    return (int) Math.min(Integer.MAX_VALUE, index.totals().keys());
  }

  @Override
  public void forEach(Consumer<Stored> visitor) {
    index.forEach(visitor::accept);
  }

  @Override
  public CompletableFuture<List<Stored>> list(int from, int to) {
    return index
        .list(from, to)
        .whenComplete((listed, failure) -> {
          if (failure instanceof StorageException e) {
            indexFailed(e);
          } else if (failure == null && lookups.isPresent()) {
            listed.forEach(stored -> requireFile((Entry) stored));
          }
        });
  }

  /** Fails the store if a durable entry has no file, as a start with an index in memory does. */
  private void requireFile(Entry entry) {
    if (entry.sequence > durableSequence() || files.contains(entry.segment)) {
      return;
    }
    whenFound(
        entry.key(),
        () -> {
          // The segment may have been merged since the entry was listed.
          if (!hasFailed() && !isClosing() && isAt(entry.key(), entry.segment, entry.offset)) {
            fail(
                new CorruptionException(
                    files.path(entry.segment),
                    entry.offset,
                    "file is missing; start this node with an empty directory"));
          }
        });
  }

  @Override
  public long newestTime() {
    return index.totals().newestTime();
  }

  @Override
  public List<Stored> scan(Key from, Key to, int max) {
    if (index instanceof HeapIndex inHeap) {
      return inHeap.scan(from, to, max);
    }
    throw new UnsupportedOperationException("the store is not sorted");
  }

  @Override
  public long logBytes() {
    return files.totalBytes();
  }

  @Override
  public long liveBytes() {
    return index.totals().liveBytes();
  }

  int tailSegment() {
    return commit.tailSegment();
  }

  boolean isAt(Key key, int segment, int offset) {
    Entry entry = entryOf(key);
    return entry != null && entry.segment == segment && entry.offset == offset;
  }

  boolean hasFailed() {
    return commit.failure() != null;
  }

  /** The sequence that covers all that was put until now. */
  long lastSequence() {
    return commit.lastSequence();
  }

  void deleteSegment(int segment, Runnable then) {
    disk.execute(() -> {
      try {
        files.delete(segment);
      } catch (StorageException e) {
        loop.execute(() -> fail(e));
        return;
      }
      loop.execute(then);
    });
  }

  @Override
  public void releaseIdleMemory() {
    if (index instanceof DiskIndex onDisk) {
      onDisk.releaseIdleListing();
    }
    boolean isIdle = idleSequence < 0 || idleSequence == lastSequence();
    idleSequence = lastSequence();
    idleSnapshotPause = Math.max(0, idleSnapshotPause - 1);
    if (isIdle && !isClosing() && !hasFailed()) {
      cache.dropDurable();
      if (index instanceof DiskIndex onDisk
          && onDisk.hasUnsavedChanges()
          && idleSnapshotPause == 0) {
        idleSnapshotPause = IDLE_SNAPSHOT_CALLS;
        snapshots.takeUnlessBusy();
      }
    }
  }

  @Override
  public CompletableFuture<Void> snapshot() {
    return snapshots.take();
  }

  @Override
  public CompletableFuture<Void> shutdown() {
    if (shutdown != null) {
      return shutdown;
    }
    shutdown = new CompletableFuture<>();
    commit.close();
    if (hasFailed()) {
      end();
    } else {
      snapshot().whenComplete((done, e) -> end());
    }
    return shutdown;
  }

  private void end() {
    cacheShare.close();
    memory.ifPresent(KeyMemoryAccount::close);
    saved.close();
    disk.execute(() -> {
      files.close();
      lock.close();
      loop.execute(() -> shutdown.complete(null));
    });
  }

  /** Damage that merging has come upon; the segment stays until the key is repaired. */
  void damaged(CorruptionException e) {
    log.error("damaged record, segment is not merged directory={}", options.directory(), e);
  }
}
