package io.quorate.replication.local.store;

import io.quorate.core.EventLoop;
import io.quorate.core.storage.StorageException;
import io.quorate.replication.local.LocalOptions;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Saves the index of a {@link LogStructuredStore} on request, and whenever the log has grown
 * enough. Owned by the store's event loop.
 */
final class SnapshotSchedule {
  private static final Logger log = LoggerFactory.getLogger(LogStructuredStore.class);

  /**
   * An index that takes too much memory is saved early, but at most this many times per regular
   * snapshot interval.
   */
  private static final int PARTS = 16;

  private final EventLoop loop;
  private final LocalOptions options;
  private final GroupCommit commit;
  private final LogIndexPersistence saved;

  /** The number of bytes that the log had written when the last index snapshot began. */
  private long snapshotAtBytes;

  private boolean snapshotting;

  /** Snapshots in progress. */
  private final Set<CompletableFuture<Void>> snapshots = new LinkedHashSet<>();

  SnapshotSchedule(
      EventLoop loop, LocalOptions options, GroupCommit commit, LogIndexPersistence saved) {
    this.loop = loop;
    this.options = options;
    this.commit = commit;
    this.saved = saved;
    commit.onFailure(e -> List.copyOf(snapshots).forEach(its -> its.completeExceptionally(e)));
  }

  void takeIfDue() {
    long bytes = commit.writtenBytes() - snapshotAtBytes;
    boolean isDue = saved.isDue() && bytes >= options.snapshotEveryBytes() / PARTS;
    if (isDue || bytes >= options.snapshotEveryBytes()) {
      takeUnlessBusy();
    }
  }

  void takeUnlessBusy() {
    if (!snapshotting) {
      take();
    }
  }

  /** See {@link LocalStore#snapshot}. */
  CompletableFuture<Void> take() {
    CompletableFuture<Void> result = new CompletableFuture<>();
    if (commit.failure() != null) {
      result.completeExceptionally(commit.failure());
      return result;
    }
    snapshots.add(result);
    result.whenComplete((done, failure) -> snapshots.remove(result));
    snapshotting = true;
    snapshotAtBytes = commit.writtenBytes();
    // Writes that arrive while entries are gathered come after the position, and are read from the
    // log again.
    saved
        .capture(commit.position())
        .thenAccept(write ->
            commit.whenDurable(
                commit.lastSequence(), () -> saved.writer().execute(() -> write(write, result))));
    return result;
  }

  private void write(Runnable snapshot, CompletableFuture<Void> result) {
    StorageException failure;
    try {
      snapshot.run();
      failure = null;
    } catch (StorageException e) {
      log.warn("index not saved directory={}", options.directory(), e);
      failure = e;
    }
    StorageException its = failure;
    loop.execute(() -> {
      snapshotting = false;
      if (its == null) {
        result.complete(null);
      } else {
        result.completeExceptionally(its);
      }
    });
  }
}
