package io.quorate.core.lsm;

import io.quorate.core.codec.ByteReader;
import io.quorate.core.storage.CorruptionException;
import io.quorate.core.storage.StorageException;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BiConsumer;

/**
 * A sorted map that may be larger than memory: a log-structured merge tree. Changes are kept in
 * memory until a {@link Flush} writes them to a sorted file, called a run. Files of similar size
 * are merged in the background. There is no log: after a crash, the owner repeats the changes since
 * the last flush whose files it has recorded.
 *
 * <p>Belongs to the owner of its {@link RunFolder}, except for the methods of {@link Flush} and
 * {@link View}. Reading may block.
 *
 * <p>One executor writes, merges and deletes runs, in small pieces. So no file is deleted while it
 * is being written, and an urgent flush does not wait for a long merge. Flushes do wait for merging
 * if there are many runs, which would otherwise pile up under constant writes. One run is rewritten
 * at a time, so freeing space takes no more than the live part of one run.
 *
 * @see <a href="https://doi.org/10.1007/s002360050048">The log-structured merge-tree</a>
 */
public final class LsmTree<V> implements AutoCloseable {
  private final RunFolder folder;
  private final ValueFormat<V> format;
  private final RunBlock block = new RunBlock();
  private final DeletedRangeCache deleted = new DeletedRangeCache();
  private ByteTree<V> memory;

  /**
   * In-memory tables that are being written, or could not be written last time; the newest first.
   */
  private List<ByteTree<V>> full = List.of();

  /** The newest first. */
  private List<SortedRun<V>> runs = List.of();

  private long flushes;

  /** Completes when the merge or the search for dead entries in progress ends; null if none is. */
  private CompletableFuture<Boolean> merging;

  /** The runs in which the last search found too few dead entries. */
  private List<SortedRun<V>> searched = List.of();

  /** The bytes to merge before the next flush, see {@link MergePolicy#owedBytes}. */
  private final AtomicLong owedBytes = new AtomicLong();

  private volatile boolean closed;

  /** Creates an empty map. */
  public LsmTree(RunFolder folder, ValueFormat<V> format) {
    this.folder = folder;
    this.format = format;
    this.memory = new ByteTree<>(format);
  }

  /**
   * Opens the map with the content of {@code files}, which a flush has written. Blocks.
   *
   * @throws StorageException if a file is missing or damaged
   */
  public static <V> LsmTree<V> open(RunFolder folder, ValueFormat<V> format, List<RunFile> files) {
    LsmTree<V> tree = new LsmTree<>(folder, format);
    List<SortedRun<V>> runs = new ArrayList<>();
    try {
      for (RunFile file : files) {
        runs.add(SortedRun.open(folder.storage, folder.directory, file, format));
      }
    } catch (RuntimeException e) {
      runs.forEach(SortedRun::release);
      throw e;
    }
    tree.runs = List.copyOf(runs);
    return tree;
  }

  /** Returns the value of {@code key}, or null. */
  public V get(byte[] key) {
    V found = getRecent(key);
    if (found == null) {
      found = getFrom(runs, key, block);
    }
    return found == format.deleted() ? null : found;
  }

  /**
   * Returns the value that {@code key} has now, or null. Never blocks: {@code readers} read the
   * files, and later changes, merges and closing do not affect the result.
   */
  public CompletableFuture<V> get(byte[] key, RunReaderPool readers) {
    V recent = getRecent(key);
    List<SortedRun<V>> candidates = new ArrayList<>(2);
    if (recent == null) {
      long hash = BloomFilter.hash(key);
      for (SortedRun<V> run : runs) {
        if (run.mayContain(hash)) {
          run.retain();
          candidates.add(run);
        }
      }
    }
    if (candidates.isEmpty()) {
      return CompletableFuture.completedFuture(recent == format.deleted() ? null : recent);
    }
    return folder.read(
        readers,
        buffer -> {
          V found = getFrom(candidates, key, buffer);
          return found == format.deleted() ? null : found;
        },
        () -> candidates.forEach(SortedRun::release));
  }

  private V getFrom(List<SortedRun<V>> files, byte[] key, RunBlock buffer) {
    V found = null;
    if (!files.isEmpty()) {
      long hash = BloomFilter.hash(key);
      try {
        for (int i = 0; found == null && i < files.size(); i++) {
          found = files.get(i).get(key, hash, buffer);
        }
      } catch (CorruptionException e) {
        throw folder.damaged(e);
      }
    }
    return found;
  }

