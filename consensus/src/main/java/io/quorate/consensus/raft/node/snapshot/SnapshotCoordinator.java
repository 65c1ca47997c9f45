package io.quorate.consensus.raft.node.snapshot;

import io.quorate.consensus.raft.Frozen;
import io.quorate.consensus.raft.apply.EntryApplier;
import io.quorate.consensus.raft.core.Effect;
import io.quorate.consensus.raft.core.Input;
import io.quorate.consensus.raft.core.SnapshotId;
import io.quorate.consensus.raft.core.SnapshotMark;
import io.quorate.consensus.raft.node.GroupState;
import io.quorate.consensus.raft.node.MachineKindMarker;
import io.quorate.consensus.raft.node.RaftNodeResources;
import io.quorate.consensus.raft.node.Sender;
import io.quorate.consensus.raft.storage.JournalDriver;
import io.quorate.consensus.raft.storage.SnapshotFiles;
import io.quorate.consensus.raft.storage.SnapshotParts;
import io.quorate.consensus.replica.FileBackedFrozenState;
import io.quorate.consensus.replica.InternalStateMachine;
import io.quorate.core.EventLoop;
import io.quorate.core.RefusedException;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.lsm.RunFile;
import io.quorate.core.storage.NoSpaceException;
import java.io.IOException;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Takes and restores the snapshots of one group, and owns its {@link SnapshotSender} and {@link
 * SnapshotReceiver}. Files are accessed only on the host's blocking executor. The state is frozen
 * on the apply loop, and written here while the state machine continues.
 */
public final class SnapshotCoordinator<C, R> {
  private static final long LARGE_BYTES = 64L << 20;
  private static final long SMALL_BYTES = 64 << 10;
  private static final Logger log = LoggerFactory.getLogger(SnapshotCoordinator.class);

  private final GroupState<C, R> state;
  private final RaftNodeResources node;
  private final SnapshotFiles files;
  private final Executor blocking;
  private final Scope scope;
  private final String group;
  private final EntryApplier<C, R> applier;
  private long grownBytes;

  /** The log that the snapshot in progress replaces, or that the last one failed to replace. */
  private long capturedBytes;

  private boolean taking;
  private SnapshotFiles.Stored latest;

  private final SnapshotSender sending;
  private EventLoop.Timer nextDeletion = () -> {};

  private final JournalDriver journal;
  private final SnapshotParts parts;
  private final SnapshotReceiver receiver;

  public SnapshotCoordinator(GroupState<C, R> state, Sender sender) {
    this.state = state;
    this.node = state.node();
    this.journal = state.journal();
    this.group = state.name();
    this.files = new SnapshotFiles(node.storage(), group);
    this.blocking = node.blocking();
    this.scope = state.scope();
    this.applier = state.applier();
    this.sending = new SnapshotSender(state, sender, files, () -> latest);
    this.parts = new SnapshotParts(node.storage(), group);
    this.receiver = new SnapshotReceiver(state, this::received);
  }

  /** The name of the group. */
  public String group() {
    return group;
  }

  /** As {@link GroupState#isRunning}. */
  public boolean isRunning() {
    return state.isRunning();
  }

  /** Returns whether the state machine belongs to this library. */
  public boolean isOwn() {
    return state.group().isOwn();
  }

  public boolean isShrinkable() {
    return state.group().isShrinkable();
  }

  /** Rewrites one file of the state without its dead data; completes with false if none is due. */
  public CompletableFuture<Boolean> reclaim() {
    return state.group().machine() instanceof InternalStateMachine<?, ?> own
        ? applier.maintain(own::reclaim)
        : CompletableFuture.completedFuture(false);
  }

  /** Restores the newest snapshot if there is one, then calls {@code then} on the loop. */
  public void recover(MachineKindMarker kind, Consumer<Optional<SnapshotFiles.Stored>> then) {
    blocking(
        "cannot recover a snapshot",
        () -> {
          Optional<SnapshotFiles.Stored> newest = files.newest();
          Optional<String> conflict = kind.conflict();
          if (conflict.isPresent()) {
            scope.execute(
                () -> state.fail("cannot start", new IllegalStateException(conflict.get())));
            return;
          }
          if (newest.isPresent()) {
            restoreNow(newest.get());
          }
          scope.execute(() -> {
            latest = newest.orElse(null);
            node.compaction().appended(0);
            then.accept(newest);
          });
        });
  }

  /** Returns whether the state machine has accepted all data so far. Thread-safe. */
  public boolean isRestored() {
    return applier.failure() == null;
  }

  /** Counts log that was passed to the applier. */
  public void grew(long bytes) {
    grownBytes += bytes;
    node.compaction().appended(0);
  }

