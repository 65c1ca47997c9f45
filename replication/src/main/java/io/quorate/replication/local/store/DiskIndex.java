package io.quorate.replication.local.store;

import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.MemoryBudget;
import io.quorate.core.argument.Text;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.lsm.LsmTree;
import io.quorate.core.lsm.RunFolder;
import io.quorate.core.storage.Storage;
import io.quorate.core.storage.StorageException;
import io.quorate.replication.local.LocalOptions;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Deque;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * An index for more keys than memory, in a log-structured merge tree. A key of the tree is the hash
 * of a key of the store, and then that key.
 */
final class DiskIndex implements LogKeyIndex, LogIndexPersistence {
  private static final Logger log = LoggerFactory.getLogger(DiskIndex.class);

  /** The heap that recent changes may take before they are written to a file. */
  private static final long RECENT_BYTES = 32 << 20;

  /** In a small heap, they may take this part of the memory for data. */
  private static final int PARTS_OF_BUDGET = 8;

  private static final int LEAVES = 1 << 16;
  private static final byte[] LOWEST = {};
  private static final Key EMPTY = new Key(LOWEST);

  private final Storage storage;
  private final LocalOptions options;
  private final EventLoop loop;
  private final Executor reads;
  private final Executor writer;
  private final long recentBytes;
  private final Owner owner;
  private final RunFolder folder;
  private LsmTree<LogRecordLocation> places;

  private LogIndexStatistics totals = LogIndexStatistics.NONE;

  /** The last segment of the log at the start. */
  private int firstTail;

  /** True until the log has been read. */
  private boolean isLoading = true;

  /** True once a file of the index could not be read. */
  private boolean isUnreadable;

  /** Also set by the writer, if a snapshot fails. */
  private volatile boolean hasUnsavedChanges;

  private ListedKeyCache lastListings = new ListedKeyCache(0);

  /** The entry of the empty key, which its user writes without looking it up. */
  private Optional<Entry> ofEmptyKey = Optional.empty();

  /** The newest entry of the key that was looked for or changed last. */
  private Found found = new Found(EMPTY, Optional.empty(), 0);

  /**
   * The entry of a key.
   *
   * @param flushes the number of flushes when it was found, see {@link LsmTree#flushes}
   */
  record Found(Key key, Optional<Entry> entry, long flushes) {}

  /** Runs tasks on the thread that reads the log at the start, and later on the loop. */
  private static final class Owner implements Executor {
    private final EventLoop loop;
    private final Deque<Runnable> early = new ArrayDeque<>();
    private boolean started;

    Owner(EventLoop loop) {
      this.loop = loop;
    }

    @Override
    public synchronized void execute(Runnable task) {
      if (started) {
        loop.execute(task);
      } else {
        early.add(task);
      }
    }

    synchronized Optional<Runnable> next() {
      return Optional.ofNullable(early.poll());
    }

    synchronized void start() {
      started = true;
      early.forEach(loop::execute);
      early.clear();
    }
  }

  DiskIndex(Environment environment, EventLoop loop, LocalOptions options, Executor reads) {
    this.storage = environment.storage();
    this.options = options;
    this.loop = loop;
    this.reads = reads;
    this.writer = environment.blockingExecutor(Text.nameOfPath(options.directory()) + "-index");
    long budget = MemoryBudget.of(environment).limitBytes() / PARTS_OF_BUDGET;
    this.recentBytes = Math.min(Math.min(RECENT_BYTES, budget), options.snapshotEveryBytes());
    this.owner = new Owner(loop);
    this.folder =
        new RunFolder(
            storage,
            options.directory(),
            owner,
            writer,
            environment.random("index/" + options.directory())::nextLong);
    this.places = new LsmTree<>(folder, LogRecordLocation.FORMAT);
  }

  private static byte[] treeKey(Key key) {
    byte[] bytes = key.bytes();
    return new ByteWriter(Long.BYTES + bytes.length).int64(key.hash()).bytes(bytes).finish();
  }

  private static Key keyOf(byte[] treeKey) {
    return new Key(Arrays.copyOfRange(treeKey, Long.BYTES, treeKey.length));
  }

  /** The lowest key of the tree in leaf {@code leaf}; null behind the last one. */
  private static byte[] boundOf(int leaf) {
    return leaf == LEAVES ? null : new byte[] {(byte) (leaf >> Byte.SIZE), (byte) leaf};
  }