  /**
   * Returns the value of {@code key} if it is in memory, {@link ValueFormat#deleted} if its removal
   * is, and null if only files can tell. Never blocks.
   */
  public V getRecent(byte[] key) {
    V found = memory.get(key);
    for (int i = 0; found == null && i < full.size(); i++) {
      found = full.get(i).get(key);
    }
    return found;
  }

  /**
   * Returns whether a file may contain {@code key}. Never blocks, and is wrong for about 1 % of the
   * absent keys and each file.
   */
  public boolean mayBeInFiles(byte[] key) {
    return SortedRun.mayContain(runs, key);
  }

  /**
   * The number of completed flushes. While it stays the same, a value that was read from files is
   * outdated only if {@link #getRecent} finds another one.
   */
  public long flushes() {
    return flushes;
  }

  /** Prepares for changes of {@code keys}, see {@link ByteTree#prefetch}. */
  public void prefetch(List<ByteReader> keys) {
    memory.prefetch(keys);
  }

  public void put(byte[] key, V value) {
    deleted.put(key);
    memory.put(key, value);
  }

  /** Removes {@code key}, if it is present. */
  public void remove(byte[] key) {
    if (full.isEmpty() && runs.isEmpty()) {
      memory.remove(key);
    } else {
      memory.put(key, format.deleted());
    }
  }

  /**
   * Visits the keys of {@code [from, to)} in ascending order until {@code visitor} returns false.
   *
   * @param to null for no end
   */
  public void visit(byte[] from, byte[] to, ByteTree.Visitor<? super V> visitor) {
    if (full.isEmpty() && runs.isEmpty()) {
      // A merge may have dropped the last run after a key was deleted.
      memory.visit(
          from, to, (key, value) -> value == format.deleted() || visitor.visit(key, value));
      return;
    }
    byte[] start = deleted.skip(from);
    if (start != null) {
      try {
        visitFrom(cursor(memory, full, runs, start, to), from, to, visitor);
      } catch (CorruptionException e) {
        throw folder.damaged(e);
      }
    }
  }

  /** Visits {@code entries}, and remembers the deletions before the first value. */
  private void visitFrom(
      SortedEntryCursor<V> entries, byte[] from, byte[] to, ByteTree.Visitor<? super V> visitor) {
    int deletions = 0;
    V first = null;
    while (first == null && entries.next()) {
      V value = entries.value();
      if (value == format.deleted()) {
        deletions++;
      } else {
        first = value;
      }
    }
    if (deletions > 0) {
      deleted.add(from, first == null ? to : entries.key(), deletions);
    }
    if (first != null && visitor.visit(entries.key(), first)) {
      visit(entries, visitor);
    }
  }

  private void visit(SortedEntryCursor<V> entries, ByteTree.Visitor<? super V> visitor) {
    while (entries.next()) {
      V value = entries.value();
      if (value != format.deleted() && !visitor.visit(entries.key(), value)) {
        return;
      }
    }
  }

  private static <V> SortedEntryCursor<V> cursor(
      ByteTree<V> memory, List<ByteTree<V>> full, List<SortedRun<V>> runs, byte[] from, byte[] to) {
    List<SortedEntryCursor<V>> sources = new ArrayList<>();
    sources.add(new TreeCursor<>(memory, from, to));
    full.forEach(each -> sources.add(new TreeCursor<>(each, from, to)));
    runs.forEach(each -> sources.add(each.cursor(from, to)));
    return new MergeCursor<>(sources);
  }

  /** An estimate of the heap that changes take which are not in files yet. */
  public long recentBytes() {
    long bytes = memory.heapBytes();
    for (ByteTree<V> each : full) {
      bytes += each.heapBytes();
    }
    return bytes;
  }

  /** An estimate of the heap that this map takes. */
  public long heapBytes() {
    long bytes = recentBytes();
    for (SortedRun<V> run : runs) {
      bytes += run.heapBytes();
    }
    return bytes;
  }

  /** Returns the map as it is now, for another thread. Close the result to release its files. */
  public View<V> freeze() {
    return new View<>(this, memory.freeze(), full);
  }