  /** The size of the log that was passed to the applier since the last snapshot. */
  public long grownBytes() {
    return grownBytes;
  }

  /** The size of the latest snapshot with its files, and of the log since. */
  public long storedBytes() {
    return uncoveredBytes()
        + (latest == null
            ? 0
            : latest.id().bytes() + latest.parts().stream().mapToLong(RunFile::bytes).sum());
  }

  /** The size of the largest file of the latest snapshot. */
  public long largestFileBytes() {
    return latest == null
        ? 0
        : latest.parts().stream().mapToLong(RunFile::bytes).reduce(latest.id().bytes(), Math::max);
  }

  /** Returns whether a snapshot would free at least a quarter of the bytes that it writes. */
  public boolean isWorthTaking() {
    long written = latest == null ? 0 : latest.id().bytes();
    long dead =
        state.group().machine() instanceof InternalStateMachine<?, ?> own
            ? own.deadBytes(written, applier.stateBytes())
            : 0;
    return uncoveredBytes() > 0
        && uncoveredBytes() + dead >= Math.max(0, written - SMALL_BYTES) / 4;
  }

  /** The size of the applied log that no durable snapshot covers. */
  private long uncoveredBytes() {
    return grownBytes + capturedBytes;
  }

  /** An estimate of the disk space that the next snapshot adds. */
  public long unwrittenBytes() {
    return isOwn() ? Math.min(uncoveredBytes(), applier.stateBytes()) : uncoveredBytes();
  }

  /** Returns whether a snapshot is being taken. */
  public boolean isTaking() {
    return taking;
  }

  /**
   * The size by which the log may grow until the next snapshot: {@code everyBytes}, or by as much
   * as the last one takes if the state is large, so that snapshots write no more than the log does.
   */
  public long dueBytes(long everyBytes) {
    long written = latest == null ? 0 : latest.id().bytes();
    return written > LARGE_BYTES ? Math.max(everyBytes, written) : everyBytes;
  }

  /** The size by which the log since the last snapshot exceeds that snapshot; at least 0. */
  public long excessBytes() {
    return Math.max(0, grownBytes - (latest == null ? 0 : latest.id().bytes()));
  }

  /** Takes a snapshot if the log has grown enough since the last one. */
  public void takeIfDue(long everyBytes) {
    if (grownBytes >= everyBytes && !taking) {
      take(done -> {});
    }
  }

  /** Replaces as much of the log as possible by a snapshot, since the disk is full. */
  public void freeLog() {
    if (applier.appliedIndex() > (latest == null ? 0 : latest.mark().index())) {
      take(done -> {});
    } else {
      compactAgain();
      journal.drop(state.log().baseIndex());
    }
  }

  /** Takes a snapshot of the applied state. */
  public void take(Consumer<Optional<Throwable>> done) {
    take(false, done);
  }

  /** As {@link #take}, even if no entry is new: the state has replaced some of its files. */
  public void takeAgain(Consumer<Optional<Throwable>> done) {
    take(true, done);
  }

  private void take(boolean again, Consumer<Optional<Throwable>> done) {
    if (taking) {
      done.accept(Optional.of(new RefusedException("a snapshot is already in progress")));
      return;
    }
    taking = true;
    capturedBytes += grownBytes;
    grownBytes = 0;
    applier.capture(
        capture -> scope.execute(() -> write(capture, again, done)),
        cause -> scope.execute(() -> notTaken(cause, done)));
  }

  public SnapshotSender sender() {
    return sending;
  }

  public void storeChunk(Effect.StoreChunk effect) {
    receiver.store(effect);
  }

  /** Replaces the state. Later entries and reads wait until that is done. */
  public void restore(Effect.Restore effect) {
    SnapshotFiles.Stored stored = latest;
    applier.pause(() ->
        blocking(
            "cannot restore a snapshot",
            () -> {
              restoreNow(stored);
              files.deleteBefore(stored.id());
              files.deleteHalfCopies();
              applier.resume();
            }));
    journal.drop(effect.mark().index());
  }

  /** The latest snapshot; empty if there is none. */
  public Optional<SnapshotId> latestId() {
    return Optional.ofNullable(latest).map(SnapshotFiles.Stored::id);
  }

  /**
   * Replaces the state by a published snapshot of committed entries, and resumes the applier, which
   * the caller has paused.
   */
  public void replaceState(SnapshotFiles.Stored stored, Runnable then) {
    if (latest == null || stored.mark().index() >= latest.mark().index()) {
      latest = stored;
      compact();
    }
    blocking(
        "cannot restore a snapshot",
        () -> {
          restoreNow(stored);
          files.deleteBefore(stored.id());
          applier.resume();
          scope.execute(then);
        });
  }

