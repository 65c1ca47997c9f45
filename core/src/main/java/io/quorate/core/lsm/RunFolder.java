package io.quorate.core.lsm;

import io.quorate.core.RefusedException;
import io.quorate.core.storage.CorruptionException;
import io.quorate.core.storage.Storage;
import io.quorate.core.storage.StorageException;
import java.util.Collection;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.LongSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The files of one state, which may consist of several {@link LsmTree}s. Deletes a file when no
 * tree uses it, no snapshot refers to it, and it is not {@linkplain #hold held}.
 *
 * <p>A state belongs to its owner, an executor that runs one task at a time. Another such executor
 * writes and deletes files, so the owner only reads them. Thread-safe.
 */
public final class RunFolder {
  private static final Logger log = LoggerFactory.getLogger(RunFolder.class);

  final Storage storage;
  final String directory;
  private final Executor owner;
  private final Executor writer;
  private final LongSupplier random;

  /** Files that no tree uses. */
  private final Set<String> unused = new LinkedHashSet<>();

  /** The files of each snapshot that exists or may exist, by its number. */
  private final TreeMap<Long, Set<String>> snapshots = new TreeMap<>();

  /** The number of holds of each held file. Commits must not wait for the monitor of deletions. */
  private final Map<String, Integer> holds = new ConcurrentHashMap<>();

  /** True while a log may refer to batch files that it does not hold yet. */
  private boolean suspended;

  /** True if unknown files were deleted while that was {@link #suspended}. */
  private boolean sweepDue;

  private long lastSnapshot;
  private volatile Consumer<CorruptionException> damage = found -> {};

  /** True once the files of earlier processes that are of no use have been deleted. */
  private boolean swept;

  /**
   * Creates a folder.
   *
   * @param directory exists, and may have files of other components
   * @param random a source for names, which must differ on all nodes
   */
  public RunFolder(
      Storage storage, String directory, Executor owner, Executor writer, LongSupplier random) {
    this.storage = storage;
    this.directory = directory;
    this.owner = owner;
    this.writer = writer;
    this.random = random;
  }

  /** Returns a name that no file of a snapshot has, even if a simulation repeats its numbers. */
  String newName() {
    return newName(RunFile.PREFIX);
  }

  private synchronized String newName(String prefix) {
    String name;
    do {
      name = prefix + String.format(Locale.ROOT, "%016x", random.getAsLong());
    } while (isReferred(name));
    return name;
  }

  public Storage storage() {
    return storage;
  }

  public String directory() {
    return directory;
  }

  /** Reports all damage that reads of the files find to {@code listener}, on the reading thread. */
  public void onDamage(Consumer<CorruptionException> listener) {
    damage = listener;
  }

  void report(CorruptionException found) {
    damage.accept(found);
  }

  /** Reports {@code found}, and returns it for the reader to throw. */
  CorruptionException damaged(CorruptionException found) {
    report(found);
    return found;
  }

  /**
   * Returns whether the next snapshot would free files. Completes on the executor that writes
   * files, once that has handled the snapshots so far.
   */
  public CompletableFuture<Boolean> awaitsSnapshot() {
    CompletableFuture<Boolean> answer = new CompletableFuture<>();
    write(() -> answer.complete(hasUnused()));
    return answer;
  }

  private synchronized boolean hasUnused() {
    return !unused.isEmpty();
  }

  /** Runs {@code task} on the owner. */
  void own(Runnable task) {
    try {
      owner.execute(task);
    } catch (RejectedExecutionException e) {
      log.debug("the environment is closed directory={}", directory);
    }
  }

  /** Runs {@code read} on one of {@code readers}, then {@code release}, even if they refuse. */
  <V> CompletableFuture<V> read(
      RunReaderPool readers, Function<RunBlock, V> read, Runnable release) {
    try {
      return readers.submit(buffer -> {
        try {
          return read.apply(buffer);
        } finally {
          release.run();
        }
      });
    } catch (RejectedExecutionException e) {
      release.run();
      return CompletableFuture.failedFuture(
          new RefusedException("cannot read " + directory + ": " + e.getMessage(), e));
    }
  }

  /** Runs {@code task}, which may block, on the executor that writes files. */
  void write(Runnable task) {
    try {
      writer.execute(task);
    } catch (RejectedExecutionException e) {
      log.debug("the environment is closed directory={}", directory);
    }
  }

  /**
   * Returns the name for a new file, which is kept until a snapshot that is taken later is durable.
   */
  public synchronized String newFile() {
    String name = newName();
    beginSnapshot(List.of(name));
    return name;
  }

  /**
   * Keeps {@code files} until a later snapshot is {@linkplain #durable durable}.
   *
   * @return the number of the snapshot
   */
  public synchronized long beginSnapshot(Collection<String> files) {
    snapshots.put(++lastSnapshot, Set.copyOf(files));
    if (!swept) {
      // There was no snapshot to restore, so all other files are left over from a crash.
      swept = true;
      write(this::sweep);
    }
    return lastSnapshot;
  }

  /** Notes that a snapshot is durable, so that older ones no longer exist. */
  public synchronized void durable(long snapshot) {
    snapshots.headMap(snapshot).clear();
    deleteUnused();
  }

  /** Deletes {@code file}, which no tree uses, once no snapshot refers to it. */
  public synchronized void unused(RunFile file) {
    unused(file.name());
  }

  private synchronized void unused(String name) {
    unused.add(name);
    deleteUnused();
  }

  /** Returns the name for a new batch file, which the caller {@linkplain #hold holds}. */
  String newBatchFile() {
    String name = newName(RunFile.BATCH_PREFIX);
    hold(name);
    return name;
  }

  /** Keeps the file {@code name} until one more {@link #release}. */
  public void hold(String name) {
    holds.merge(name, 1, Integer::sum);
  }

  /** As {@link #hold}; returns false and does nothing if the file may have been deleted. */
  public boolean holdIfHeld(String name) {
    return holds.computeIfPresent(name, (_, count) -> count + 1) != null;
  }

  /** Ends one hold. After the last, the file is deleted once no snapshot refers to it. */
  public void release(String name) {
    if (holds.computeIfPresent(name, (_, count) -> count == 1 ? null : count - 1) == null) {
      write(() -> unused(name));
    }
  }

  /** Deletes no batch file until {@link #resumeDeletion}. */
  synchronized void suspendDeletion() {
    suspended = true;
  }

  /** Deletes the files that have become obsolete meanwhile. */
  void resumeDeletion() {
    write(this::resume);
  }

  private synchronized void resume() {
    suspended = false;
    deleteUnused();
    if (sweepDue) {
      sweep();
    }
  }

  private synchronized void deleteUnused() {
    unused.removeIf(name -> {
      boolean free = isFree(name);
      if (free) {
        write(() -> deleteIfFree(name));
      }
      return free;
    });
  }

  /** A batch file stays until both the log and the snapshot of an earlier process are known. */
  private boolean isFree(String name) {
    return !isReferred(name) && (swept && !suspended || !name.startsWith(RunFile.BATCH_PREFIX));
  }

  private boolean isReferred(String name) {
    return holds.containsKey(name)
        || snapshots.values().stream().anyMatch(files -> files.contains(name));
  }

  /** Deletes {@code name}, unless a snapshot was received meanwhile that refers to it. */
  private synchronized void deleteIfFree(String name) {
    if (!isFree(name)) {
      unused.add(name);
    } else {
      delete(name);
    }
  }

  private void delete(String name) {
    try {
      storage.delete(directory + "/" + name);
    } catch (StorageException e) {
      log.warn("file not deleted, the next start deletes it file={}/{}", directory, name, e);
    }
  }

  /**
   * Deletes all runs but the held ones and {@code files}, to which the present snapshot refers.
   * Blocks; call this while the owner has no work.
   */
  public synchronized void restore(Collection<RunFile> files) {
    Set<String> present = new LinkedHashSet<>();
    files.forEach(file -> present.add(file.name()));
    swept = true;
    unused.clear();
    snapshots.clear();
    beginSnapshot(present);
    deleteUnknown();
  }

  /** Runs in the background, where no caller could handle a failure. */
  private void sweep() {
    try {
      deleteUnknown();
    } catch (StorageException e) {
      log.warn("unused files not deleted, the next start deletes them directory={}", directory, e);
    }
  }

  private synchronized void deleteUnknown() {
    sweepDue = suspended;
    for (String name : storage.list(directory)) {
      if (RunFile.isName(name) && isFree(name)) {
        delete(name);
      }
    }
  }
}