  /**
   * As {@link #freeze()}, but only of the keys of {@code [from, to)}. Copies the recent changes of
   * these keys, and does not slow down later changes.
   *
   * @param to null for no end
   */
  public View<V> freeze(byte[] from, byte[] to) {
    ByteTree<V> recent = new ByteTree<>(format);
    ByteTree.Visitor<V> copy =
        (key, value) -> {
          recent.put(key, value);
          return true;
        };
    for (int i = full.size() - 1; i >= 0; i--) {
      full.get(i).visit(from, to, copy);
    }
    memory.visit(from, to, copy);
    return new View<>(this, recent, List.of());
  }

  /**
   * The state of a map at one moment. Belongs to one thread, and remains usable after the map has
   * been closed.
   */
  public static final class View<V> implements AutoCloseable {
    private static final int BATCH_BYTES = 256 << 10;

    private final LsmTree<V> tree;
    private final ByteTree<V> memory;
    private final List<ByteTree<V>> full;
    private final List<SortedRun<V>> runs;
    private final RunBlock block = new RunBlock();
    private boolean open = true;

    private View(LsmTree<V> tree, ByteTree<V> memory, List<ByteTree<V>> full) {
      this.tree = tree;
      this.memory = memory;
      this.full = full;
      this.runs = tree.runs;
      runs.forEach(SortedRun::retain);
    }

    /**
     * Returns the value that the files have for {@code key}, or null. For keys that {@link
     * LsmTree#getRecent} does not find.
     */
    public V getFromFiles(byte[] key) {
      V found = tree.getFrom(runs, key, block);
      return found == tree.format.deleted() ? null : found;
    }

    /** As {@link LsmTree#visit}. */
    public void visit(byte[] from, byte[] to, ByteTree.Visitor<? super V> visitor) {
      try {
        tree.visit(cursor(memory, full, runs, from, to), visitor);
      } catch (CorruptionException e) {
        throw tree.folder.damaged(e);
      }
    }

    /** Visits all keys of {@code [from, to)}, with fewer and larger reads than {@link #visit}. */
    public void forEach(byte[] from, byte[] to, BiConsumer<byte[], ? super V> action) {
      List<SortedEntryCursor<V>> sources = new ArrayList<>();
      try {
        sources.add(cursor(memory, full, List.of(), from, to));
        runs.forEach(run -> sources.add(run.cursor(from, to, BATCH_BYTES)));
        tree.visit(
            new MergeCursor<>(sources),
            (key, value) -> {
              action.accept(key, value);
              return true;
            });
      } catch (CorruptionException e) {
        throw tree.folder.damaged(e);
      }
    }

    @Override
    public void close() {
      if (open) {
        open = false;
        memory.release();
        runs.forEach(SortedRun::release);
      }
    }
  }

  /** Captures the present state for {@link Flush#write}. */
  public Flush flush() {
    if (!memory.isEmpty()) {
      List<ByteTree<V>> all = new ArrayList<>(full);
      all.add(0, memory);
      full = List.copyOf(all);
      memory = new ByteTree<>(format);
    }
    return new Flush();
  }

  /** The state of the map at one moment, which will consist of files only. */
  public final class Flush {
    private final List<ByteTree<V>> captured = full;
    private final List<RunFile> older = runs.stream().map(SortedRun::id).toList();
    private final String name = folder.newName();

    private Flush() {}

    /** The names of all files of the state, for {@link RunFolder#beginSnapshot}. */
    public List<String> names() {
      List<String> names = new ArrayList<>(older.stream().map(RunFile::name).toList());
      names.add(name);
      return names;
    }

    /**
     * Makes the captured state durable. Blocks.
     *
     * @return its files, for {@link LsmTree#open}
     */
    public List<RunFile> write() {
      if (captured.isEmpty()) {
        return older;
      }
      SortedRun<V> run = writeMemory();
      folder.own(() -> written(captured, run));
      List<RunFile> files = new ArrayList<>(older);
      files.add(0, run.id());
      return files;
    }

    private SortedRun<V> writeMemory() {
      List<SortedEntryCursor<V>> sources = new ArrayList<>();
      captured.forEach(each -> sources.add(new TreeCursor<>(each, new byte[0], null)));
      long keys = captured.stream().mapToLong(ByteTree::size).sum();
      RunWriter<V> writer = new RunWriter<>(folder.storage, folder.directory, name, format, keys);
      try {
        SortedEntryCursor<V> entries = new MergeCursor<>(sources);
        while (entries.next()) {
          writer.add(entries.key(), entries.value());
        }
        return writer.finish();
      } catch (RuntimeException e) {
        writer.abandon();
        throw e;
      }
    }
  }

