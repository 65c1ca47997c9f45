package io.quorate.consensus.raft.node;

import io.quorate.consensus.raft.node.snapshot.SnapshotCoordinator;
import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.storage.Storage;
import io.quorate.core.wal.WriteAheadLog;
import java.util.Collection;
import java.util.Iterator;
import java.util.List;
import java.util.concurrent.Executor;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Reclaims space on the disk that all groups of a node share. Owned by the host's loop.
 *
 * <p>Deleted and overwritten data takes space until a snapshot replaces the log, and until the
 * files of the state are rewritten. Further writes may never come, so a sweep does both for one
 * group after another: some time after each write, and repeatedly while the disk is full.
 *
 * <p>A sweep writes before it frees anything. The groups therefore refuse new data as soon as the
 * free space falls below a reserve, which suffices once half of the largest file is dead.
 */
final class DiskSpaceReclaimer {
  private static final Logger log = LoggerFactory.getLogger(DiskSpaceReclaimer.class);
  private static final String FULL = "raft_disk_full";

  /** The time from a write to the sweep that follows it. */
  private static final long SWEEP_NANOS = 120_000_000_000L;

  /** A node whose groups have appended less since the last sweep counts as idle. */
  private static final long IDLE_BYTES = 4L << 20;

  /** The files of all groups together may take this much without any sweep. */
  private static final long NEGLIGIBLE_BYTES = 8L << 20;

  /** The log that is appended between two measurements of the free space. */
  private static final long MEASURE_BYTES = 1L << 20;

  /** The log claims space in files of up to this size, which the reserve must survive. */
  private static final long LOG_FILE_BYTES = 16L << 20;

  private static final long FIRST_PAUSE_NANOS = 125_000_000L;

  /** A snapshot that does not fit uses all free space for a moment, so attempts become rarer. */
  private static final long MAX_PAUSE_NANOS = 16_000_000_000L;

  private static final long LOW_MEASURE_NANOS = 1_000_000_000L;

  /** Limits the files of one group in one sweep, since a busy group always has another one. */
  private static final int MAX_REWRITES = 32;

  private final Scope scope;
  private final Storage storage;
  private final Executor blocking;
  private final WriteAheadLog wal;
  private final Collection<SnapshotCoordinator<?, ?>> groups;

  private long unmeasuredBytes;
  private long unsweptBytes;
  private boolean measuring;
  private boolean sweepScheduled;
  private boolean sweeping;

  /** True while the free space is less than the reserve. */
  private volatile boolean low;

  /** The next measurement while {@link #low}. */
  private EventLoop.Timer remeasure = () -> {};

  /** The next attempt to relieve a full disk; null while the disk has room. */
  private EventLoop.Timer relief;

  /** {@code groups} is a live view of the node's groups. */
  DiskSpaceReclaimer(
      Scope scope,
      Environment environment,
      WriteAheadLog wal,
      Collection<SnapshotCoordinator<?, ?>> groups) {
    this.scope = scope;
    this.storage = environment.storage();
    this.blocking = environment.blockingExecutor("raft-space");
    this.wal = wal;
    this.groups = groups;
    environment.metrics().describe(FULL, "1 while the disk has no room for new data.");
    environment.metrics().gauge(FULL, () -> isFull() ? 1 : 0);
  }

  /** Returns whether the rest of the disk is needed to free space. */
  boolean isLow() {
    return low;
  }

  /** Returns whether the disk has no room for new data. Thread-safe. */
  boolean isFull() {
    return !scope.isClosed() && (low || wal.isFull());
  }

  /** Counts log that a group has written, and schedules a sweep. */
  void appended(long bytes) {
    unsweptBytes += bytes;
    unmeasuredBytes += bytes;
    if (unmeasuredBytes >= MEASURE_BYTES) {
      measure();
    }
    if (!sweepScheduled) {
      sweepScheduled = true;
      scope.later(SWEEP_NANOS, this::sweepIfUseful);
    }
  }

  /** Begins to relieve a full disk, and ends once it has room. */
  void check() {
    if (isFull()) {
      if (relief == null) {
        relieveAfter(FIRST_PAUSE_NANOS);
      }
    } else if (relief != null) {
      relief.cancel();
      relief = null;
    }
  }

