package io.quorate.models;

import io.quorate.core.storage.Storage;
import io.quorate.models.core.ReplicaLeaseTable;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.Executors;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps marker files from which a restarted node learns that its process ended while a version on
 * trial was running. The driver notices such a crash too, unless the version has stopped the driver
 * as well.
 *
 * <p>The empty file {@code NAME/RELEASE_PROCESS_MILLIS} exists while the version loads or computes.
 * The file only has to outlive the process, so its creation is not synced. Its deletion is synced,
 * because a power failure could otherwise bring the file back. Owned by the scope, unless stated
 * otherwise.
 *
 * <p>When a trial ends, the node deletes all marks of the processes that crashed during it.
 */
final class CrashMarkerStore {
  private static final Logger log = LoggerFactory.getLogger(ModelRegistry.class);
  private static final String FOLDER = "quorate-models-loading";
  private static final Pattern FILE =
      Pattern.compile("(\\d{1,18})_(\\p{XDigit}{1,16})_(-?\\d{1,18})");

  private record Mark(String name, long release, long process, long wallMillis) {
    String path() {
      return FOLDER
          + "/"
          + name
          + "/"
          + release
          + "_"
          + Long.toHexString(process)
          + "_"
          + wallMillis;
    }
  }

  private final RegistryContext context;
  private final Storage storage;
  private final Executor disk;

  /** The marks of earlier processes, with the time at which each was found. */
  private final List<Mark> found = new ArrayList<>();

  /** The paths of this process's marks. Guarded by itself. */
  private final Set<String> own = new TreeSet<>();

  /** The folders with a deletion that is not synced. Guarded by {@link #own}. */
  private final Set<String> unsynced = new TreeSet<>();

  private volatile boolean isClosed;

  private boolean isTouched;

  CrashMarkerStore(RegistryContext context) {
    this.context = context;
    this.storage = context.environment().storage();
    this.disk = context.environment().blockingExecutor(FOLDER);
  }

  /**
   * Reads the marks of earlier processes. Like all futures of this class, the result does not fail.
   */
  CompletableFuture<?> read() {
    return onDisk(() -> {
      for (String name : storage.exists(FOLDER) ? storage.list(FOLDER) : List.<String>of()) {
        storage.list(FOLDER + "/" + name).forEach(file -> read(name, file));
      }
    });
  }

  private void read(String name, String file) {
    String path = FOLDER + "/" + name + "/" + file;
    Matcher parts = FILE.matcher(file);
    if (!parts.matches()) {
      storage.delete(path);
      return;
    }
    long wallMillis = Long.parseLong(parts.group(3));
    Mark mark =
        new Mark(
            name,
            Long.parseLong(parts.group(1)),
            Long.parseUnsignedLong(parts.group(2), 16),
            wallMillis == 0 ? context.environment().clock().wallMillis() : wallMillis);
    context.scope().execute(() -> found.add(mark));
    if (wallMillis == 0) {
      storage.rename(path, mark.path());
    }
  }

  /** The earlier processes that have ended while they ran this release. */
  List<Long> crashes(String name, long release) {
    return found.stream()
        .filter(mark -> mark.name.equals(name) && mark.release == release)
        .map(Mark::process)
        .toList();
  }

  /**
   * Deletes the marks of old crashes. A crash counts against at most one trial, so all marks of a
   * process are also deleted once one of its trials has ended.
   */
  void sweep() {
    if (isTouched) {
      isTouched = false;
      onDisk(this::sync);
    }
    long wallMillis = context.environment().clock().wallMillis();
    List<Long> settled =
        found.stream()
            .filter(mark -> context.copy().isCurrent() && !isOnTrial(mark))
            .map(Mark::process)
            .toList();
    for (Mark mark : List.copyOf(found)) {
      if (settled.contains(mark.process)
          || Math.abs(wallMillis - mark.wallMillis) > ReplicaLeaseTable.MEMORY_NANOS / 1_000_000) {
        found.remove(mark);
        onDisk(() -> storage.delete(mark.path()));
      }
    }
  }

  private boolean isOnTrial(Mark mark) {
    return context.copy().find(mark.name).stream()
        .flatMap(listing -> listing.entry().trials().keySet().stream())
        .anyMatch(trial -> trial.release() == mark.release);
  }

  /** Creates or deletes this process's mark, whose time is 0. */
  CompletableFuture<?> set(String name, long release, boolean isRunning) {
    isTouched |= !isRunning;
    String path = new Mark(name, release, context.process(), 0).path();
    return onDisk(() -> {
      synchronized (own) {
        if (!isRunning) {
          deleteOwn(path);
        } else if (!isClosed && own.add(path)) {
          storage.createDirectories(FOLDER + "/" + name);
          storage.create(path).close();
        }
      }
    });
  }

  private void deleteOwn(String path) {
    if (own.remove(path)) {
      storage.delete(path);
      unsynced.add(path.substring(0, path.lastIndexOf('/')));
    }
  }

  private void sync() {
    synchronized (own) {
      unsynced.forEach(storage::syncDirectory);
      unsynced.clear();
    }
  }

  /** Any thread: deletes this process's marks, since an orderly stop is no crash. */
  CompletableFuture<?> close() {
    isClosed = true;
    Runnable deletion =
        () -> {
          synchronized (own) {
            List.copyOf(own).forEach(this::deleteOwn);
          }
          sync();
        };
    // The process may end as soon as its environment has closed.
    return run(context.environment().inEventLoop() ? disk : Runnable::run, deletion);
  }

  private CompletableFuture<?> onDisk(Runnable work) {
    return run(disk, work);
  }

  /** A full disk must not keep a version from running. */
  private CompletableFuture<?> run(Executor executor, Runnable work) {
    return context
        .scope()
        .blocking(executor, Executors.callable(work))
        .exceptionally(failure -> {
          log.debug("crash mark not changed", failure);
          return null;
        });
  }
}