  @Override
  public Optional<Position> load(Predicate<Position> isReachable) {
    Optional<SavedIndex> saved =
        SavedIndex.read(storage, options.directory())
            .filter(its -> isReachable.test(its.position()));
    if (saved.isPresent()) {
      try {
        open(saved.get());
        return Optional.of(saved.get().position());
      } catch (StorageException e) {
        log.warn("index unreadable, the whole log is read directory={}", options.directory(), e);
        clear();
      }
    }
    folder.restore(List.of());
    return IndexSnapshot.load(
        storage,
        options.directory(),
        isReachable,
        entry -> put(get(entry.key()), entry),
        this::clear);
  }

  private void open(SavedIndex saved) {
    folder.restore(saved.files());
    places = LsmTree.open(folder, LogRecordLocation.FORMAT, saved.files());
    ofEmptyKey = Optional.ofNullable(places.get(treeKey(EMPTY))).map(its -> its.entryOf(EMPTY));
    totals = saved.totals();
  }

  /**
   * Opens the index of {@code files}, which belongs to the loop afterwards. Blocks.
   *
   * @return the position at which the log continues
   */
  Position recover(SegmentFiles files) {
    Position tail;
    try {
      tail = replay(files);
    } catch (StorageException e) {
      if (!isUnreadable) {
        throw e;
      }
      log.warn("index unreadable, the whole log is read directory={}", options.directory(), e);
      storage.delete(options.directory() + "/" + SavedIndex.FILE);
      tail = replay(files);
    }
    isLoading = false;
    firstTail = tail.segment();
    owner.start();
    return tail;
  }

  private Position replay(SegmentFiles files) {
    try {
      return Recovery.recover(files, this, this);
    } catch (RuntimeException e) {
      clear();
      throw e;
    }
  }

  private void clear() {
    places.close();
    places = new LsmTree<>(folder, LogRecordLocation.FORMAT);
    totals = LogIndexStatistics.NONE;
    ofEmptyKey = Optional.empty();
    found(EMPTY, Optional.empty());
  }

  /** Reads the disk unless {@link #findAtOnce} has found the key. */
  @Override
  public Entry get(Key key) {
    if (key.equals(EMPTY)) {
      return ofEmptyKey.orElse(null);
    }
    if (!findAtOnce(key)) {
      found(key, Optional.ofNullable(read(key)));
    }
    return found.entry.orElse(null);
  }

  private LogRecordLocation read(Key key) {
    try {
      return places.get(treeKey(key));
    } catch (StorageException e) {
      isUnreadable = true;
      throw e;
    }
  }

  private void found(Key key, Optional<LogRecordLocation> place) {
    found = new Found(key, place.map(its -> its.entryOf(key)), places.flushes());
  }

  /** Looks for a key in memory. Returns false if only the files can tell. */
  boolean findAtOnce(Key key) {
    if (found.key.equals(key) || key.equals(EMPTY)) {
      return true;
    }
    byte[] treeKey = treeKey(key);
    LogRecordLocation recent = places.getRecent(treeKey);
    if (recent == null && places.mayBeInFiles(treeKey)) {
      Optional<LogRecordLocation> listed = lastListings.find(key, places.flushes());
      if (listed.isPresent()) {
        found(key, listed);
      }
      return listed.isPresent();
    }
    found(
        key, Optional.ofNullable(recent).filter(its -> its != LogRecordLocation.FORMAT.deleted()));
    return true;
  }

  @Override
  public long version() {
    return places.flushes();
  }

  @Override
  public boolean isNewest(Entry entry, long version) {
    byte[] treeKey = treeKey(entry.key());
    LogRecordLocation recent = places.getRecent(treeKey);
    // A tree without files keeps no trace of a removed key.
    return recent == null
        ? version == places.flushes() && places.mayBeInFiles(treeKey)
        : recent.segment() == entry.segment && recent.offset() == entry.offset;
  }

  /**
   * Returns the work that finds the entries of keys that are not at hand. Another thread may run it
   * and give the results to {@link #remember}.
   */
  Lookup lookup() {
    return new Lookup(places.freeze(LOWEST, LOWEST), places.flushes());
  }

  /** Reads files that stay as they are. Belongs to one thread. */
  record Lookup(LsmTree.View<LogRecordLocation> files, long flushes) implements AutoCloseable {
    Found find(Key key) {
      LogRecordLocation place = files.getFromFiles(treeKey(key));
      return new Found(key, Optional.ofNullable(place).map(its -> its.entryOf(key)), flushes);
    }

