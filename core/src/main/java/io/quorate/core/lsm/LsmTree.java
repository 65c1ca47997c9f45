package io.quorate.core.lsm;

import io.quorate.core.codec.ByteReader;
import io.quorate.core.storage.StorageException;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A sorted map that may be larger than memory: a log-structured merge tree. Changes are kept in
 * memory until a {@link Flush} writes them to a sorted file, called a run. Files of similar size
 * are merged in the background. There is no log: after a crash, the owner repeats the changes since
 * the last flush whose files it has recorded.
 *
 * <p>Belongs to the owner of its {@link RunFolder}, except for the methods of {@link Flush} and
 * {@link View}. Reading may block.
 *
 * @see <a href="https://doi.org/10.1007/s002360050048">The log-structured merge-tree</a>
 */
public final class LsmTree<V> implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(LsmTree.class);

  /** Files are merged in slices, so that more urgent files are written in between. */
  private static final long SLICE_BYTES = 1 << 20;

  /** A merge takes at most so many bytes of the disk for each byte that it leaves free. */
  private static final int TAKEN_PER_LEFT = 7;

  private final RunFolder folder;
  private final ValueFormat<V> format;
  private final RunBlock block = new RunBlock();
  private final DeletedRanges deleted = new DeletedRanges();
  private ByteTree<V> memory;

  /** Memories that are being written, or could not be written last time; the newest first. */
  private List<ByteTree<V>> full = List.of();

  /** The newest first. */
  private List<SortedRun<V>> runs = List.of();

  private long flushes;
  private boolean merging;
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

  private static <V> V getFrom(List<SortedRun<V>> runs, byte[] key, RunBlock block) {
    V found = null;
    if (!runs.isEmpty()) {
      long hash = BloomFilter.hash(key);
      for (int i = 0; found == null && i < runs.size(); i++) {
        found = runs.get(i).get(key, hash, block);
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
    long hash = BloomFilter.hash(key);
    for (SortedRun<V> run : runs) {
      if (run.mayContain(hash)) {
        return true;
      }
    }
    return false;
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
      memory.visit(from, to, visitor);
      return;
    }
    Cursor<V> entries = cursor(memory, full, runs, deleted.skip(from), to);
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
    if (deletions > 0 && (first != null || to != null)) {
      deleted.add(from, first == null ? to : entries.key(), deletions);
    }
    if (first != null && visitor.visit(entries.key(), first)) {
      visit(entries, visitor);
    }
  }

  private void visit(Cursor<V> entries, ByteTree.Visitor<? super V> visitor) {
    while (entries.next()) {
      V value = entries.value();
      if (value != format.deleted() && !visitor.visit(entries.key(), value)) {
        return;
      }
    }
  }

  private static <V> Cursor<V> cursor(
      ByteTree<V> memory, List<ByteTree<V>> full, List<SortedRun<V>> runs, byte[] from, byte[] to) {
    List<Cursor<V>> sources = new ArrayList<>();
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
      V found = getFrom(runs, key, block);
      return found == tree.format.deleted() ? null : found;
    }

    /** As {@link LsmTree#visit}. */
    public void visit(byte[] from, byte[] to, ByteTree.Visitor<? super V> visitor) {
      tree.visit(cursor(memory, full, runs, from, to), visitor);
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
      List<Cursor<V>> sources = new ArrayList<>();
      captured.forEach(each -> sources.add(new TreeCursor<>(each, new byte[0], null)));
      long keys = captured.stream().mapToLong(ByteTree::size).sum();
      RunWriter<V> writer = new RunWriter<>(folder.storage, folder.directory, name, format, keys);
      try {
        Cursor<V> entries = new MergeCursor<>(sources);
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
    mergeIfDue();
  }

  private void mergeIfDue() {
    merge(MergePolicy.choose(sizes()));
  }

  private List<MergePolicy.Size> sizes() {
    return runs.stream().map(SortedRun::size).toList();
  }

  private void merge(Optional<MergePolicy.Window> window) {
    if (window.isPresent() && !merging && !closed) {
      merging = true;
      int to = window.get().to();
      Merge merge = new Merge(runs.subList(window.get().from(), to), to == runs.size());
      folder.write(merge::begin);
    }
  }

  /** Writes several runs as one. */
  private final class Merge {
    private final List<SortedRun<V>> inputs;

    /** True if there are no older runs, so that deletions need not be remembered. */
    private final boolean oldest;

    private RunWriter<V> writer;
    private Cursor<V> entries;

    Merge(List<SortedRun<V>> inputs, boolean oldest) {
      this.inputs = List.copyOf(inputs);
      this.oldest = oldest;
      inputs.forEach(SortedRun::retain);
    }

    void begin() {
      attempt(
          () -> {
            long keys = inputs.stream().mapToLong(run -> run.size().keys()).sum();
            String name = folder.newName();
            writer = new RunWriter<>(folder.storage, folder.directory, name, format, keys);
            entries =
                new MergeCursor<>(
                    inputs.stream().map(run -> run.cursor(new byte[0], null)).toList());
            slice();
          });
    }

    private void slice() {
      long end = writer.bytes() + SLICE_BYTES;
      while (!closed && entries.next()) {
        V value = entries.value();
        if (!oldest || value != format.deleted()) {
          writer.add(entries.key(), value);
        }
        if (writer.bytes() >= end) {
          requireRoom();
          folder.write(() -> attempt(this::slice));
          return;
        }
      }
      if (closed) {
        writer.abandon();
        release();
        return;
      }
      SortedRun<V> merged = writer.finish();
      release();
      folder.own(() -> merged(inputs, merged));
    }

    /** Ends the merge before it fills the disk, which would stop the writes of users. */
    private void requireRoom() {
      long usable = folder.storage.usableBytes();
      if (usable < writer.bytes() / TAKEN_PER_LEFT) {
        throw new StorageException(
            StorageException.Problem.FULL,
            "only " + usable + " bytes are left on the disk: delete data or enlarge the disk");
      }
    }

    private void attempt(Runnable work) {
      try {
        work.run();
      } catch (RuntimeException e) {
        log.warn("files not merged, reading them stays slower directory={}", folder.directory, e);
        if (writer != null) {
          writer.abandon();
        }
        release();
        folder.own(() -> notMerged(inputs));
      }
    }

    private void release() {
      inputs.forEach(SortedRun::release);
    }
  }

  /** Merges newer runs, which would pile up if the same merge failed after each flush. */
  private synchronized void notMerged(List<SortedRun<V>> inputs) {
    merging = false;
    merge(MergePolicy.similar(sizes().subList(0, runs.indexOf(inputs.get(inputs.size() - 1)))));
  }

  private synchronized void merged(List<SortedRun<V>> inputs, SortedRun<V> run) {
    merging = false;
    if (closed) {
      run.release();
      folder.unused(run.id());
      return;
    }
    List<SortedRun<V>> all = new ArrayList<>(runs);
    all.add(all.indexOf(inputs.get(0)), run);
    all.removeAll(inputs);
    runs = List.copyOf(all);
    inputs.forEach(SortedRun::release);
    inputs.forEach(input -> folder.unused(input.id()));
    mergeIfDue();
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