  /**
   * Writes the changes in memory to a file now if they take more than {@code maxBytes}. Blocks; for
   * filling a new map on the executor that writes files, while the owner has no work.
   */
  public void spill(long maxBytes) {
    if (memory.heapBytes() > maxBytes) {
      Flush flush = flush();
      written(flush.captured, flush.writeMemory());
    }
  }

  /** Replaces {@code captured} by a run with the same content. */
  private synchronized void written(List<ByteTree<V>> captured, SortedRun<V> run) {
    if (closed) {
      run.release();
      folder.unused(run.id());
      return;
    }
    flushes++;
    List<ByteTree<V>> left = new ArrayList<>(full);
    left.removeAll(captured);
    full = List.copyOf(left);
    List<SortedRun<V>> all = new ArrayList<>(runs);
    all.add(0, run);
    runs = List.copyOf(all);
    owedBytes.set(MergePolicy.owedBytes(sizes()));
    mergeIfDue();
  }

  private void mergeIfDue() {
    merge(MergePolicy.choose(sizes()));
  }

  private List<MergePolicy.Size> sizes() {
    return runs.stream().map(SortedRun::size).toList();
  }

  private void merge(Optional<MergePolicy.Window> window) {
    if (window.isPresent() && merging == null && !closed) {
      merging = new CompletableFuture<>();
      begin(new RunMergeTask<>(folder, format, runs, window.get(), () -> closed));
    }
  }

  /**
   * Rewrites one file without its deleted and overwritten entries, if these take a third of it.
   * That needs free space only for the rest of this file. Changes in memory do not count.
   *
   * @return completes on the owner, with whether files were replaced; waits for a merge in progress
   *     instead of beginning another one
   */
  public synchronized CompletableFuture<Boolean> reclaim() {
    if (merging == null && (closed || runs.equals(searched))) {
      return CompletableFuture.completedFuture(false);
    }
    if (merging == null) {
      merging = new CompletableFuture<>();
      DeadEntryEstimator.search(folder, runs, this::rewrite);
    }
    return merging.copy();
  }

  private synchronized void rewrite(DeadEntryEstimator.Found<V> found) {
    if (found.run().isPresent() && !closed) {
      begin(RunMergeTask.purging(folder, format, runs, found.run().get(), () -> closed));
    } else {
      searched = found.lacksRoom() ? List.of() : found.searched();
      endMerge(false, this::mergeIfDue);
    }
  }

  private void begin(RunMergeTask<V> merge) {
    merge.begin(owedBytes, run -> merged(merge.inputs(), run), () -> notMerged(merge.inputs()));
  }

  private void endMerge(boolean replaced, Runnable next) {
    CompletableFuture<Boolean> ended = merging;
    merging = null;
    next.run();
    ended.complete(replaced);
  }

  /** Merges newer runs, which would pile up if the same merge failed after each flush. */
  private synchronized void notMerged(List<SortedRun<V>> inputs) {
    int newer = runs.indexOf(inputs.get(inputs.size() - 1));
    endMerge(false, () -> merge(MergePolicy.similar(sizes().subList(0, newer))));
  }

  private synchronized void merged(List<SortedRun<V>> inputs, SortedRun<V> run) {
    boolean kept = !closed && run.size().keys() > 0;
    if (!kept) {
      run.release();
      folder.unused(run.id());
    }
    if (!closed) {
      List<SortedRun<V>> all = new ArrayList<>(runs);
      if (kept) {
        all.add(all.indexOf(inputs.get(0)), run);
      }
      all.removeAll(inputs);
      runs = List.copyOf(all);
      searched = List.of();
      inputs.forEach(SortedRun::release);
      inputs.forEach(input -> folder.unused(input.id()));
    }
    endMerge(!closed, this::mergeIfDue);
  }

  /** Closes the files, once no view uses them. They are not deleted. Any thread. */
  @Override
  public synchronized void close() {
    if (!closed) {
      closed = true;
      runs.forEach(SortedRun::release);
    }
  }
}