    @Override
    public void close() {
      files.close();
    }
  }

  /**
   * Takes over the result of a lookup. Returns false if the entry may have moved to another file
   * meanwhile, and has to be looked up again.
   */
  boolean remember(Found its) {
    if (!findAtOnce(its.key) && its.flushes == places.flushes()) {
      found = its;
    }
    return found.key.equals(its.key);
  }

  @Override
  public void put(Entry before, Entry entry) {
    places.put(treeKey(entry.key()), LogRecordLocation.of(entry));
    totals = (before == null ? totals : totals.without(before)).with(entry);
    changed(entry.key(), Optional.of(entry));
  }

  @Override
  public void remove(Entry before) {
    places.remove(treeKey(before.key()));
    totals = totals.without(before);
    changed(before.key(), Optional.empty());
  }

  private void changed(Key key, Optional<Entry> now) {
    found = new Found(key, now, places.flushes());
    hasUnsavedChanges = true;
    if (key.equals(EMPTY)) {
      ofEmptyKey = now;
    }
    if (isLoading) {
      spill();
    }
  }

  /** Bounds the memory while the log is read. */
  private void spill() {
    try {
      places.spill(recentBytes);
    } catch (StorageException e) {
      // A node with a full disk must start, so that keys can be read and deleted.
      log.warn("index not saved, it stays in memory directory={}", options.directory(), e);
    }
    for (Optional<Runnable> task = owner.next(); task.isPresent(); task = owner.next()) {
      task.get().run();
    }
  }

  @Override
  public LogIndexStatistics totals() {
    return totals;
  }

  @Override
  public void forEach(Consumer<? super Entry> visitor) {
    places.visit(
        LOWEST,
        null,
        (treeKey, place) -> {
          visitor.accept(place.entryOf(keyOf(treeKey)));
          return true;
        });
  }

  @Override
  public CompletableFuture<List<Stored>> list(int from, int to) {
    CompletableFuture<List<Stored>> result = new CompletableFuture<>();
    if (from >= to) {
      result.complete(List.of());
      return result;
    }
    LsmTree.View<LogRecordLocation> view = places.freeze(boundOf(from), boundOf(to));
    ListedKeyCache listing = new ListedKeyCache(places.flushes());
    reads.execute(() -> {
      List<Stored> listed = new ArrayList<>();
      try (view) {
        view.forEach(
            boundOf(from),
            boundOf(to),
            (treeKey, place) -> {
              Key key = keyOf(treeKey);
              listed.add(place.entryOf(key));
              listing.add(key, place);
            });
      } catch (StorageException e) {
        loop.execute(() -> result.completeExceptionally(e));
        return;
      }
      loop.execute(() -> {
        lastListings = lastListings.merge(listing);
        result.complete(listed);
      });
    });
    return result;
  }

  /** Frees the last listings, unless they were used since the previous call. */
  void releaseIdleListing() {
    lastListings.clearIfIdle();
  }

  /** Returns whether a snapshot would move changes from the heap to a file. */
  boolean hasUnsavedChanges() {
    return hasUnsavedChanges;
  }

  @Override
  public boolean isDue() {
    return places.recentBytes() > recentBytes;
  }

  @Override
  public CompletableFuture<Runnable> capture(Position position) {
    LsmTree<LogRecordLocation>.Flush flush = places.flush();
    long snapshot = folder.beginSnapshot(flush.names());
    LogIndexStatistics now = totals;
    hasUnsavedChanges = false;
    return CompletableFuture.completedFuture(() -> {
      try {
        SavedIndex saved = new SavedIndex(position, now, flush.write());
        storage.replace(options.directory() + "/" + SavedIndex.FILE, saved.toBytes());
      } catch (StorageException e) {
        hasUnsavedChanges = true;
        throw e;
      }
      folder.durable(snapshot);
      // While that file is recent, a store that returns to the heap need not read its whole
      // log.
      if (position.segment() > firstTail + 1) {
        storage.delete(options.directory() + "/" + IndexSnapshot.FILE);
      }
    });
  }

  @Override
  public void discard() {
    writer.execute(() -> storage.delete(options.directory() + "/" + SavedIndex.FILE));
  }

  @Override
  public Executor writer() {
    return writer;
  }

  @Override
  public void close() {
    places.close();
  }
}