  private void relieveAfter(long pauseNanos) {
    relief =
        scope.later(
            pauseNanos,
            () -> {
              relief = null;
              if (isFull()) {
                relieveAfter(Math.min(2 * pauseNanos, MAX_PAUSE_NANOS));
                // Idle groups take part, since they share the log's files with the others.
                running().forEach(SnapshotCoordinator::freeLog);
                sweep(false);
              }
            });
  }

  private void measure() {
    if (measuring) {
      return;
    }
    measuring = true;
    unmeasuredBytes = 0;
    remeasure.cancel();
    scope.then(scope.blocking(blocking, storage::usableBytes), this::measured);
  }

  private void measured(Long usableBytes, Throwable failure) {
    measuring = false;
    if (failure != null) {
      // The log reports a disk that does not work.
      log.debug("free disk space unknown", failure);
    }
    long reserveBytes = reserveBytes();
    boolean wasLow = low;
    low = failure == null && usableBytes < reserveBytes;
    if (low && !wasLow) {
      log.warn(
          "disk nearly full, only deletions are accepted free={} reserve={}",
          usableBytes,
          reserveBytes);
    } else if (wasLow && !low) {
      log.info("disk has room again");
    }
    if (low) {
      remeasure = scope.later(LOW_MEASURE_NANOS, this::measure);
    }
    check();
  }

  /** A reserve would refuse the deletions of a state machine that does not identify them. */
  private long reserveBytes() {
    long unwritten = 0;
    long largest = 0;
    for (SnapshotCoordinator<?, ?> group : groups) {
      if (group.isShrinkable()) {
        unwritten += group.unwrittenBytes();
        largest = Math.max(largest, group.largestFileBytes());
      }
    }
    long needed = unwritten + largest / 2;
    return needed + Math.min(needed, LOG_FILE_BYTES);
  }

  private void sweepIfUseful() {
    sweepScheduled = false;
    boolean idle = unsweptBytes < IDLE_BYTES;
    unsweptBytes = 0;
    if (!idle || sweeping) {
      // The sweep after the last writes must find the node idle.
      appended(0);
    }
    long stored = running().stream().mapToLong(SnapshotCoordinator::storedBytes).sum();
    if (stored >= NEGLIGIBLE_BYTES || wal.sizeBytes() > 2 * LOG_FILE_BYTES) {
      sweep(idle);
    }
  }

  /** Frees space in one group after another; an {@code idle} node also replaces its logs. */
  private void sweep(boolean idle) {
    if (!sweeping) {
      sweeping = true;
      sweep(running().iterator(), idle);
    }
  }

  private void sweep(Iterator<SnapshotCoordinator<?, ?>> rest, boolean idle) {
    if (!rest.hasNext() || scope.isClosed()) {
      sweeping = false;
      // On a full disk, the dead records of the log may take the room that a snapshot needs.
      if (isFull() || (idle && !scope.isClosed())) {
        wal.compact();
      }
      return;
    }
    SnapshotCoordinator<?, ?> group = rest.next();
    Runnable next = () -> sweep(rest, idle);
    if (idle && group.isRunning() && group.isWorthTaking()) {
      group.take(failure -> scope.execute(() -> rewrite(group, MAX_REWRITES, idle, next)));
    } else {
      rewrite(group, MAX_REWRITES, idle, next);
    }
  }

  /** Rewrites one file after another, each followed by the snapshot that releases the former. */
  private void rewrite(SnapshotCoordinator<?, ?> group, int left, boolean idle, Runnable next) {
    Runnable done =
        () -> {
          if (idle && group.isRunning()) {
            group.dropLog(NEGLIGIBLE_BYTES / Math.max(1, groups.size()));
          }
          scope.execute(next);
        };
    if (left == 0 || !group.isRunning() || !group.isOwn()) {
      done.run();
      return;
    }
    scope.then(
        group.reclaim(),
        (replaced, failure) -> {
          if (failure != null) {
            log.warn("disk space not freed group={}", group.group(), failure);
          }
          if (failure != null || !replaced || !group.isRunning()) {
            done.run();
            return;
          }
          group.takeAgain(notTaken -> {
            if (notTaken.isPresent() || left == 1) {
              appended(0);
            }
            rewrite(group, notTaken.isPresent() ? 0 : left - 1, idle, next);
          });
        });
  }

  private List<SnapshotCoordinator<?, ?>> running() {
    return groups.stream().filter(SnapshotCoordinator::isRunning).toList();
  }
}
