package io.quorate.core.storage;

import io.quorate.core.storage.StorageException.Problem;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.LongSupplier;

/**
 * Checks that the files which a storage has open for writing still have their names. If another
 * program deletes or replaces such a file, writes and syncs still succeed, but a restart does not
 * find the data. Also remembers the files whose sync has failed, since the system reports that only
 * once. Thread-safe.
 */
final class OpenFileMonitor {
  /** The shortest interval between two checks of a file, so that frequent syncs share one. */
  static final long CHECK_NANOS = 10_000_000;

  private final LongSupplier nanos;
  private final Set<Name> open = new LinkedHashSet<>();

  /** By the key of the file. Replaced as a whole, so that writes need no lock to look at it. */
  private volatile Map<Object, IOException> failedSyncs = Map.of();

  OpenFileMonitor(LongSupplier nanos) {
    this.nanos = nanos;
  }

  /** Records the name of a file that has just been opened. */
  Name add(Path path) throws IOException {
    Name name = new Name(path, keyOf(path));
    synchronized (this) {
      open.add(name);
    }
    return name;
  }

  /** Records the name of a new file, which may have the key of a deleted one. */
  synchronized Name addCreated(Path path) throws IOException {
    Name name = add(path);
    Map<Object, IOException> others = new LinkedHashMap<>(failedSyncs);
    others.remove(name.identity);
    failedSyncs = others;
    return name;
  }

  private synchronized void syncFailed(Name name, IOException cause) {
    Map<Object, IOException> all = new LinkedHashMap<>(failedSyncs);
    all.put(name.identity, cause);
    failedSyncs = all;
  }

  /** Ends the checks of {@code path}, before the storage itself deletes or renames the file. */
  synchronized List<Name> detach(Path path) {
    List<Name> detached = open.stream().filter(name -> path.equals(name.path)).toList();
    detached.forEach(name -> name.path = null);
    return detached;
  }

  private synchronized void remove(Name name) {
    open.remove(name);
  }

  /** Returns null on file systems without such keys, where only a deletion is detected. */
  private static Object keyOf(Path path) throws IOException {
    return Files.readAttributes(path, BasicFileAttributes.class).fileKey();
  }

  /** The name of one open file. */
  final class Name {
    private final Object key;

    /** The same for all handles of the file. */
    private final Object identity;

    /** Null while the name is detached. */
    private volatile Path path;

    private volatile long checkedNanos = nanos.getAsLong() - CHECK_NANOS;

    private Name(Path path, Object key) {
      this.path = path;
      this.key = key;
      this.identity = Objects.requireNonNullElse(key, path);
    }

    void syncFailed(IOException cause) {
      OpenFileMonitor.this.syncFailed(this, cause);
    }

    /** The failure of an earlier sync through any handle of this file; null if there was none. */
    IOException failedSync() {
      return failedSyncs.get(identity);
    }

    /** Resumes the checks after a rename. */
    void attach(Path newPath) {
      path = newPath;
    }

    /** Throws if the name no longer refers to the open file. */
    void check() {
      Path expected = path;
      long nowNanos = nanos.getAsLong();
      if (expected == null || nowNanos - checkedNanos < CHECK_NANOS) {
        return;
      }
      if (!isAt(expected) && expected.equals(path)) {
        throw new StorageException(
            Problem.MISSING,
            "cannot force "
                + expected
                + ": it was deleted, moved or replaced while in use, so a restart would not find"
                + " its data; stop a node before you change its directory");
      }
      checkedNanos = nowNanos;
    }

    private boolean isAt(Path expected) {
      try {
        return Objects.equals(key, keyOf(expected));
      } catch (NoSuchFileException e) {
        return false;
      } catch (IOException e) {
        // Other failures, such as changed permissions, are no sign that the data is lost.
        return true;
      }
    }

    void close() {
      remove(this);
    }
  }
}