  private void received(SnapshotFiles.Stored complete) {
    if (latest == null || complete.mark().index() >= latest.mark().index()) {
      latest = complete;
    }
    state.step(new Input.SnapshotReceived(complete.id(), complete.mark(), state.nowNanos()));
  }

  private void write(
      EntryApplier.Capture capture, boolean again, Consumer<Optional<Throwable>> done) {
    if (state.failure() != null
        || capture.index() == 0
        || latest != null && capture.index() < latest.mark().index() + (again ? 0 : 1)) {
      taking = false;
      capturedBytes = 0;
      done.accept(Optional.empty());
      return;
    }
    SnapshotMark mark = state.log().markAt(capture.index(), capture.timeMillis());
    blocking.execute(() -> {
      try {
        SnapshotFiles.Stored stored = files.write(mark, capture.sessions(), capture.frozen());
        scope.execute(() -> taken(stored, capture.frozen(), done));
      } catch (Throwable e) {
        // Whether the disk or the state machine has failed, the log is intact and no data is
        // lost. The next attempt follows when the log has grown.
        scope.execute(() -> notTaken(e, done));
      }
    });
  }

  private void taken(
      SnapshotFiles.Stored stored, Frozen frozen, Consumer<Optional<Throwable>> done) {
    taking = false;
    capturedBytes = 0;
    // A snapshot of the same index has replaced the file of the latest one.
    if (latest == null || stored.mark().index() >= latest.mark().index()) {
      latest = stored;
      compact();
      deleteOlder();
      if (frozen instanceof FileBackedFrozenState own) {
        blocking("cannot delete a snapshot", own.cleanup()::run);
      }
      journal.drop(state.log().baseIndex());
      // A state on disk has freed its recent changes, and no further command may follow.
      applier.measure(() -> scope.execute(state::countMemory));
    }
    done.accept(Optional.empty());
  }

  /**
   * Deletes the snapshots before the latest. One that is being sent stays while there is room for
   * it and for the log behind it: a slow transfer that began again with each snapshot would never
   * end. Snapshots that refer to other files are small, and their receivers keep those files.
   */
  private void deleteOlder() {
    SnapshotId newest = latest.id();
    boolean mayKeep = latest.parts().isEmpty() && !journal.isFull() && !node.memory().isScarce();
    List<SnapshotId> kept =
        sending.inProgress().stream().filter(id -> mayKeep && !id.equals(newest)).toList();
    blocking("cannot delete a snapshot", () -> files.deleteBefore(newest, kept));
    nextDeletion.cancel();
    if (!kept.isEmpty()) {
      nextDeletion =
          scope.schedule(
              SnapshotPush.SILENCE_NANOS,
              () -> {
                if (state.isRunning()) {
                  deleteOlder();
                }
              });
    }
  }

  /** Truncates the log, except for entries that other members will soon need. */
  private void compact() {
    compact(node.compaction().retainedLogBytes());
  }

  private void compact(long retainedBytes) {
    long index = journal.indexBehind(latest.mark().index(), retainedBytes);
    state.step(new Input.SnapshotTaken(latest.id(), index, state.nowNanos()));
  }

  /** Frees the log before the latest snapshot, except for {@code retainedBytes}. */
  public void dropLog(long retainedBytes) {
    if (latest != null
        && journal.indexBehind(latest.mark().index(), retainedBytes) > state.log().baseIndex()) {
      compact(retainedBytes);
    }
    journal.drop(state.log().baseIndex());
  }

  /** Truncates the log where it was kept for a member that has caught up since. */
  public void compactAgain() {
    if (latest != null && state.log().baseIndex() < latest.mark().index()) {
      compact();
    }
  }

  private void notTaken(Throwable cause, Consumer<Optional<Throwable>> done) {
    taking = false;
    if (journal.isFull() && cause instanceof NoSpaceException) {
      // The full disk has been reported, and attempts are repeated.
      log.debug("snapshot does not fit group={}", group, cause);
    } else if (state.failure() == null) {
      log.warn("snapshot failed, the log grows until one succeeds group={}", group, cause);
    }
    done.accept(Optional.of(cause));
  }

  private void restoreNow(SnapshotFiles.Stored stored) throws IOException {
    files.restore(stored, (table, data) -> applier.restore(stored.mark(), table, data));
  }

  /** Work that may block, and fail. */
  private interface Work {
    void run() throws IOException;
  }

  /** Runs {@code work} where it may block; a failure stops the group. */
  private void blocking(String failure, Work work) {
    blocking.execute(() -> {
      try {
        work.run();
      } catch (IOException | RuntimeException e) {
        scope.execute(() -> state.fail(failure, e));
      }
    });
  }
}
